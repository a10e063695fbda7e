// `osctl disks replace`: makes a disk the second half of a running mirror.
import { randomUUID } from "node:crypto";
import { open, rm, writeFile } from "node:fs/promises";
import { basename } from "node:path";
import { lockMirror, PARTITION_NAMES } from "@keelson/boot";
import { formatRecord, MIRROR_PATHS, type MirrorHalf, type MirrorStatus, slotPaths } from "@keelson/boot/mirror";
import { replaceFile } from "@keelson/host/files";
import { readOptional } from "@keelson/host/optional";
import { readRegions } from "../contents.ts";
import { chooseDisk, describeDisk } from "../core/choice.ts";
import { InstallError } from "../core/errors.ts";
import { planReplacement, rootOf } from "../core/layout.ts";
import { listDisks, resolveChoice } from "../disks.ts";
import { addBootEntries } from "../firmware.ts";
import { describeChanges, type PlannedDisk } from "../install.ts";
import { readPartitions } from "../table.ts";
import { tool } from "../tool.ts";
import { chunksOf, hideSystem, openTarget, type Progress, revealSystem, writeVerified, zerosAtEnds } from "../write.ts";
import { mountEsps } from "./keep.ts";
import { findDiskOf, requireMirror, setOwnEpoch } from "./running.ts";

export interface ReplacePlan extends PlannedDisk {
  readonly mirror: MirrorStatus;
  /** The half that the disk becomes, or already is. */
  readonly half: MirrorHalf;
  /** The device of the other disk. */
  readonly source: string;
  /** For a disk that is in the array already, at most the boot partition is written again. */
  readonly work: "everything" | "boot partition" | "nothing";
  readonly description: readonly string[];
}

/** Chooses the disk, and says what happens to it. It changes nothing. @throws {InstallError} */
export async function planReplace(given: string): Promise<ReplacePlan> {
  await mountEsps();
  const [mirror, choice] = [requireMirror(), await resolveChoice(given)];
  if (mirror.epoch === 0)
    throw new InstallError(
      "the running disk has outdated data, and must not be copied. Attach the other disk and reboot, or accept the loss with osctl disks keep",
    );
  const members = await Promise.all(mirror.halves.map(findDiskOf));
  // A disk that has failed since the boot still has its ESP mounted.
  const attached = await Promise.all(
    mirror.halves.map(async ({ slot }) => (await readOptional(slotPaths(slot).disk))?.trim()),
  );
  const usable = (await listDisks(choice)).map((each) =>
    [...members, ...attached].includes(each.path) ? { ...each, obstacle: undefined } : each,
  );
  const disk = chooseDisk(usable, choice);
  const half =
    mirror.halves.find(({ slot }) => members[slot] === disk.path) ??
    mirror.halves.find(({ state }) => state === "missing");
  if (half === undefined)
    throw new InstallError(
      "both disks of the mirror are in use. Have the old disk taken out first, and then run this command again",
    );
  const other = mirror.halves.find((each) => each !== half);
  const source = other && members[other.slot];
  if (source === undefined || (half.state !== "copying" && other?.state !== "current"))
    throw new InstallError(`${describeDisk(disk)} has the only complete copy of the system: name the new disk`);
  const work = half.state === "missing" ? "everything" : half.espProblem === undefined ? "nothing" : "boot partition";
  if (work !== "nothing" && other?.espProblem !== undefined)
    throw new InstallError(
      `the boot partition of ${source} cannot be copied, because ${other.espProblem}. Reboot, which repairs it`,
    );

  const layout = planReplacement(await readPartitions(source), await readPartitions(disk.path), disk.bytes);
  const planned = { disk, layout, regions: await readRegions(disk) };
  const description = {
    everything: [
      ...describeChanges("Mirror the system on", planned),
      mirror.leftOut.includes(disk.path)
        ? "This disk has run alone, so it may have data that the running disk lacks. All data on it will be lost."
        : "All data on this disk will be lost.",
    ],
    "boot partition": [`Write the boot partition of ${describeDisk(disk)} again. Its data stays.`],
    nothing: [`${describeDisk(disk)} is part of the mirror already.`],
  }[work];
  return { ...planned, mirror, half, source, work, description };
}

