import { findProgram } from "@keelson/image-builder";
import { Prng, scaled } from "@keelson/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { checkCrashState } from "../harness/crash-check.ts";
import { keepEvidenceOfFailures } from "../harness/evidence.ts";
import { whyNot } from "../harness/kinds.ts";
import { Timeline } from "../harness/timeline.ts";
import { UpdateCluster } from "../harness/update-cluster.ts";

/** Number of moments of a recorded update whose disk state is checked. */
const MOMENTS = 40;
/** Number of these disks that are booted and complete the update. Each takes minutes under emulation. */
const BOOTED = Math.min(Number(process.env["KEELSON_POWER_CUTS"] ?? 1), MOMENTS);
const UPDATE_MS = 600_000;

const missing = ["e2fsck", "debugfs", "sfdisk", "fsck.fat"].filter((name) => findProgram(name) === undefined);
const reason = whyNot("qemu") ?? (missing.length > 0 ? `the host lacks ${missing.join(", ")}` : undefined);
if (reason !== undefined) process.stdout.write(`skipped: power cuts during an update: ${reason}\n`);

describe.skipIf(reason !== undefined)("power cuts during an update", () => {
  const seed = process.env["SEED"] ?? String(Date.now());
  process.stdout.write(`power cuts: SEED=${seed}\n`);
  const random = new Prng(seed);
  const timeline = new Timeline();
  let updates: UpdateCluster;
  /** Numbers of the disk requests between the release of 2.0.0 and its mark as good. */
  let window = { from: 0, to: 0 };
  /** Moments in the order in which their disks are booted. */
  let moments: number[] = [];
  /** Returns the random numbers that decide which unflushed writes are lost at a moment. They are the same at each rewind. */
  const chanceAt = (moment: number) => {
    const own = new Prng(`${seed}/${moment}`);
    return () => own.float();
  };

  const machine = () => {
    const [first] = updates.machines;
    if (first === undefined) throw new Error("no machine");
    return first;
  };
  const isDone = () =>
    updates.waitForStatus(
      machine(),
      "2.0.0 is good",
      ({ booted }) => booted.version === "2.0.0" && !booted.onTrial,
      UPDATE_MS,
    );

  beforeAll(async () => {
    updates = await UpdateCluster.start({
      machines: 1,
      disk: "volatile-cache",
      recordDisk: true,
      random: () => random.float(),
      timeline,
    });
  }, scaled(900_000));
  afterAll(async () => await updates?.[Symbol.asyncDispose]());
  keepEvidenceOfFailures("update-power-cut", () => updates);

  it("an update completes after a power cut in the middle", { timeout: scaled(UPDATE_MS + 300_000) }, async () => {
    const from = machine().diskRequests;
    await updates.releases.publish("2.0.0");
    timeline.add("harness", "published 2.0.0");
    await updates.waitForStatus(machine(), "the update has started", ({ state }) => !isResting(state), UPDATE_MS);
    await machine().powerCut();
    await machine().restart();
    await isDone();
    window = { from, to: machine().diskRequests };
    timeline.add("harness", `2.0.0 is good; ${window.to - window.from} disk requests since it was published`);
    await machine().powerCut();
    expect(window.to).toBeGreaterThan(window.from + MOMENTS);
  });

  it(`after a power cut at any of ${MOMENTS} moments the disk would boot 1.0.0 or 2.0.0, without damage`, {
    timeout: scaled(1_200_000),
  }, async () => {
    moments = Array.from({ length: MOMENTS }, () => random.between(window.from, window.to));
    const found: { version: string; moment: number; flushed: number; needsRepair: boolean }[] = [];
    for (const moment of moments) {
      const cut = await machine().rewindDisk(moment, "some", chanceAt(moment));
      const { unflushedWrites, lostWrites, tornWrites } = cut;
      const where = `${moment} of ${window.from} to ${window.to} (${lostWrites} lost, ${tornWrites} torn)`;
      const { version, needsRepair } = await checkCrashState(machine().diskPath).catch((cause: unknown) => {
        throw new Error(`power cut at disk request ${where}: SEED=${seed}`, { cause });
      });
      found.push({ version, moment, flushed: moment - unflushedWrites, needsRepair });
    }
    const damaged = found.filter((f) => f.needsRepair).map(({ moment }) => moment);
    const newer = found.filter((f) => f.version === "2.0.0").length;
    timeline.add("harness", `of ${MOMENTS} cuts, ${newer} boot 2.0.0, and ${damaged.length} need a repair`);
    // The hardest cases first: no journal protects FAT, or the superblock of ext4.
    moments = [...damaged, ...moments.filter((moment) => !damaged.includes(moment))];
    expect(found.filter((f) => f.version !== "1.0.0" && f.version !== "2.0.0")).toEqual([]);
    // After the flush of the new boot entry, no later power cut returns to 1.0.0.
    const isUndone = (late: (typeof found)[number]) =>
      late.version === "1.0.0" && found.some((f) => f.version === "2.0.0" && f.moment < late.flushed);
    expect(found.filter(isUndone)).toEqual([]);
  });

  it(`the update completes on ${BOOTED} of these disks`, {
    timeout: scaled(BOOTED * (UPDATE_MS + 300_000)),
  }, async () => {
    for (const moment of moments.slice(0, BOOTED)) {
      await machine().rewindDisk(moment, "some", chanceAt(moment));
      await machine().restart();
      const version = await updates.version(machine());
      timeline.add("m1", `power cut at disk request ${moment - window.from}: boots ${version ?? "an unknown version"}`);
      expect(["1.0.0", "2.0.0"]).toContain(version);
      await isDone();
      await machine().powerCut();
    }
  });
});

/** Reports whether the update agent is not installing anything. */
function isResting(state: string): boolean {
  return ["starting", "idle", "checking", "good"].includes(state);
}
