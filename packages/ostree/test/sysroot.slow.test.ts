import { spawnSync } from "node:child_process";
import { existsSync, lstatSync, readFileSync, readlinkSync, statSync } from "node:fs";
import {
  appendFile,
  chmod,
  mkdir,
  readdir,
  readFile,
  rm,
  symlink,
  truncate,
  unlink,
  writeFile,
} from "node:fs/promises";
import { dirname, join } from "node:path";
import { memoryDir, type TempDir } from "@keelson/testkit";
import { afterAll, beforeAll, beforeEach, describe, expect, it } from "vitest";
import {
  type Checksum,
  type Deployment,
  fsck,
  generateDelta,
  initRepo,
  initSysroot,
  loadCommit,
  loadDirTree,
  openSysroot,
  pullLocal,
  type Repo,
  type Sysroot,
} from "../src/index.ts";
import { commitImage } from "./support/images.ts";
import { serveStatic } from "./support/static-server.ts";
import { listTree } from "./support/trees.ts";

const ORIGIN = { refspec: "up:os/stable", url: "http://updates/" };

let dir: TempDir;
let server: Repo;
let v1: Checksum;
let v2: Checksum;
let v3: Checksum;
let root: string;
let count = 0;

beforeAll(async () => {
  dir = await memoryDir("sysroot");
  server = await initRepo(dir.join("server"), { mode: "archive" });
  v1 = await commitImage(server, "v1");
  v2 = await commitImage(server, "v2", { files: { "usr/bin/new": "new in v2\n", "usr/etc/new.conf": "new\n" } });
  v3 = await commitImage(server, "v3");
});
afterAll(async () => await dir[Symbol.asyncDispose]());

beforeEach(async () => {
  root = dir.join(`root${count++}`);
  await mkdir(root);
  await initSysroot(root);
});

async function sysrootWith(commits: readonly Checksum[], booted?: Deployment): Promise<Sysroot> {
  const sysroot = await openSysroot(
    root,
    booted === undefined ? {} : { cmdline: `quiet ostree=${booted.bootPath} rw` },
  );
  await pullLocal(sysroot.repo, server, { commits });
  return sysroot;
}

async function deploy(sysroot: Sysroot, commit: Checksum): Promise<Deployment> {
  return await sysroot.finalize(await sysroot.stage(commit, { origin: ORIGIN }));
}

const ids = (sysroot: Sysroot) => sysroot.deployments().map(({ id }) => id);

describe("a sysroot", () => {
  it("can be initialized repeatedly, and must exist to be opened", async () => {
    await initSysroot(root);
    await expect(openSysroot(dir.path)).rejects.toThrow(/is no sysroot: it has no .*; make one with initSysroot/);
    await expect(initSysroot(join(root, "none"))).rejects.toThrow(
      /does not exist; make the directory or mount the disk/,
    );
    const sysroot = await openSysroot(root);
    expect(sysroot.deployments()).toEqual([]);
    expect(sysroot.booted()).toBeUndefined();
    expect(sysroot.repo.mode).toBe("bare");
  });

  it("ignores the host's kernel command line when it is on another disk", async () => {
    const sysroot = await openSysroot(root);
    expect(sysroot.booted()).toBeUndefined();
  });
});