/**
 * Carries out a plan. The disk is bootable before it joins the array, so the kernel can finish the copy on its own,
 * also across reboots. After an interruption before that, the same command starts again.
 */
export async function replaceDisk(plan: ReplacePlan, progress: Progress): Promise<void> {
  const { disk, half, source, work } = plan;
  if (work === "nothing") return;
  const paths = slotPaths(half.slot);
  {
    using _lock = await lockMirror();
    if (JSON.stringify(requireMirror().halves) !== JSON.stringify(plan.mirror.halves))
      throw new InstallError("the mirror has changed in the meantime: run the command again");
    await tool(["systemctl", "stop", paths.unit]);
    await (work === "everything" ? addDisk(plan, progress) : rewriteEsp(plan, progress));
    await writeFile(paths.disk, `${disk.path}\n`);
    await tool(["systemctl", "start", paths.unit]);
  }
  await addBootEntries(half.slot === 0 ? [disk.path, source] : [source, disk.path], progress.log);
  // Its sandbox admits only the bootlogs that existed at its start.
  await tool(["systemctl", "try-restart", "--no-block", "updated"]);
}

async function addDisk({ disk, layout, mirror, half, source }: ReplacePlan, progress: Progress): Promise<void> {
  const paths = slotPaths(half.slot);
  for (const path of [paths.disk, paths.problem]) await rm(path, { force: true });
  for (const which of ["failed", "detached"]) await tool(["mdadm", "--quiet", MIRROR_PATHS.array, "--remove", which]);
  // From now on the old disk loses, whatever it has done alone.
  await setOwnEpoch(mirror, mirror.epoch + 1);

  progress.log("writing the boot partitions");
  const target = { target: disk.path, diskBytes: disk.bytes, layout };
  const root = rootOf(layout);
  {
    await using model = await openSource(source);
    await using file = await openTarget(target);
    const front = await chunksOf(
      model,
      layout.own.filter((entry) => entry !== root),
      { image: source },
    );
    await hideSystem(file, target);
    // Without its old superblock, the disk is copied completely.
    await writeVerified(file, disk.path, zerosAtEnds(root), { ...progress, log: () => {} });
    await writeVerified(file, disk.path, front, progress);
    await revealSystem(file, target, model);
  }
  await writeFile(
    MIRROR_PATHS.leftOut,
    mirror.leftOut
      .filter((path) => path !== disk.path)
      .map((path) => basename(path))
      .join(" "),
  );
  const disks = mirror.halves.map((each) => (each === half ? { ...disk, id: randomUUID() } : each));
  await replaceFile(`/var/${MIRROR_PATHS.recordInVar}`, formatRecord(disks));
  await tool(["udevadm", "settle"], { check: false });
  await tool(["partx", "--delete", disk.path], { check: false });
  await tool(["partx", "--update", disk.path]);
  await tool(["mdadm", "--quiet", MIRROR_PATHS.array, "--add", await findPartition(disk.path, PARTITION_NAMES.root)]);
  await rm(MIRROR_PATHS.unconfirmed, { force: true });
}

async function rewriteEsp({ disk, source }: ReplacePlan, progress: Progress): Promise<void> {
  const device = await findPartition(disk.path, PARTITION_NAMES.esp);
  await using model = await openSource(source);
  await using file = await open(device, "r+");
  const chunks = await chunksOf(model, [{ name: PARTITION_NAMES.esp, start: 0, size: 0 }], { image: source });
  await writeVerified(file, device, chunks, progress);
}

async function openSource(source: string) {
  // The cache of a whole disk does not see the writes to its partitions.
  await tool(["blockdev", "--flushbufs", source]);
  return await open(source);
}

/** Returns the device of a partition, once udev has finished with it. */
async function findPartition(disk: string, name: string): Promise<string> {
  const entry = (await readPartitions(disk)).find((each) => each.name === name);
  const device = `/dev/disk/by-partuuid/${entry?.guid?.toLowerCase()}`;
  await tool(["udevadm", "wait", "--timeout=300", device]);
  return device;
}
