import type { MirrorMember } from "@keelson/boot/core";

/** What the md superblock of a disk says. */
export interface Superblock extends Pick<MirrorMember, "isComplete" | "events" | "state" | "slot"> {
  /** When the disk last received writes, as mdadm prints it. */
  readonly updated: string;
  readonly hasBadBlocks: boolean;
}

/**
 * Parses the output of `mdadm --examine`. Returns undefined unless it describes a member of the array with this UUID.
 */
export function parseSuperblock(text: string, uuid: string): Superblock | undefined {
  const lines = text.matchAll(/^ *(\S.*?) : (.*)$/gm);
  const fields = new Map(Array.from(lines, ([, name, value]) => [name, value]));
  if (fields.get("Array UUID")?.replaceAll(":", "") !== uuid.replaceAll("-", "")) return undefined;
  const slot = fields.get("Device Role")?.split(" ").at(-1);
  const state = fields.get("Array State")?.split(" ")[0];
  if (slot === undefined || state === undefined) return undefined;
  return {
    isComplete: slot !== "spare" && !fields.has("Recovery Offset"),
    events: Number(fields.get("Events")),
    state,
    slot,
    updated: fields.get("Update Time") ?? "an unknown time",
    hasBadBlocks: fields.get("Bad Block Log")?.includes("bad blocks present") === true,
  };
}