describe("stage", () => {
  it("deploys a commit without /etc, as hard links into the repository", async () => {
    const sysroot = await sysrootWith([v1]);
    const deployment = await sysroot.stage(v1, { origin: ORIGIN, kargs: ["quiet", "x=a b", "root=LABEL=root"] });
    expect(deployment).toEqual({
      id: `${v1}.0`,
      stateroot: "keelson",
      checksum: v1,
      serial: 0,
      sequence: 1,
      version: "v1",
      path: join(root, "ostree/deploy/keelson/deploy", `${v1}.0`),
      bootPath: `/ostree/deploy/keelson/deploy/${v1}.0`,
      origin: ORIGIN,
      kernelArgs: ["quiet", "x=a b", "root=LABEL=root"],
      staged: true,
      pinned: false,
      booted: false,
    });
    expect(existsSync(join(deployment.path, "etc"))).toBe(false);
    expect(statSync(join(deployment.path, "usr/bin/app")).nlink).toBe(2);
    expect(await readdir(join(root, "ostree/deploy/keelson/var"))).toEqual([]);
    expect(readFileSync(`${deployment.path}.origin`, "utf8")).toContain("[origin]\nrefspec=up:os/stable\n");
    expect((await openSysroot(root)).deployments()).toEqual([deployment]);
  });

  it("reuses a staged deployment, and numbers further ones of the same commit", async () => {
    const sysroot = await sysrootWith([v1]);
    const first = await sysroot.stage(v1, { origin: ORIGIN });
    const again = await sysroot.stage(v1, { origin: { refspec: "other" }, kargs: ["a"] });
    expect(again).toEqual({ ...first, origin: { refspec: "other" }, kernelArgs: ["a"] });
    await sysroot.finalize(again);
    expect((await sysroot.stage(v1, { origin: ORIGIN })).id).toBe(`${v1}.1`);
    expect(ids(sysroot)).toEqual([`${v1}.1`, `${v1}.0`]);
  });

  it("replaces a damaged staged deployment", async () => {
    const sysroot = await sysrootWith([v1]);
    const first = await sysroot.stage(v1, { origin: ORIGIN });
    await writeFile(join(first.path, "usr/extra"), "");
    const again = await sysroot.stage(v1, { origin: ORIGIN });
    expect(again.id).toBe(first.id);
    expect((await sysroot.verify(again.id)).problems).toEqual([]);
  });

  it("rejects missing and partial commits, and those that are not an OS image", async () => {
    const sysroot = await sysrootWith([v1]);
    await expect(sysroot.stage(v2, { origin: ORIGIN })).rejects.toThrow(
      /is missing or incomplete in .*; pull it first/,
    );
    const bad = await commitImage(server, "bad", { files: { "etc/x": "y" } });
    await pullLocal(sysroot.repo, server, { commits: [bad] });
    await expect(sysroot.stage(bad, { origin: ORIGIN })).rejects.toThrow(
      /has \/etc; an image has its defaults in \/usr\/etc/,
    );
    expect(ids(sysroot)).toEqual([]);
  });

  it("verifies the deployed tree, and removes damaged objects so that the next pull restores them", async () => {
    await using http = await serveStatic(server.path);
    const booted = await deploy(await sysrootWith([v2]), v2);
    const sysroot = await sysrootWith([], booted);
    const options = { url: http.url, commit: v1, allowUnsigned: true };
    await sysroot.pull(options);
    // Simulates disk damage: one object with other bytes of the same length, and a truncated directory.
    await writeFile(await objectWith(sysroot.repo, "app v1\n"), "app v2\n");
    const deployDir = join(root, "ostree/deploy/keelson/deploy");
    const before = await readdir(deployDir);
    await expect(sysroot.stage(v1, { origin: ORIGIN })).rejects.toMatchObject({
      code: "ERR_OSTREE_VERIFY",
      message: expect.stringContaining("1 damaged or missing objects in"),
      cause: { message: expect.stringMatching(/^\/usr\/bin\/app has the checksum/) },
    });
    expect(await readdir(deployDir)).toEqual(before);
    await expect(sysroot.stage(v1, { origin: ORIGIN })).rejects.toThrow(/missing or incomplete in .*; pull it first/);
    expect(await sysroot.pull(options)).toMatchObject({ wasComplete: false, filesFetched: 1 });
    const { rootTree } = await loadCommit(sysroot.repo, v1);
    await truncate(sysroot.repo.objectPath("dirtree", rootTree), 5);
    await expect(sysroot.stage(v1, { origin: ORIGIN })).rejects.toMatchObject({ code: "ERR_OSTREE_VERIFY" });
    await sysroot.pull(options);
    await rm(await objectWith(sysroot.repo, "app v1\n"));
    await expect(sysroot.stage(v1, { origin: ORIGIN })).rejects.toMatchObject({ code: "ERR_OSTREE_VERIFY" });
    await sysroot.pull(options);
    expect((await sysroot.stage(v1, { origin: ORIGIN })).version).toBe("v1");
    expect((await fsck(sysroot.repo)).problems).toEqual([]);
  });

  it.each([
    ["with a delta", true],
    ["without a delta", false],
  ])(
    "can pull a version %s that shares a damaged directory with the running one, and repairs it",
    async (_, useDeltas) => {
      await using http = await serveStatic(server.path);
      if (useDeltas) await generateDelta(server, v1, v2);
      const booted = await deploy(await sysrootWith([v1]), v1);
      const sysroot = await sysrootWith([], booted);
      const { rootTree } = await loadCommit(sysroot.repo, v1);
      const usr = (await loadDirTree(sysroot.repo, rootTree)).dirs.find(([name]) => name === "usr")?.[1] ?? "";
      // Changes in v2, and so is a base of the delta.
      await truncate(sysroot.repo.objectPath("dirtree", usr), 5);
      const [, etc = ""] = (await loadDirTree(server, usr)).dirs.find(([name]) => name === "etc") ?? [];
      const [, ssh = ""] = (await loadDirTree(server, etc)).dirs.find(([name]) => name === "ssh") ?? [];
      // The same in both versions.
      await truncate(sysroot.repo.objectPath("dirtree", ssh), 5);
      await sysroot.pull({ url: http.url, commit: v2, allowUnsigned: true, useDeltas });
      expect((await deploy(sysroot, v2)).version).toBe("v2");
    },
  );

  it("replaces a damaged commit object by a pull", async () => {
    await using http = await serveStatic(server.path);
    const sysroot = await sysrootWith([v1]);
    await truncate(sysroot.repo.objectPath("commit", v1), 5);
    expect((await sysroot.pull({ url: http.url, commit: v1, allowUnsigned: true })).version).toBe("v1");
    expect((await fsck(sysroot.repo)).problems).toEqual([]);
  });

  it("allows a pull although an object to keep is damaged", async () => {
    await using http = await serveStatic(server.path);
    const booted = await deploy(await sysrootWith([v1]), v1);
    const sysroot = await sysrootWith([], booted);
    const { rootTree } = await loadCommit(sysroot.repo, v1);
    await truncate(sysroot.repo.objectPath("dirtree", rootTree), 5);
    await expect(sysroot.cleanup({ keep: [] })).rejects.toMatchObject({ code: "ERR_OSTREE_CORRUPT" });
    const errors: unknown[] = [];
    const onGarbageError = (error: unknown) => errors.push(error);
    await sysroot.pull({ url: http.url, commit: v2, allowUnsigned: true, onGarbageError });
    expect(errors).toHaveLength(1);
    expect((await deploy(sysroot, v2)).version).toBe("v2");
  });

  it("runs sequentially across processes", async () => {
    const sysroot = await sysrootWith([v1, v2]);
    const other = await openSysroot(root);
    const both = await Promise.all([
      sysroot.stage(v1, { origin: ORIGIN }),
      other.stage(v1, { origin: ORIGIN }),
      other.stage(v2, { origin: ORIGIN }),
    ]);
    expect(both.map(({ id }) => id)).toEqual([`${v1}.0`, `${v1}.0`, `${v2}.0`]);
  });
});

