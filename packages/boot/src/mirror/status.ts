// The state of this machine's mirror, from the kernel and from the files of `paths.ts`. It needs no access to a device.
import { existsSync, readdirSync } from "node:fs";
import { readKernelFile } from "@keelson/host/proc";
import { isJsonObject, parseJsonObject } from "@keelson/types";
import { type MirrorDisk, type MirrorHalf, type MirrorStatus, SLOTS } from "../core/mirror-status.ts";
import { MIRROR_PATHS, slotPaths } from "./paths.ts";

export type { MirrorDisk, MirrorHalf, MirrorStatus } from "../core/mirror-status.ts";
export { MIRROR_PATHS, slotPaths } from "./paths.ts";

/** Returns the state of the mirror, or undefined on a machine without one. @param root for tests */
export function readMirror(root = ""): MirrorStatus | undefined {
  if (!existsSync(root + MIRROR_PATHS.runtime)) return undefined;
  const read = (path: string) => readKernelFile(root + path).trim();
  const { sysfs } = MIRROR_PATHS;
  const members = readdirSync(root + sysfs)
    .filter((name) => name.startsWith("dev-"))
    .map((name) => ({ name, slot: read(`${sysfs}/${name}/slot`), flags: read(`${sysfs}/${name}/state`).split(",") }))
    .filter(({ flags }) => !flags.includes("faulty"));
  const disks = parseRecord(read(`/var/${MIRROR_PATHS.recordInVar}`));
  const halves = SLOTS.map((slot): MirrorHalf => {
    // A new member is a spare without a slot until the copy begins.
    const member = members.find((one) => one.slot === String(slot)) ?? members.find((one) => one.slot === "none");
    return {
      ...(disks[slot] ?? { id: "", serial: "", model: "" }),
      slot,
      state: member === undefined ? "missing" : member.flags.includes("in_sync") ? "current" : "copying",
      device: member && `/dev/${member.name.slice("dev-".length)}`,
      espProblem: read(slotPaths(slot).problem) || undefined,
    };
  });
  const [done = 0, total = 0] = read(`${sysfs}/sync_completed`).split("/").map(Number);
  const unconfirmed = read(MIRROR_PATHS.unconfirmed);
  return {
    uuid: read(`${sysfs}/uuid`),
    epoch: Number(read(MIRROR_PATHS.epoch)),
    halves,
    copied: total > 0 ? done / total : 0,
    leftOut: (read(MIRROR_PATHS.leftOut).match(/\S+/g) ?? []).map((name) => `/dev/${name}`),
    unconfirmed: unconfirmed === "" ? undefined : unconfirmed === "first" ? "first" : "again",
  };
}

/** Formats the file that records the disks, in the order of their slots. */
export const formatRecord = (disks: readonly MirrorDisk[]): string =>
  `${JSON.stringify({ disks: disks.map(({ id, serial, model }) => ({ id, serial, model })) })}\n`;

function parseRecord(text: string): MirrorDisk[] {
  const disks = parseJsonObject(text)?.["disks"];
  return (Array.isArray(disks) ? disks : [])
    .filter(isJsonObject)
    .map(({ id, serial, model }) => ({ id: String(id), serial: String(serial), model: String(model) }));
}
