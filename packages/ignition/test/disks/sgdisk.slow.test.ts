import { copyFile, truncate, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { memoryDir, type Prng, runProcess, upstreamPackage, withSeeds } from "@keelson/testkit";
import { expect, it } from "vitest";
import { DiskConflict, planPartitions } from "../../src/core/disks/partitions.ts";
import { type PartitionTable, parseTable, scriptOf } from "../../src/core/disks/table.ts";
import { readConfig } from "../../src/index.ts";
import { runProgram } from "../../src/stages/disks/program.ts";

// Upstream's program places partitions with sgdisk. It is the reference for where ours go.

const packages = await Promise.all(["gdisk", "libpopt0"].map((name) => upstreamPackage(name, "bookworm")));
const whyNot = packages.flatMap((one) => (one.ok ? [] : [one.reason]))[0];
if (whyNot !== undefined) process.stdout.write(`skipped: the places of partitions, compared with sgdisk: ${whyNot}\n`);

const SEEDS = 40;
const DISK_MIB = 64;
const DISK_BYTES = DISK_MIB * 1024 * 1024;

interface Wish {
  readonly number: number;
  readonly label: string;
  readonly startMiB: number;
  readonly sizeMiB: number;
}

const randomWishes = (rng: Prng): readonly Wish[] =>
  Array.from({ length: rng.between(1, 4) }, (_, i) => ({
    number: i + 1,
    label: rng.pick(["data", 'a "b"\\, ü']) + i,
    startMiB: rng.chance(0.5) ? 0 : rng.between(1, DISK_MIB - 1),
    sizeMiB: rng.chance(0.3) ? 0 : rng.between(1, 20),
  }));

/** Returns the places as `number start end`, which sgdisk gives with the arguments of upstream's program; undefined if it refuses. */
async function placesOfSgdisk(file: string, wishes: readonly Wish[]): Promise<readonly string[] | undefined> {
  const [gdisk, popt] = packages.map((one) => (one.ok ? one.dir : ""));
  const sectors = (mib: number) => mib * 2048;
  const args = wishes.map((one) => `--new=${one.number}:${sectors(one.startMiB)}:+${sectors(one.sizeMiB)}`);
  const env = { ...process.env, LD_LIBRARY_PATH: join(popt ?? "", "usr/lib/x86_64-linux-gnu") };
  const program = join(gdisk ?? "", "sbin/sgdisk");
  const { code, stdout } = await runProcess(program, ["--pretend", ...args, "--print", file], { env });
  if (code !== 0) return undefined;
  return [...stdout.matchAll(/^ +(\d+) +(\d+) +(\d+) /gm)].map(([, ...place]) => place.join(" "));
}

const sfdisk = async (args: readonly string[], input = "") => await runProgram(["sfdisk", ...args], {}, { input });

async function readTable(file: string): Promise<PartitionTable> {
  const table = parseTable((await sfdisk(["--json", file])).stdout, DISK_BYTES);
  if (table === undefined) throw new Error(`${file} has no partition table`);
  return table;
}

function planFor(wishes: readonly Wish[], table: PartitionTable): PartitionTable | undefined {
  const storage = { disks: [{ device: "/dev/a", partitions: wishes }] };
  const [disk] = readConfig(JSON.stringify({ ignition: { version: "3.4.0" }, storage })).config?.storage.disks ?? [];
  if (disk === undefined) return undefined;
  try {
    return { ...table, entries: planPartitions(disk, table).entries };
  } catch (error) {
    if (error instanceof DiskConflict) return undefined;
    throw error;
  }
}

const placesOf = ({ entries }: PartitionTable) =>
  entries.map(({ number, start, size }) => `${number} ${start} ${start + size - 1}`);

it.skipIf(whyNot !== undefined)("places partitions where sgdisk does, and sfdisk writes them there", async () => {
  await using dir = await memoryDir("sgdisk");
  const [empty, file] = [dir.join("empty"), dir.join("disk")];
  await writeFile(empty, "");
  await truncate(empty, DISK_BYTES);
  await sfdisk([empty], "label: gpt\n");
  let placed = 0;
  await withSeeds("partitions", {
    seeds: SEEDS,
    run: async ({ rng }) => {
      await copyFile(empty, file);
      const wishes = randomWishes(rng);
      const table = planFor(wishes, await readTable(file));
      const places = table === undefined ? undefined : placesOf(table);
      expect({ wishes, places }).toEqual({ wishes, places: await placesOfSgdisk(file, wishes) });
      if (table === undefined) return;
      placed++;
      await sfdisk([file], scriptOf(table));
      const written = await readTable(file);
      expect(placesOf(written)).toEqual(places);
      expect(written.entries.map(({ name }) => name)).toEqual(wishes.map(({ label }) => label));
    },
  });
  // A single seed, to repeat a failure, may be one that both refuse.
  expect(placed).toBeGreaterThan(process.env["SEED"] === undefined ? SEEDS / 10 : -1);
});