/** Returns the path of the file object with this content. */
async function objectWith(repo: Repo, content: string): Promise<string> {
  for await (const { type, checksum } of repo.objects()) {
    const path = repo.objectPath(type, checksum);
    if (type === "file" && lstatSync(path).isFile() && readFileSync(path, "utf8") === content) return path;
  }
  throw new Error(`no object with ${content}`);
}

describe("finalize", () => {
  it("creates the first /etc from the defaults and initializes /var once", async () => {
    const sysroot = await sysrootWith([v1, v2]);
    const staged = await sysroot.stage(v1, { origin: ORIGIN });
    const first = await sysroot.finalize(staged.id);
    expect(first).toMatchObject({ id: staged.id, staged: false, report: { etc: undefined, varFilled: true } });
    expect(await listTree(join(first.path, "etc"))).toEqual(await listTree(join(first.path, "usr/etc")));
    const [a, b] = ["etc/app.conf", "usr/etc/app.conf"].map((name) => statSync(join(first.path, name)));
    expect(a?.ino).not.toBe(b?.ino);
    const shared = join(root, "ostree/deploy/keelson/var/lib/seed");
    expect(readFileSync(shared, "utf8")).toBe("seed of v1\n");

    const second = await sysroot.finalize(await sysroot.stage(v2, { origin: ORIGIN }));
    expect(second.report?.varFilled).toBe(false);
    expect(readFileSync(shared, "utf8")).toBe("seed of v1\n");
    expect(await sysroot.finalize(second)).toEqual({ ...second, report: undefined });
  });

  it("merges local changes and reports conflicts", async () => {
    const before = await deploy(await sysrootWith([v1, v2]), v1);
    await writeFile(join(before.path, "etc/app.conf"), "mine\n");
    await writeFile(join(before.path, "etc/hostname"), "node-1\n");
    await rm(join(before.path, "etc/ssh"), { recursive: true });
    const sysroot = await sysrootWith([], before);
    expect(sysroot.booted()?.id).toBe(before.id);
    const after = await sysroot.finalize(await sysroot.stage(v2, { origin: ORIGIN }));
    expect(after.report?.etc).toEqual({
      changes: { modified: 1, removed: 1, added: 1 },
      conflicts: [{ path: "app.conf", reason: "both-changed" }],
    });
    expect(await readdir(join(after.path, "etc"))).toEqual(["app.conf", "hostname", "new.conf"]);
    expect(await readFile(join(after.path, "etc/app.conf"), "utf8")).toBe("mine\n");
    // The defaults and the booted deployment are unchanged.
    expect((await sysroot.verify(after.id)).problems).toEqual([]);
    expect((await sysroot.verify(before.id)).problems).toEqual([]);
    expect(await readFile(join(before.path, "etc/app.conf"), "utf8")).toBe("mine\n");
  });

  it("keeps a local symlink to a device, such as a masked unit", async () => {
    const booted = await deploy(await sysrootWith([v1, v2]), v1);
    await rm(join(booted.path, "etc/app.conf"));
    await symlink("/dev/null", join(booted.path, "etc/app.conf"));
    const next = await deploy(await sysrootWith([], booted), v2);
    expect(readlinkSync(join(next.path, "etc/app.conf"))).toBe("/dev/null");
  });

  it("merges from the deployment in `mergeFrom`, or from none", async () => {
    const sysroot = await sysrootWith([v1, v2]);
    const before = await deploy(sysroot, v1);
    await writeFile(join(before.path, "etc/mine"), "x");
    const staged = await sysroot.stage(v2, { origin: ORIGIN });
    await expect(
      sysroot.finalize(await sysroot.stage(v1, { origin: ORIGIN }), { mergeFrom: staged.id }),
    ).rejects.toThrow(/has no \/etc to merge from: it is only staged/);
    const merged = await sysroot.finalize(staged, { mergeFrom: before.id });
    expect(existsSync(join(merged.path, "etc/mine"))).toBe(true);
    const plain = await sysroot.finalize(await sysroot.stage(v2, { origin: ORIGIN }), { mergeFrom: null });
    expect(existsSync(join(plain.path, "etc/mine"))).toBe(false);
    await expect(sysroot.finalize(`${v3}.0`)).rejects.toThrow(/there is no deployment/);
    // The booted deployment is missing: its changes to /etc would be lost silently.
    const lost = await openSysroot(root, { cmdline: `ostree=/ostree/deploy/keelson/deploy/${v3}.7` });
    const last = await lost.stage(v1, { origin: ORIGIN });
    await expect(lost.finalize(last)).rejects.toThrow(`there is no deployment ${v3}.7`);
    expect((await lost.finalize(last, { mergeFrom: merged.id })).staged).toBe(false);
  });
});

