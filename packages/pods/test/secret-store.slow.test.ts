import { mkdir, mkdtemp, readdir, readFile, rm, stat, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { run } from "@keelson/host/command";
import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { SecretStore } from "../src/service/secret-store.ts";
import { type MachineCipher, systemdCreds } from "../src/service/systemd-creds.ts";

/** Ciphertexts are the name and the reversed base64 of the content. */
const CIPHER: MachineCipher = {
  canEncrypt: async () => await Promise.resolve(true),
  encrypt: async (name, data) =>
    await Promise.resolve(`${name}\n${Buffer.from(data).toString("base64").split("").toReversed().join("")}`),
  decrypt: async (name, path) => {
    const [stored, text = ""] = (await readFile(path, "utf8")).split("\n");
    if (stored !== name) throw new Error("the name differs");
    return Buffer.from(text.split("").toReversed().join(""), "base64");
  },
};
const SCRIPTS = new URL("../scripts", import.meta.url).pathname;

let root: string;
beforeEach(async () => {
  root = await mkdtemp(join(tmpdir(), "secrets-"));
});
afterEach(async () => {
  vi.unstubAllEnvs();
  await rm(root, { recursive: true });
});

/** Returns the content of all files below the store. */
async function stored(): Promise<string> {
  const files = await readdir(root, { recursive: true, withFileTypes: true });
  const texts = files.map(async (file) =>
    file.isFile() ? await readFile(join(file.parentPath, file.name), "utf8") : "",
  );
  return (await Promise.all(texts)).join("\n");
}

describe("SecretStore", () => {
  it("returns what was stored, by name, ID and the start of an ID", async () => {
    const store = new SecretStore({ root, cipher: CIPHER, nowMs: () => 1000 });
    const data = Buffer.from([0, 255, 10, 13]);
    const id = await store.create("key", data, { labels: { app: "web" } });
    expect(id).toMatch(/^[0-9a-f]{25}$/);
    for (const word of ["key", id, id.slice(0, 8)]) expect(await store.read(await store.find(word))).toEqual(data);
    expect(await store.list()).toEqual([
      { id, name: "key", driver: "systemd-creds", labels: { app: "web" }, createdAtMs: 1000, updatedAtMs: 1000 },
    ]);
  });

  it("stores encrypted content only, in files that only root can read", async () => {
    const store = new SecretStore({ root, cipher: CIPHER });
    const id = await store.create("db", Buffer.from("hunter2"));
    expect(await stored()).not.toContain("hunter2");
    await store.create("plain", Buffer.from("hunter2"), { driver: "file" });
    expect((await stat(join(root, "versions"))).mode & 0o777).toBe(0o700);
    for (const name of await readdir(join(root, "versions", id)))
      expect((await stat(join(root, "versions", id, name))).mode & 0o777).toBe(0o600);
  });

  it("refuses a name that is in use, and replaces the content with --replace", async () => {
    const store = new SecretStore({ root, cipher: CIPHER });
    const first = await store.create("db", Buffer.from("old"), { driver: "file" });
    await expect(store.create("db", Buffer.from("new"))).rejects.toThrow("secret name in use");
    expect((await store.read(await store.find("db"))).toString()).toBe("old");
    const second = await store.create("db", Buffer.from("new"), { driver: "file", isReplacing: true });
    expect((await store.read(await store.find("db"))).toString()).toBe("new");
    expect(await readdir(join(root, "versions"))).toEqual([second]);
    expect(second).not.toBe(first);
  });

  it("lets one of two processes create a name", async () => {
    const stores = [1, 2, 3].map(() => new SecretStore({ root, cipher: CIPHER }));
    const results = await Promise.allSettled(stores.map(async (store) => await store.create("db", Buffer.from("x"))));
    expect(results.filter(({ status }) => status === "fulfilled")).toHaveLength(1);
    expect(await readdir(join(root, "versions"))).toHaveLength(1);
  });

  it("removes the content with the secret, and names what is missing", async () => {
    const store = new SecretStore({ root, cipher: CIPHER });
    const id = await store.create("db", Buffer.from("hunter2"), { driver: "file" });
    expect(await store.remove("db")).toBe(id);
    expect(await stored()).not.toContain("hunter2");
    await expect(store.find("db")).rejects.toThrow('there is no secret "db"');
  });

  it.each([0, 512_000])("refuses a secret of %d bytes", async (size) => {
    const store = new SecretStore({ root, cipher: CIPHER });
    await expect(store.create("db", new Uint8Array(size))).rejects.toThrow("1 to 511999 bytes");
  });
});

const isRoot = process.getuid?.() === 0;
if (!isRoot) process.stderr.write("skipping the tests of rt-secrets: only root can mount\n");

describe.skipIf(!isRoot)("rt-secrets", () => {
  /** Runs deliver_secrets in a mount namespace of its own, and copies what it delivers to `seen`. */
  async function deliver(words: readonly string[], config: object): Promise<{ exitCode: number; stderr: string }> {
    await mkdir(join(root, "mnt"));
    await writeFile(join(root, "config.json"), `${JSON.stringify(config)}\n`);
    const script = `. ${SCRIPTS}/rt-lib; . ${SCRIPTS}/rt-secrets; RKT_MNT=$0/mnt RKT_SECRETS=$0 variables=; deliver_secrets "$@"
      [ -z "$variables" ] || complete_config "$variables" $0/mnt/secrets/config.json
      stat -f -c %T $0/mnt/secrets >$0/type; cp -a $0/mnt/secrets $0/seen`;
    return await run(["unshare", "--mount", "--propagation=private", "--", "sh", "-euc", script, root, ...words], {
      check: false,
      cwd: root,
      env: { ...process.env, PATH: `${join(root, "bin")}:${process.env["PATH"]}` },
    });
  }

  it("delivers files with their mode and owner, and variables in a config.json in memory", async () => {
    const store = new SecretStore({ root });
    const value = `a"b\\c$(id)'é\n%s\ttrailing\n`;
    await store.create("file", Buffer.from(value), { driver: "file" });
    await store.create("token", Buffer.from(value), { driver: "file" });
    const config = { hostname: "x", process: { args: ['"env":['], env: ["A=1"] }, annotations: { b: '"env":[' } };
    const { exitCode, stderr } = await deliver(["mount:file:0440:70:71", "env:token:TOKEN"], config);
    expect({ exitCode, stderr }).toEqual({ exitCode: 0, stderr: "" });
    const memory = join(root, "seen");
    expect(await readFile(join(memory, "0"), "utf8")).toBe(value);
    const { mode, uid, gid } = await stat(join(memory, "0"));
    expect([mode & 0o777, uid, gid]).toEqual([0o440, 70, 71]);
    expect(JSON.parse(await readFile(join(memory, "config.json"), "utf8"))).toEqual({
      ...config,
      process: { ...config.process, env: [`TOKEN=${value}`, "A=1"] },
    });
    expect(await readFile(join(root, "type"), "utf8")).toBe("ramfs\n");
  });

  it("decrypts what systemd-creds encrypted", async ({ skip }) => {
    // Without this variable the key would be the machine's.
    vi.stubEnv("SYSTEMD_CREDENTIAL_SECRET", join(root, "key"));
    if (!(await systemdCreds.canEncrypt())) skip("systemd-creds is missing or has no key");
    const store = new SecretStore({ root });
    await store.create("db", Buffer.from("hunter2\n"));
    expect(await stored()).not.toContain("hunter2");
    expect((await store.read(await store.find("db"))).toString()).toBe("hunter2\n");
    const { exitCode } = await deliver(["mount:db:0444:0:0", "env:db:DB"], { process: { env: ["A=1"] } });
    expect(exitCode).toBe(0);
    expect(await readFile(join(root, "seen/0"), "utf8")).toBe("hunter2\n");
    expect(await readFile(join(root, "seen/config.json"), "utf8")).toContain('"DB=hunter2\\n","A=1"');
  });

  it("delivers the new content of a secret that is replaced at the same time", async () => {
    const store = new SecretStore({ root });
    const [old, id] = [await store.create("db", Buffer.from("old"), { driver: "file" }), "0".repeat(25)];
    await mkdir(join(root, "bin"));
    // The replacement ends after the script has read the link.
    const replace = `#!/bin/sh
/usr/bin/readlink "$@"
cd ${root}/versions; [ -d ${old} ] || exit 0
mv ${old} ${id}; printf new >${id}/data; printf new >${id}/text; ln -sfn ../versions/${id} ../names/db\n`;
    await writeFile(join(root, "bin/readlink"), replace, { mode: 0o755 });
    expect(await deliver(["mount:db:0444:0:0", "env:db:DB"], { process: { env: ["A=1"] } })).toMatchObject({
      exitCode: 0,
      stderr: "",
    });
    expect(await readFile(join(root, "seen/0"), "utf8")).toBe("new");
  });

  it("fails with the name of a missing secret, and of one that is no text", async () => {
    expect(await deliver(["mount:lost:0444:0:0"], {})).toMatchObject({
      exitCode: 254,
      stderr: "rkt: there is no secret lost (see: rkt secret create)\n",
    });
    await new SecretStore({ root }).create("binary", Uint8Array.of(0, 1), { driver: "file" });
    await rm(join(root, "mnt"), { recursive: true });
    expect((await deliver(["env:binary:X"], {})).stderr).toContain("the secret binary cannot be a variable");
  });
});
