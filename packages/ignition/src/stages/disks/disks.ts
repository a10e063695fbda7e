import { existsSync } from "node:fs";
import { formatConfig } from "../../core/config.ts";
import { planOf } from "../../core/plan.ts";
import type { Config } from "../../core/schema.ts";
import { openContents } from "../files/files.ts";
import { Root } from "../files/root.ts";
import { Journal } from "../journal.ts";
import { createArray } from "./array.ts";
import { openDevice } from "./device.ts";
import { encryptDevice } from "./encrypt.ts";
import { formatDevice } from "./format.ts";
import { partitionDisk } from "./partition.ts";
import { type DiskContext, requirePrograms } from "./program.ts";
import { DiskSteps } from "./steps.ts";

export interface DiskOptions extends DiskContext {
  /** The root directory of the machine, which gets the keys of encrypted volumes. Default: / */
  readonly root?: string;
  /** File that makes an interrupted run continue where it was, the one of `applyFiles`. Default: none. */
  readonly journal?: string | undefined;
}

/**
 * Creates the partitions, arrays, encrypted volumes and file systems of a configuration. What is there and matches stays; what differs is replaced
 * only if the configuration says so. The disk with the running system is refused, except for its data partitions.
 *
 * @throws DiskConflict
 */
export async function applyDisks(config: Config, options: DiskOptions): Promise<void> {
  const journal = new Journal(options.journal, formatConfig(config));
  const open = (name: string) => openDevice(name, options);
  requirePrograms(config);
  // Before anything changes. Partitions and volumes that do not exist yet are checked when their turn comes.
  for (const name of namesIn(config)) if (existsSync(name)) await open(name);
  using contents = await openContents(config, options);
  const steps = new DiskSteps(journal, config);
  const volumes = { root: new Root(options.root ?? "/"), contents, steps };
  for (const step of planOf(config)) {
    if (step.does === "disk") {
      const device = await open(step.disk.device);
      await partitionDisk(step.disk, device, journal, options);
    } else if (step.does === "raid") {
      const devices = await Promise.all(step.raid.devices.map(open));
      await createArray(step.raid, devices, steps, options);
    } else if (step.does === "luks") {
      await encryptDevice(step.luks, await open(step.luks.device ?? ""), volumes, options);
    } else if (step.does === "filesystem") {
      await formatDevice(step.filesystem, await open(step.filesystem.device), steps, options);
    }
  }
}

function namesIn({ storage }: Config): readonly string[] {
  const { disks, raid, luks, filesystems } = storage;
  return [
    ...[...disks, ...luks, ...filesystems].map(({ device = "" }) => device),
    ...raid.flatMap(({ devices }) => devices),
  ];
}
