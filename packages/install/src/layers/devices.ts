// The devices and mounts through which the installer reaches a root that is mirrored or encrypted.
import { existsSync } from "node:fs";
import { mkdir } from "node:fs/promises";
import { basename, join } from "node:path";
import { SECTOR_BYTES } from "@keelson/boot/core";
import { listOptional } from "@keelson/host/optional";
import type { PartitionEntry } from "@keelson/ignition/table";
import { tool } from "../tool.ts";

/** The names are fixed, so that a second run finds what a killed one has left. */
export const VOLUME = "keelson-install";
const MOUNTS = "/run/keelson-install";

/** Returns a loop device for a partition that is not in the disk's table yet. */
export async function attachPartition(disk: string, { start, size }: PartitionEntry): Promise<string> {
  const range = [`--offset=${start * SECTOR_BYTES}`, `--sizelimit=${size * SECTOR_BYTES}`];
  return (await tool(["losetup", "--find", "--show", ...range, disk])).trim();
}

/** Returns the device for a new array. */
export function findFreeArray(): string {
  let number = 100;
  while (existsSync(`/sys/block/md${number}`)) number++;
  return `/dev/md${number}`;
}

/** Mounts a device until the result is disposed of. */
export async function mount(device: string, options = "rw"): Promise<AsyncDisposable & { readonly path: string }> {
  const path = join(MOUNTS, basename(device));
  await mkdir(path, { recursive: true, mode: 0o700 });
  await tool(["mount", "-o", `${options},nosuid,nodev,noexec`, device, path]);
  return {
    path,
    async [Symbol.asyncDispose]() {
      await tool(["umount", path]);
    },
  };
}

/** Closes the installer's encrypted volume, and stops the arrays on these devices. */
export async function closeLayers(members: readonly string[]): Promise<void> {
  for (const name of await listOptional(MOUNTS))
    await tool(["umount", "--quiet", join(MOUNTS, name)], { check: false });
  // udev may still be reading the devices.
  if (existsSync("/run/udev/control")) await tool(["udevadm", "settle"], { check: false });
  if (existsSync(`/dev/mapper/${VOLUME}`)) await tool(["cryptsetup", "close", VOLUME]);
  for (const member of members)
    for (const holder of await listOptional(`/sys/class/block/${basename(member)}/holders`))
      if (holder.startsWith("md")) await tool(["mdadm", "--quiet", "--stop", `/dev/${holder}`]);
}

/** Does {@link closeLayers} for the loop devices on these disks, and detaches them. */
export async function releaseDisks(disks: readonly string[]): Promise<void> {
  const loops: string[] = [];
  for (const disk of disks)
    loops.push(
      ...((await tool(["losetup", "--noheadings", "--output=NAME", "--associated", disk])).match(/\S+/g) ?? []),
    );
  await closeLayers(loops);
  for (const loop of loops) await tool(["losetup", "--detach", loop]);
}