describe("rules for kernel arguments", () => {
  const first = { shouldExist: ["a b"], shouldNotExist: ["quiet"] };
  const second = { shouldExist: [], shouldNotExist: ["debug"] };
  const rulesOf = (sysroot: Sysroot) => new Map(sysroot.deployments().map((one) => [one.checksum, one.argumentRules]));

  it("are those of the booted deployment in a new one", async () => {
    const booted = await deploy(await sysrootWith([v1]), v1);
    const sysroot = await sysrootWith([v2, v3], booted);
    const staged = await sysroot.stage(v2, { origin: ORIGIN });
    await sysroot.setArgumentRules(first);
    await sysroot.finalize(staged);
    expect(rulesOf(sysroot)).toEqual(new Map([v2, v1].map((commit) => [commit, first])));
    await sysroot.setArgumentRules(second);
    await deploy(sysroot, v3);
    expect(rulesOf(sysroot)).toEqual(new Map([v3, v2, v1].map((commit) => [commit, second])));
    await sysroot.setArgumentRules({ shouldExist: [], shouldNotExist: [] });
    expect(sysroot.booted()).not.toHaveProperty("argumentRules");
  });

  it("stay as they are in older deployments, to which the machine can return", async () => {
    const old = await deploy(await sysrootWith([v1]), v1);
    const booted = await deploy(await sysrootWith([v2], old), v2);
    const sysroot = await sysrootWith([], booted);
    await sysroot.setArgumentRules(first);
    expect(rulesOf(sysroot)).toEqual(
      new Map([
        [v2, first],
        [v1, undefined],
      ]),
    );
    await expect((await openSysroot(root)).setArgumentRules(first)).rejects.toThrow(/not booted from a deployment/);
  });
});

