import { readKernelFile, readMountTable } from "@keelson/host/proc";
import type { Check } from "./gate.ts";

/** Written by keelson-guard-mounts.service: one line for each required mount, with `local` or `remote` and the path. */
const REQUIRED_MOUNTS = "/run/keelson/required-mounts";

/** systemd does not report these: a mount whose device never appears is inactive, not failed. */
function findMissingMounts(file: string): { readonly path: string; readonly isRemote: boolean }[] {
  const required = [...readKernelFile(file).matchAll(/^(local|remote) (.+)$/gm)];
  if (required.length === 0) return [];
  // The caller's own mounts are those of its sandbox.
  const mounted = new Set(readMountTable(1).map(({ mount }) => mount));
  return required.flatMap(([, kind, path = ""]) => (mounted.has(path) ? [] : { path, isRemote: kind === "remote" }));
}

/** Describes the required mounts that are missing, or returns undefined if all are mounted. */
export function describeMissingMounts(file = REQUIRED_MOUNTS): string | undefined {
  const paths = [...new Set(findMissingMounts(file).map(({ path }) => path))];
  if (paths.length === 0) return undefined;
  return `nothing is mounted at ${paths.join(", ")}, so services cannot write there; check the disk, and reboot`;
}

/** Checks that all required disks are mounted. Network file systems are ignored, because an outage of their server would roll back every machine. */
export function mountsCheck(file = REQUIRED_MOUNTS): Check {
  return {
    name: "mounts",
    isRequired: true,
    look: async () => {
      const parts = findMissingMounts(file).flatMap(({ path, isRemote }) => (isRemote ? [] : path));
      if (parts.length === 0) return { outcome: "passed", detail: "" };
      return { outcome: "failed", detail: `not mounted: ${parts.join(", ")}`, parts };
    },
  };
}
