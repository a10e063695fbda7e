// Every kind of fault, in every region of either disk, at boot, during an update and during a replacement.
import { readdir, readFile, rm, writeFile } from "node:fs/promises";
import { tempDir } from "@keelson/testkit";
import { beforeEach, describe, expect, it } from "vitest";
import { type Disk, type Fault, FaultyServer, KINDS, REGIONS } from "./faulty-server.ts";
import { deployment } from "./fixtures.ts";
import { runGrub } from "./grub-in-bash.ts";

const FAULTS = KINDS.flatMap((kind): Fault[] =>
  kind === "write protection" ? [{ kind, region: "data" }] : REGIONS.map((region) => ({ kind, region })),
);

let directory: string;
let server: FaultyServer;
let first: Disk;
let second: Disk;

beforeEach(async () => {
  const work = await tempDir("partial-failures");
  directory = work.path;
  server = await FaultyServer.create(directory);
  [first, second] = server.disks as [Disk, Disk];
  await server.boot();
  server.write();
  return () => work[Symbol.asyncDispose]();
});

/** Returns the serial numbers of the disks for which fleetd would report a problem. */
async function listNamed(): Promise<string[]> {
  const { halves } = await server.status();
  const bad = halves.filter(({ state, espProblem }) => state !== "current" || espProblem !== undefined);
  return bad.map(({ serial }) => serial);
}

/** Checks that the machine takes writes, has lost none, and names the disk as soon as an access to it has failed. */
async function expectSurvival(bad: Disk): Promise<void> {
  const before = server.rows.length;
  server.write();
  expect(server.rows).toHaveLength(before + 1);
  expect(server.read()).toEqual(server.rows);
  const named = await listNamed();
  // Only write errors can hide, in a region that nobody writes.
  const isHidden = bad.fault?.kind === "write errors" && !bad.hasFailed;
  expect(named).toEqual(isHidden ? [] : [bad.serial]);
}

async function expectNewDiskAlone(version: string): Promise<void> {
  server.disks = server.disks.filter(({ serial }) => serial === "C");
  expect(await server.boot()).toBe(version);
  expect(server.read()).toEqual(server.rows);
}

/** Checks that the operator can replace a disk that was named. */
async function expectRepair(version: string): Promise<void> {
  if ((await listNamed()).length === 0) return;
  expect(await server.replace(undefined)).toBe(true);
  expect(await server.boot()).toBe(version);
  await expectNewDiskAlone(version);
}

describe.each(FAULTS)("with $kind in the $region", (fault) => {
  describe.each(["first", "second"])("of the %s disk", (which) => {
    const breakDisk = () => Object.assign(which === "first" ? first : second, { fault });

    it("the machine boots", async () => {
      const bad = breakDisk();
      for (let boots = 0; boots < 2; boots++) {
        expect(await server.boot()).toBe("1.0.0");
        await expectSurvival(bad);
      }
      await expectRepair("1.0.0");
    });

    it.each(["before", "after"])("an update succeeds if the fault begins %s its entry is written", async (when) => {
      if (when === "before") breakDisk();
      server.write();
      await server.control.writeTrial(deployment(2));
      const bad = breakDisk();
      expect(await server.boot()).toBe("2.0.0");
      await server.control.markGood();
      await expectSurvival(bad);
      expect(await server.boot()).toBe("2.0.0");
      await expectRepair("2.0.0");
    });
  });

  describe("during a replacement", () => {
    beforeEach(async () => {
      server.disks = [first];
      await server.boot();
      server.write();
    });

    it("of the new disk, no write is lost, and a disk that has failed does not count as a copy", async () => {
      const isSuccess = await server.replace(fault);
      const [disk] = server.disks as [Disk];
      expect(isSuccess && disk.hasFailed).toBe(false);
      expect(await listNamed()).toHaveLength(isSuccess ? 0 : 1);
      // The new disk is not bootable until its boot partitions are complete.
      if ((await listNamed()).includes("B")) server.disks = [first];
      expect(await server.boot()).toBe("1.0.0");
      server.write();
      expect(server.read()).toEqual(server.rows);
      expect(await listNamed()).not.toContain("A");
    });

    it("of the source, success means that the new disk has everything", async () => {
      const isSuccess = await server.replace(undefined, () => Object.assign(first, { fault }));
      expect((await listNamed()).includes("A")).toBe(!isSuccess);
      if (isSuccess) await expectNewDiskAlone("1.0.0");
    });
  });
});

describe.each(["first", "second"])("when the %s disk is replaced while it still works", (which) => {
  let old: Disk;
  let other: Disk;

  beforeEach(() => {
    old = which === "first" ? first : second;
    other = which === "first" ? second : first;
    old.fault = { kind: "read errors", region: "kernel" };
  });

  it("it stays in the array if the other disk has a bad sector that nobody has read yet", async () => {
    other.fault = { kind: "read errors", region: "data" };
    expect(await listNamed()).toEqual([old.serial]);
    expect(await server.replace(undefined)).toBe(false);
    expect(await listNamed()).toEqual(["A", "B"]);
    expect(server.read()).toEqual(server.rows);
  });

  it("it first restores such a sector, if the other disk can store it again", async () => {
    other.fault = { kind: "read errors", region: "data", isCurable: true };
    expect(await server.replace(undefined)).toBe(true);
    await expectNewDiskAlone("1.0.0");
  });
});

