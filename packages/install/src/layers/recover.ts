// `osctl install --recover`: binds an encrypted system to the TPM of a new mainboard.
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { PARTITION_NAMES } from "@keelson/boot/core";
import { makeDirectories, replaceFile } from "@keelson/host/files";
import { listOptional } from "@keelson/host/optional";
import { readRegions } from "../contents.ts";
import { chooseDisk, RAID_MEMBER } from "../core/choice.ts";
import { InstallError } from "../core/errors.ts";
import { listDisks, resolveChoice } from "../disks.ts";
import { addBootEntries } from "../firmware.ts";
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

/** Lets the TPM of this machine unlock the system on its disks. It erases nothing, and can be repeated. @throws {InstallError} */
export async function recoverSystem({ choices, recoveryKey, network, log }: RecoverOptions): Promise<void> {
  await checkTpm();
  const roots = await findRoots(await Promise.all(choices.map(resolveChoice)));
  const members = roots.map(({ root }) => root.path);
  await closeLayers(members);
  try {
    let device = members[0] as string;
    if (roots[0]?.root.signature?.type === RAID_MEMBER) {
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
  await addBootEntries(
    roots.map(({ path }) => path),
    log,
  );
}

async function findRoots(choices: readonly string[]) {
  const all = await listDisks(...choices);
  const disks = choices.length > 0 ? choices.map((choice) => chooseDisk(all, choice)) : all;
  const roots = [];
  for (const disk of disks) {
    const regions = await readRegions(disk);
    const root = regions.find(({ name }) => name === PARTITION_NAMES.root);
    if (root !== undefined && regions.some(({ name }) => name === PARTITION_NAMES.bootlog))
      roots.push({ path: disk.path, root });
  }
  if (roots.length === 0) throw new InstallError("no disk has Keelson OS; osctl install lists the disks");
  if (new Set(roots.map(({ root }) => root.signature?.uuid)).size > 1)
    throw new InstallError(
      `${roots.map(({ path }) => path).join(" and ")} have different systems: name the disks of this machine`,
    );
  return roots;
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
