// A takeover that an earlier release left unfinished, as record-takeover.ts has recorded it.
import { cp, readdir, readFile } from "node:fs/promises";
import { join } from "node:path";
import { readOptional } from "@keelson/host/optional";
import { tempDir } from "@keelson/testkit";
import { assert } from "@keelson/types";
import { beforeEach, describe, expect, it, vi } from "vitest";
import { THIS_MACHINE } from "../../src/takeover/computer.ts";
import { formatRestore } from "../../src/takeover/container-scripts.ts";
import { hasRunSince, readRecord, type TakeoverRecord } from "../../src/takeover/record.ts";
import { containerOf } from "../../src/takeover/testing.ts";
import { Transfer } from "../../src/takeover/transfer.ts";

vi.mock("@keelson/host/optional", { spy: true });

describe.each(["0.6.0"])("an unfinished takeover of release %s", (release) => {
  /** Stands for the root directory of the machine. */
  let root: string;
  let record: TakeoverRecord;

  beforeEach(async () => {
    const directory = await tempDir("released-takeover");
    root = directory.path;
    await cp(join(import.meta.dirname, "../testdata", release), root, { recursive: true });
    vi.mocked(readOptional).mockImplementationOnce((path) => readFile(root + path, "utf8"));
    const found = await readRecord("shop");
    assert(found !== undefined, "the record exists");
    record = found;
    return () => directory[Symbol.asyncDispose]();
  });

  it("is resumed only if Docker has not run since", () => {
    expect(record).toMatchObject({
      phase: "switched",
      address: "root@old.example.com",
      paths: ["/var/lib/rkt/volumes/shop_db", "/var/lib/rkt/volumes/shop_uploads"],
      services: ["shop-db", "shop-migrate", "shop-web"],
    });
    const stopped = containerOf("db", { isRunning: false });
    expect(hasRunSince(record, [stopped])).toBe(false);
    expect(hasRunSince(record, [{ ...stopped, startedAt: "2027-01-01T11:00:00Z" }])).toBe(true);
  });

  it("puts the remaining copy into its place", async () => {
    const copies = record.copies.map((copy) => ({ ...copy, to: root + copy.to }));
    expect(await new Transfer(THIS_MACHINE, THIS_MACHINE, copies).install()).toEqual([]);
    const volumes = join(root, "var/lib/rkt/volumes");
    expect(await readdir(volumes)).toEqual(["shop_db", "shop_uploads"]);
    for (const name of ["shop_db", "shop_uploads"])
      expect(await readFile(join(volumes, name, "content"), "utf8")).toBe(`the data of ${name}\n`);
  });

  it("can return to Docker, with the restart policies and the order of the containers", () => {
    expect(formatRestore(record.containers).match(/(?<=docker\.sock )[^;]*?(?= >)/g)).toEqual([
      "update --restart=unless-stopped web",
      "update --restart=always db",
      "start db",
      "start web",
    ]);
  });
});
