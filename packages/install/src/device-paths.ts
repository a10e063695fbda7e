// The names of devices in a configuration, and the nodes that they lead to.
import { realpath } from "node:fs/promises";
import { join } from "node:path";
import { ifMissing, listOptional } from "@keelson/host/optional";
import { type Medium, partitionPath, presentPathOf } from "./core/kernel-names.ts";

/** A disk without a serial number has only the link of its port. */
const LINK_DIRECTORIES = ["/dev/disk/by-id", "/dev/disk/by-path"];

/**
 * Returns the present node of the device that has a name at the first boot, also for a partition that does not exist
 * yet.
 */
export async function resolveDevice(name: string, medium: Medium | undefined): Promise<string> {
  const [, disk = name, number] = /^(.+)-part(\d+)$/.exec(name) ?? [];
  const present = presentPathOf(disk, medium);
  const path = await realpath(present).catch(ifMissing(present));
  return number === undefined ? path : partitionPath(path, Number(number));
}

/** Returns a link for each device that has one, by the path of that device. */
export async function readLinks(): Promise<Map<string, string>> {
  const links = new Map<string, string>();
  for (const directory of LINK_DIRECTORIES)
    for (const name of (await listOptional(directory)).toSorted()) {
      const link = join(directory, name);
      const path = await realpath(link).catch(ifMissing(link));
      if (!links.has(path)) links.set(path, link);
    }
  return links;
}