describe("the only disk", () => {
  beforeEach(async () => {
    server.disks = [first];
    await server.boot();
    await server.control.writeTrial(deployment(2));
    await server.boot();
    await server.control.markGood();
  });

  describe.each(["boot loader", "grubenv", "kernel", "initramfs"] as const)("with read errors in the %s", (region) => {
    beforeEach(async () => {
      first.fault = { kind: "read errors", region, isCurable: true };
      expect(await listNamed()).toEqual(["A", "B"]);
    });

    it("gets its boot files back", async () => {
      await server.restore(first);
      expect(await listNamed()).toEqual(["B"]);
    });

    it("is mirrored on a new disk", async () => {
      expect(await server.replace(undefined)).toBe(true);
      await expectNewDiskAlone("2.0.0");
    });
  });

  it.each([/vmlinuz$/, /crc32$/, /initramfs$/, /keelson-2\.cfg$/, /grubenv$/, /grub\.cfg$/, /\.EFI$/])(
    "boots again after damage to %s",
    async (pattern) => {
      expect(await listNamed()).toEqual(["B"]);
      const paths = (await readdir(first.esp, { recursive: true })).filter((name) => pattern.test(name));
      for (const path of paths) await writeFile(`${first.esp}/${path}`, "damaged");
      expect(await listNamed()).toEqual(["A", "B"]);
      await server.restore(first);
      expect(await listNamed()).toEqual(["B"]);
      expect(await server.boot()).toBe("2.0.0");
    },
  );

  it("is left as it is if both files of the running entry are lost", async () => {
    first.fault = { kind: "read errors", region: "boot entries" };
    await expect(server.restore(first)).rejects.toThrow("both files of the running entry keelson-2 are lost");
  });
});

describe("GRUB", () => {
  const start = (isWritable = true) =>
    runGrub(
      [first, second].map(({ esp }) => ({
        directory: esp,
        unreadable: [],
        isWritable: isWritable || esp === second.esp,
      })),
      0,
      directory,
    );

  it.each([true, false])(
    "alternates until a boot has raised the generation (first disk writable: %s)",
    async (isWritable) => {
      const sources = await Array.fromAsync([1, 2, 3], async () => (await start(isWritable)).from);
      expect(sources).toEqual([0, 1, 0]);
      await server.control.reconcile();
      expect((await start(isWritable)).from).toBe(0);
    },
  );

  const damage = async ({ esp }: Disk, pattern: RegExp) => {
    const path = (await readdir(esp, { recursive: true })).find((name) => pattern.test(name));
    await writeFile(`${esp}/${path}`, "damaged");
  };

  it("starts no kernel with wrong contents while the other disk has the right one", async () => {
    await damage(first, /vmlinuz$/);
    expect(await Array.fromAsync([1, 2, 3], async () => (await start()).from)).toEqual([1, 1, 1]);
  });

  it("starts a kernel whose checksum is damaged on both disks", async () => {
    for (const disk of [first, second]) await damage(disk, /crc32$/);
    expect(await start()).toEqual({ entry: "keelson-1", from: 0 });
  });

  it("gives a trial three tries, even if the first disk cannot count them", async () => {
    await server.control.writeTrial(deployment(2));
    const entries = await Array.fromAsync([1, 2, 3, 4], async () => (await start(false)).entry);
    expect(entries).toEqual(["keelson-2", "keelson-2", "keelson-2", "keelson-1"]);
  });
});

it.each([/vmlinuz$/, /crc32$/, /initramfs$/, /keelson-1\.cfg$/, /grubenv$/, /debian\/grub\.cfg$/, /\.EFI$/])(
  "names a disk that returns wrong contents for %s",
  async (pattern) => {
    const path = (await readdir(second.esp, { recursive: true })).find((name) => pattern.test(name));
    await writeFile(`${second.esp}/${path}`, "damaged");
    expect(await listNamed()).toEqual(["B"]);
  },
);

describe.each([/keelson-1\.conf$/, /keelson-1\.cfg$/])("one wrong character in %s", (pattern) => {
  it.each([/(?<=linux \/keelson\/)\w/, /(?<=\/keelson\/deploy\/)\w/])(
    "at %s does not spread to the other disk",
    async (place) => {
      const name = (await readdir(first.esp, { recursive: true })).find((each) => pattern.test(each));
      const intact = await readFile(`${first.esp}/${name}`, "utf8");
      const damaged = intact.replace(place, (character) => (character === "a" ? "b" : "a"));
      expect(damaged).not.toBe(intact);
      await writeFile(`${first.esp}/${name}`, damaged);
      await server.control.reconcile();
      expect(await readFile(`${second.esp}/${name}`, "utf8")).toBe(intact);
      const isRepaired = (await readFile(`${first.esp}/${name}`, "utf8")) === intact;
      expect(await listNamed()).toEqual(isRepaired ? [] : ["A"]);
    },
  );
});

it("names a disk that has lost its loader after an update of it", async () => {
  await writeFile(`${first.esp}/EFI/BOOT/version`, "2");
  await rm(`${second.esp}/EFI/BOOT/BOOTX64.EFI`);
  expect(await listNamed()).toEqual(["B"]);
});

it("accepts the script that release 0.6.0 has written, and later names a disk on which it is damaged", async () => {
  for (const { esp } of [first, second]) await writeFile(`${esp}/grub/grub.cfg`, "an earlier script");
  expect(await listNamed()).toEqual([]);
  await writeFile(`${second.esp}/grub/grub.cfg`, "damaged");
  expect(await listNamed()).toEqual(["B"]);
});