describe("verify", () => {
  it.each<[string, (path: string) => Promise<void>, RegExp]>([
    ["a missing file", async (path) => await unlink(join(path, "usr/bin/app")), /^\/usr\/bin\/app is missing$/],
    [
      "an additional file",
      async (path) => await writeFile(join(path, "usr/bin/x"), ""),
      /^\/usr\/bin\/x is not in the commit$/,
    ],
    ["an additional directory", async (path) => await mkdir(join(path, "usr/x")), /^\/usr\/x is not in the commit$/],
    [
      "a changed mode of a file",
      async (path) => await chmod(join(path, "usr/bin/app"), 0o755),
      /^\/usr\/bin\/app has the checksum/,
    ],
    [
      "a changed mode of a directory",
      async (path) => await chmod(join(path, "usr/bin"), 0o700),
      /^\/usr\/bin has mode 040700, not 040755$/,
    ],
    [
      "changed content",
      async (path) => await appendFile(join(path, "usr/bin/app"), "!"),
      /^\/usr\/bin\/app has the checksum/,
    ],
    [
      "a changed symlink target",
      async (path) => {
        await unlink(join(path, "usr/bin/link"));
        await symlink("same", join(path, "usr/bin/link"));
      },
      /^\/usr\/bin\/link has the checksum/,
    ],
    [
      "a file in place of a directory",
      async (path) => {
        await rm(join(path, "usr/etc/ssh"), { recursive: true });
        await writeFile(join(path, "usr/etc/ssh"), "");
      },
      /^\/usr\/etc\/ssh is not a directory$/,
    ],
  ])("detects %s", async (_title, damage, problem) => {
    const sysroot = await sysrootWith([v1]);
    const { id, path } = await deploy(sysroot, v1);
    expect((await sysroot.verify(id)).problems).toEqual([]);
    await damage(path);
    const report = await sysroot.verify(id);
    expect(report.ok).toBe(false);
    expect(report.problems.join("\n")).toMatch(problem);
  });

  it("reads a sample, or each inode once", async () => {
    const files = Object.fromEntries(Array.from({ length: 200 }, (_, i) => [`usr/share/${i}`, `${i % 100}\n`]));
    const many = await commitImage(server, "many", { files });
    const sysroot = await sysrootWith([many]);
    const { id } = await deploy(sysroot, many);
    const full = await sysroot.verify(id);
    expect(full).toMatchObject({ ok: true, files: 208, filesRead: 108 });
    const reads = new Set<number>();
    for (let sampleSeed = 0; sampleSeed < 8; sampleSeed++) {
      const report = await sysroot.verify(id, { mode: "sample", sampleEvery: 8, sampleSeed });
      expect(report).toMatchObject({ ok: true, files: 208 });
      expect(report.filesRead).toBeLessThan(50);
      reads.add(report.filesRead);
    }
    expect(reads.size).toBeGreaterThan(1);
  });
});

