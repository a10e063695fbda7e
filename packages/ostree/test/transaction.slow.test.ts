import { existsSync, mkdirSync, readdirSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { tempDir } from "@keelson/testkit";
import { expect, it } from "vitest";
import { encodeDirMeta, encodeDirTree } from "../src/core/encode.ts";
import {
  OstreeCorruptError,
  OstreeFormatError,
  OstreeLockedError,
  OstreeNameError,
  OstreeSpaceError,
} from "../src/core/errors.ts";
import type { FileHeader } from "../src/core/objects.ts";
import { fileChecksum, sha256 } from "../src/repo/hash.ts";
import { initRepo, openRepo } from "../src/repo/open.ts";
import { prune } from "../src/repo/prune.ts";

const uid = process.getuid?.() ?? 0;
const gid = process.getgid?.() ?? 0;
const FILE: FileHeader = { uid, gid, mode: 0o100644, symlinkTarget: "", xattrs: [] };
const EMPTY_TREE = encodeDirTree({ files: [], dirs: [] });
const MODES = ["archive", "bare"] as const;
const EMPTY_COMMIT = "e".repeat(64);

async function* chunks(...parts: readonly string[]) {
  for (const part of parts) yield Buffer.from(part);
}

it.each(MODES)("%s: keeps an object that another transaction has published first", async (mode) => {
  await using dir = await tempDir();
  await using repo = await initRepo(dir.join("repo"), { mode });
  await using first = await repo.transaction();
  await using second = await repo.transaction();
  const checksum = await first.writeFile(FILE, Buffer.from("the same"));
  await second.writeFile(FILE, Buffer.from("the same"));
  await first.commit();
  const { ino } = statSync(repo.objectPath("file", checksum));
  await second.commit();
  expect(statSync(repo.objectPath("file", checksum)).ino).toBe(ino);
});

it.each(MODES)("%s: makes all writes visible at commit and none before", async (mode) => {
  await using dir = await tempDir();
  const repo = await initRepo(dir.join("r"), { mode });
  const transaction = await repo.transaction();
  const tree = await transaction.writeMetadata("dirtree", EMPTY_TREE);
  const file = await transaction.writeFile(FILE, Buffer.from("hello"));
  transaction.setRef("a/b", EMPTY_COMMIT);
  expect([await transaction.has("dirtree", tree), await transaction.has("file", file)]).toEqual([true, true]);
  expect([await repo.has("dirtree", tree), await repo.has("file", file)]).toEqual([false, false]);
  expect(await repo.resolve("a/b")).toBeUndefined();
  expect(await transaction.commit()).toEqual({ metadataWritten: 1, filesWritten: 1, contentBytes: 5 });
  expect([await repo.has("dirtree", tree), await repo.has("file", file)]).toEqual([true, true]);
  expect(await repo.refs()).toEqual(new Map([["a/b", EMPTY_COMMIT]]));
  expect(readdirSync(join(repo.path, "tmp")).filter((name) => name.startsWith("keelson-"))).toEqual([]);
});

it.each(MODES)("%s: keeps only checkpointed objects after an abort", async (mode) => {
  await using dir = await tempDir();
  const repo = await initRepo(dir.join("r"), { mode });
  const kept = sha256(EMPTY_TREE);
  {
    await using transaction = await repo.transaction();
    await transaction.writeMetadata("dirtree", EMPTY_TREE);
    await transaction.checkpoint();
    await transaction.writeFile(FILE, Buffer.from("lost"));
    transaction.setRef("main", EMPTY_COMMIT);
  }
  expect(await Array.fromAsync(repo.objects())).toEqual([{ type: "dirtree", checksum: kept }]);
  expect(await repo.refs()).toEqual(new Map());
});

it.each(MODES)("%s: reads back files of all sizes, streamed or not", async (mode) => {
  await using dir = await tempDir();
  const repo = await initRepo(dir.join("r"), { mode });
  await using transaction = await repo.transaction();
  const large = Buffer.alloc(3_000_000, "some text that compresses, ");
  const contents = [Buffer.alloc(0), Buffer.from("x"), large];
  const stream = async function* () {
    for (let at = 0; at < large.length; at += 70_001) yield large.subarray(at, at + 70_001);
  };
  const checksums = [];
  for (const content of contents) checksums.push(await transaction.writeFile(FILE, content, { size: content.length }));
  // Another mode, so that the large file is a new object and is written.
  const streamed = { ...FILE, mode: 0o100600 };
  checksums.push(await transaction.writeFile(streamed, stream()));
  expect(checksums[3]).toBe(fileChecksum(streamed, large));
  const link = { ...FILE, mode: 0o120777, symlinkTarget: "../x" };
  checksums.push(await transaction.writeFile(link, new Uint8Array()));
  await transaction.commit();
  const wanted = [
    ...contents.map((content) => ({ header: FILE, content })),
    { header: streamed, content: large },
    { header: link, content: Buffer.alloc(0) },
  ];
  for (const [i, want] of wanted.entries()) {
    const file = await repo.readFile(checksums[i] ?? "");
    expect(file.header).toEqual(want.header);
    // toEqual takes seconds for some MB.
    expect(Buffer.concat(await Array.fromAsync(file.content())).equals(want.content)).toBe(true);
  }
});

it.each(MODES)("%s: rejects and discards objects with an unexpected checksum or size", async (mode) => {
  await using dir = await tempDir();
  const repo = await initRepo(dir.join("r"), { mode });
  await using transaction = await repo.transaction();
  const wrong = "0".repeat(64);
  await expect(transaction.writeMetadata("dirtree", EMPTY_TREE, wrong)).rejects.toThrow(OstreeCorruptError);
  await expect(transaction.writeMetadata("dirtree", Buffer.from("no tree at all"))).rejects.toThrow(OstreeFormatError);
  await expect(transaction.writeMetadata("commitmeta", new Uint8Array())).rejects.toThrow(OstreeFormatError);
  await expect(transaction.writeFile(FILE, Buffer.from("x"), { expected: wrong })).rejects.toThrow(OstreeCorruptError);
  await expect(transaction.writeFile(FILE, chunks("x", "y"), { expected: wrong })).rejects.toThrow(OstreeCorruptError);
  await expect(transaction.writeFile(FILE, chunks("x", "y"), { size: 3 })).rejects.toThrow(OstreeCorruptError);
  await expect(transaction.writeFile({ ...FILE, mode: 0o120777, symlinkTarget: "x" }, chunks("y"))).rejects.toThrow(
    OstreeCorruptError,
  );
  const broken = (async function* () {
    yield Buffer.from("x");
    throw new Error("the network is gone");
  })();
  await expect(transaction.writeFile(FILE, broken)).rejects.toThrow("the network is gone");
  expect(() => transaction.setRef("../x", wrong)).toThrow(OstreeNameError);
  expect(() => transaction.setRef("main", "no checksum")).toThrow(OstreeNameError);
  await transaction.commit();
  expect(await Array.fromAsync(repo.objects())).toEqual([]);
});

it("writes the files of an archive readable by all, whatever the umask, because a web server may serve them", async () => {
  await using dir = await tempDir();
  const umask = process.umask(0o077);
  try {
    const repo = await initRepo(dir.join("r"), { mode: "archive" });
    const transaction = await repo.transaction();
    await transaction.writeMetadata("dirtree", EMPTY_TREE);
    await transaction.writeFile(FILE, Buffer.from("in one piece"));
    await transaction.writeFile(FILE, chunks("as a", " stream"));
    transaction.setRef("main", EMPTY_COMMIT);
    await transaction.commit();
    const files = readdirSync(repo.path, { recursive: true, withFileTypes: true }).filter(
      (entry) => entry.isFile() && !entry.name.startsWith(".") && !entry.parentPath.endsWith("tmp"),
    );
    const modes = files.map(({ parentPath, name }) => statSync(join(parentPath, name)).mode & 0o777);
    expect(modes).toEqual([0o644, 0o644, 0o644, 0o644, 0o644]);
  } finally {
    process.umask(umask);
  }
});

it("lets parallel transactions write the same objects", async () => {
  await using dir = await tempDir();
  const repo = await initRepo(dir.join("r"), { mode: "archive" });
  const other = await openRepo(repo.path);
  const write = async (at: typeof repo, ref: string) => {
    await using transaction = await at.transaction();
    const files = Array.from({ length: 40 }, (_, i) => transaction.writeFile(FILE, chunks(`file ${i % 20}`)));
    await Promise.all(files);
    transaction.setRef(ref, EMPTY_COMMIT);
    await transaction.commit();
  };
  await Promise.all(["a", "b", "c", "d"].map((ref, i) => write(i % 2 === 0 ? repo : other, ref)));
  expect((await Array.fromAsync(repo.objects())).length).toBe(20);
  expect([...(await repo.refs()).keys()]).toEqual(["a", "b", "c", "d"]);
});

it("makes a prune wait for a transaction, up to the lock timeout", async () => {
  await using dir = await tempDir();
  const repo = await initRepo(dir.join("r"), { mode: "archive" });
  const impatient = await openRepo(repo.path, { lockTimeoutMs: 20 });
  const transaction = await repo.transaction();
  const tree = await transaction.writeMetadata("dirtree", EMPTY_TREE);
  await transaction.checkpoint();
  await expect(prune(impatient)).rejects.toThrow(OstreeLockedError);
  const patient = prune(repo);
  expect(await repo.has("dirtree", tree)).toBe(true);
  await transaction.commit();
  expect(await patient).toMatchObject({ objectsDeleted: 1 });
});

it("removes staging directories of dead processes only", async () => {
  await using dir = await tempDir();
  const repo = await initRepo(dir.join("r"), { mode: "archive" });
  const living = await repo.transaction();
  await living.writeFile(FILE, Buffer.from("x"));
  const stages = () =>
    readdirSync(join(repo.path, "tmp"))
      .filter((name) => name.startsWith("keelson-stage-"))
      .sort();
  const alive = stages();
  mkdirSync(join(repo.path, "tmp/keelson-stage-dead"));
  writeFileSync(join(repo.path, "tmp/keelson-stage-dead/t0"), "x");
  writeFileSync(join(repo.path, "tmp/keelson-stage-dead2.lock"), "");
  await (await repo.transaction()).abort();
  expect(stages()).toEqual(alive);
  await living.commit();
  expect(stages()).toEqual([]);
});

it("does not use the free space that the config reserves", async () => {
  await using dir = await tempDir();
  const repo = await initRepo(dir.join("r"), {
    mode: "archive",
    config: { core: { "min-free-space-size": "900000TB" } },
  });
  await using transaction = await repo.transaction();
  await expect(transaction.writeFile(FILE, Buffer.from("x"))).rejects.toThrow(OstreeSpaceError);
  await expect(transaction.writeFile(FILE, chunks("x"))).rejects.toThrow(OstreeSpaceError);
  // Metadata is not limited: it is small, and deleting a ref can free space.
  await transaction.writeMetadata("dirtree", EMPTY_TREE);
});

it("marks a partial commit immediately and removes the mark at commit", async () => {
  await using dir = await tempDir();
  const repo = await initRepo(dir.join("r"), { mode: "bare" });
  {
    await using transaction = await repo.transaction();
    await transaction.setPartial(EMPTY_COMMIT, true);
    expect(await repo.isPartial(EMPTY_COMMIT)).toBe(true);
  }
  expect(await repo.isPartial(EMPTY_COMMIT)).toBe(true);
  await using transaction = await repo.transaction();
  await transaction.setPartial(EMPTY_COMMIT, false);
  expect(await repo.isPartial(EMPTY_COMMIT)).toBe(true);
  await transaction.commit();
  expect(await repo.isPartial(EMPTY_COMMIT)).toBe(false);
});

it("sets and deletes local and remote refs, and rejects a ref below another", async () => {
  await using dir = await tempDir();
  const repo = await initRepo(dir.join("r"), { mode: "archive" });
  const set = async (ref: string, checksum: string | undefined) => {
    await using transaction = await repo.transaction();
    transaction.setRef(ref, checksum);
    await transaction.commit();
  };
  await set("os/stable", EMPTY_COMMIT);
  await set("origin:os/stable", EMPTY_COMMIT);
  await set("os/next", EMPTY_COMMIT);
  expect([...(await repo.refs()).keys()]).toEqual(["origin:os/stable", "os/next", "os/stable"]);
  expect([...(await repo.refs("os")).keys()]).toEqual(["os/next", "os/stable"]);
  expect(await repo.resolve("origin:os/stable")).toBe(EMPTY_COMMIT);
  expect(await repo.resolve("os")).toBeUndefined();
  await expect(set("os", EMPTY_COMMIT)).rejects.toThrow(/conflicts with another ref/);
  await expect(set("os/next/x", EMPTY_COMMIT)).rejects.toThrow(/conflicts with another ref/);
  await set("os/next", undefined);
  await set("os/never", undefined);
  expect([...(await repo.refs()).keys()]).toEqual(["origin:os/stable", "os/stable"]);
});

it("rejects a directory that is not a repository", async () => {
  await using dir = await tempDir();
  await expect(openRepo(dir.path)).rejects.toThrow(/is not an OSTree repository/);
  const repo = await initRepo(dir.join("r"), { mode: "bare" });
  expect(repo.mode).toBe("bare");
  await expect(initRepo(repo.path, { mode: "archive" })).rejects.toThrow(/of mode bare, not archive/);
  expect((await initRepo(repo.path, { mode: "bare" })).path).toBe(repo.path);
  expect(existsSync(join(repo.path, ".lock"))).toBe(false);
  const meta = encodeDirMeta({ uid: 1, gid: 2, mode: 0o040700, xattrs: [] });
  await expect(repo.readMetadata("dirmeta", sha256(meta))).rejects.toThrow(/no dirmeta object/);
});
