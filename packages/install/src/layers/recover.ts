// `osctl install --recover`: binds an encrypted system to the TPM of a new mainboard.
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { PARTITION_NAMES } from "@keelson/boot/core";
import { makeDirectories, replaceFile } from "@keelson/host/files";
import { listOptional } from "@keelson/host/optional";
import { readRegions } from "../contents.ts";
import { chooseDisk, type Disk } from "../core/choice.ts";
import { InstallError } from "../core/errors.ts";
import { RAID_MEMBER } from "../core/evidence.ts";
import { listDisks, resolveChoice } from "../disks.ts";
import { addBootEntries } from "../firmware.ts";
import { chooseRecoveredDisks } from "../mirror/core/choices.ts";
import { examineDisks } from "../mirror/members.ts";
import { tool } from "../tool.ts";
import { closeLayers, findFreeArray, mount } from "./devices.ts";
import { bindToTpm, checkTpm } from "./encryption.ts";
import { listDeployments } from "./personalize.ts";

export interface RecoverOptions {
  /** The disks of the system. Default: all that have Keelson OS. */
  readonly choices: readonly string[];
  readonly recoveryKey: string;
  /** A directory with files for systemd-networkd, since a new mainboard has new MAC addresses. */
  readonly network: string | undefined;
  readonly log: (message: string) => void;
}

interface InstalledSystem {
  /** The UUID of the array, if the system is mirrored. */
  readonly mirror: string | undefined;
  readonly disks: readonly Disk[];
  /** The devices of their root partitions. */
  readonly roots: readonly string[];
}

/** Lets the TPM of this machine unlock the system on its disks. It erases nothing, and can be repeated. @throws {InstallError} */
export async function recoverSystem({ choices, recoveryKey, network, log }: RecoverOptions): Promise<void> {
  await checkTpm();
  const system = await findSystem(await Promise.all(choices.map(resolveChoice)));
  await closeLayers(system.roots);
  const { members, disks } = await chooseDisks(system);
  try {
    let device = members[0] as string;
    if (system.mirror !== undefined) {
      log(`the machine boots with the data on ${members.join(" and ")}`);
      device = findFreeArray();
      await tool(["mdadm", "--assemble", "--quiet", "--run", device, ...members]);
    }
    await tool(["cryptsetup", "isLuks", device]).catch(() => {
      throw new InstallError("the system on these disks is not encrypted, so there is nothing to recover");
    });
    const volume = await bindToTpm(device, recoveryKey);
    log("the TPM of this machine now unlocks the system disk");
    if (network !== undefined) await copyNetwork(network, volume);
  } finally {
    await closeLayers(members);
  }
  await addBootEntries(disks, log);
}

/**
 * Finds the system on the named disks. A boot looks at all disks, so the result includes those of its mirror that are
 * not named.
 */
async function findSystem(choices: readonly string[]): Promise<InstalledSystem> {
  const all = await listDisks(...choices);
  const named = choices.length > 0 ? choices.map((choice) => chooseDisk(all, choice)) : all;
  const found = [];
  for (const disk of all) {
    const regions = await readRegions(disk);
    const root = regions.find(({ name }) => name === PARTITION_NAMES.root);
    if (root !== undefined && regions.some(({ name }) => name === PARTITION_NAMES.bootlog)) found.push({ disk, root });
  }
  // A disk whose superblock cannot be read has no signature.
  const chosen = found.filter(({ disk, root }) => named.includes(disk) && root.signature !== undefined);
  const signature = chosen[0]?.root.signature;
  if (signature === undefined) throw new InstallError("no disk has Keelson OS; osctl install lists the disks");
  if (chosen.some(({ root }) => root.signature?.uuid !== signature.uuid))
    throw new InstallError(
      `${chosen.map(({ disk }) => disk.path).join(" and ")} have different systems: name the disks of this machine`,
    );
  const mirror = signature.type === RAID_MEMBER ? signature.uuid : undefined;
  const own = mirror === undefined ? chosen : found.filter(({ root }) => root.signature?.uuid === mirror);
  return { mirror, disks: own.map(({ disk }) => disk), roots: own.map(({ root }) => root.path) };
}

/** Returns the root partitions that get the new key, and the disks that the firmware should start. */
async function chooseDisks({ mirror, disks, roots }: InstalledSystem) {
  if (mirror === undefined) return { members: roots, disks: disks.map(({ path }) => path) };
  const { current, bootable } = chooseRecoveredDisks(await examineDisks(disks, mirror));
  return { members: current.map(({ root }) => root), disks: bootable.map(({ disk }) => disk.path) };
}

async function copyNetwork(directory: string, volume: string): Promise<void> {
  await using root = await mount(volume);
  for (const deployment of await listDeployments(root.path)) {
    // A staged deployment has no /etc yet, and later gets that of the booted one.
    if (!(await listOptional(deployment)).includes("etc")) continue;
    const target = join(deployment, "etc/systemd/network");
    await makeDirectories(target);
    for (const name of await listOptional(directory))
      await replaceFile(join(target, name), await readFile(join(directory, name)), { mode: 0o644 });
  }
}