describe("cleanup", () => {
  it("never removes the booted or a pinned deployment", async () => {
    const before = await deploy(await sysrootWith([v1, v2, v3]), v1);
    const sysroot = await sysrootWith([], before);
    const second = await deploy(sysroot, v2);
    expect((await sysroot.pin(second.id)).pinned).toBe(true);
    await expect(sysroot.undeploy(before.id)).rejects.toThrow(/is booted; boot another one first/);
    await expect(sysroot.undeploy(second.id)).rejects.toThrow(/is pinned; unpin it first/);
    const third = await deploy(sysroot, v3);
    expect((await sysroot.cleanup({ keep: [] })).undeployed).toEqual([third.id]);
    expect(ids(sysroot)).toEqual([second.id, before.id]);
    const reopened = await sysrootWith([], before);
    expect(reopened.deployments()[0]).toMatchObject({ id: second.id, pinned: true, origin: ORIGIN });
    await reopened.unpin(second.id);
    await reopened.undeploy(second.id);
    expect(ids(reopened)).toEqual([before.id]);
  });

  it("removes unused deployments, objects, refs, leftovers and partial pulls", async () => {
    const sysroot = await sysrootWith([v1, v2, v3]);
    const one = await deploy(sysroot, v1);
    const two = await deploy(sysroot, v2);
    const deployDir = join(root, "ostree/deploy/keelson/deploy");
    await mkdir(join(deployDir, ".stage-x"));
    await mkdir(join(deployDir, `${v3}.4`));
    await writeFile(join(deployDir, `${v3}.5.origin`), "[origin]\n");
    await using tx = await sysroot.repo.transaction();
    tx.setRef("up:os/stable", v3);
    tx.setRef("local", v2);
    await tx.commit();
    const report = await sysroot.cleanup({ keep: [one.id] });
    expect(report.undeployed).toEqual([two.id]);
    expect(report.leftovers.toSorted()).toEqual([".stage-x", `${v3}.4`, `${v3}.5.origin`].toSorted());
    expect(report.objectsDeleted).toBeGreaterThan(0);
    expect([...(await sysroot.repo.refs()).keys()]).toEqual(["local", `ostree/deployment/${one.id}`]);
    expect(await sysroot.repo.has("commit", v3)).toBe(false);
    expect((await fsck(sysroot.repo)).problems).toEqual([]);
    expect((await sysroot.verify(one.id)).problems).toEqual([]);
    expect((await readdir(deployDir)).toSorted()).toEqual([one.id, `${one.id}.origin`]);
  });

  it("keeps the newest staged and the two newest finalized deployments by default", async () => {
    const sysroot = await sysrootWith([v1, v2, v3]);
    for (const commit of [v1, v2, v3]) await deploy(sysroot, commit);
    await sysroot.stage(v1, { origin: ORIGIN });
    await sysroot.cleanup();
    expect(ids(sysroot)).toEqual([`${v1}.1`, `${v3}.0`, `${v2}.0`]);
  });

  it("keeps a commit listed in `keep` before it is staged", async () => {
    const sysroot = await sysrootWith([v1, v2]);
    await sysroot.cleanup({ keep: [v2] });
    expect(await sysroot.repo.has("commit", v1)).toBe(false);
    expect((await sysroot.stage(v2, { origin: ORIGIN })).version).toBe("v2");
  });

  it("removes a deployment with an immutable file in /etc", async (context) => {
    const sysroot = await sysrootWith([v1]);
    const { id, path } = await deploy(sysroot, v1);
    const flagged = [join(path, "etc/ssh"), join(path, "etc/app.conf")];
    const { status } = spawnSync("chattr", ["+i", ...flagged]);
    if (status !== 0) {
      const reason = "chattr needs root and a file system with file flags";
      process.stdout.write(`skipped: a deployment with an immutable file: ${reason}\n`);
      context.skip(reason);
    }
    await expect(unlink(flagged[1] ?? "")).rejects.toMatchObject({ code: "EPERM" });
    await sysroot.undeploy(id);
    expect(await readdir(dirname(path))).toEqual([]);
  });

  it("removes a deployment with a file in /etc whose name is not UTF-8", async () => {
    const sysroot = await sysrootWith([v1]);
    const { id, path } = await deploy(sysroot, v1);
    await writeFile(Buffer.from(join(path, "etc/é"), "latin1"), "mine");
    await sysroot.undeploy(id);
    expect(await readdir(dirname(path))).toEqual([]);
  });

  it("keeps a deployment with a damaged origin file", async () => {
    const sysroot = await sysrootWith([v1]);
    const { id, path } = await deploy(sysroot, v1);
    await writeFile(`${path}.origin`, "garbage");
    expect(sysroot.deployments()[0]).toMatchObject({ id, pinned: true, origin: {} });
    await sysroot.cleanup({ keep: [] });
    expect(ids(sysroot)).toEqual([id]);
    await sysroot.unpin(id);
    await sysroot.undeploy(id);
    expect(ids(sysroot)).toEqual([]);
  });
});

describe("repeated updates", () => {
  it("do not use more and more disk space", async () => {
    await using http = await serveStatic(server.path);
    let booted = await deploy(await sysrootWith([v1]), v1);
    const sizes: number[] = [];
    let from = v1;
    for (let n = 10; n < 16; n++) {
      const version = await commitImage(server, `v${n}`, { ref: "os/stable" });
      if (n % 2 === 0) await generateDelta(server, from, version);
      const sysroot = await sysrootWith([], booted);
      const result = await sysroot.pull({
        url: http.url,
        ref: "os/stable",
        remote: "up",
        allowUnsigned: true,
        keep: [booted.id],
      });
      expect(result).toMatchObject({ commit: version, version: `v${n}`, ...(n % 2 === 0 && { deltaFrom: from }) });
      booted = await deploy(sysroot, version);
      from = version;
      // Up to 256 empty object directories remain.
      sizes.push((await listTree(join(root, "ostree"))).filter((line) => !/^[^ ]+\/ /.test(line)).length);
    }
    expect(new Set(sizes.slice(2)).size).toBe(1);
    const sysroot = await sysrootWith([], booted);
    expect(ids(sysroot)).toHaveLength(2);
    expect((await fsck(sysroot.repo)).problems).toEqual([]);
  });
});
