import { rm } from "node:fs/promises";
import { join } from "node:path";
import type { Systemd } from "./systemd.ts";

/**
 * Removes what systemd would keep of an unloaded unit until the next boot: the file with its `LogExtraFields=`, and the slice of its
 * template, unless one of the `loaded` units is another instance.
 */
export async function removeLeftovers(
  systemd: Systemd,
  root: string,
  unit: string,
  loaded: readonly string[],
): Promise<void> {
  await rm(join(root, `run/systemd/units/log-extra-fields:${unit}`), { force: true });
  const prefix = /^([^@]+)@/.exec(unit)?.[1];
  if (prefix === undefined || loaded.some((other) => other.startsWith(`${prefix}@`))) return;
  const escaped = prefix.replaceAll(/^\.|[-\\]/g, (character) => `\\x${character.charCodeAt(0).toString(16)}`);
  await systemd.stopEmptySlice(`system-${escaped}.slice`);
}
