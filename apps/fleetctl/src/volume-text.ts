import { formatAge, formatSize } from "@keelson/cli";
import type { OperationEntity, VolumeEntity } from "@keelson/services/client";

export const formatTimeAgo = (atMs: number): string => `${formatAge(Date.now() - atMs)} ago`;

/** Describes the last success of a backup, an off-site copy or a restore test, and whether an attempt has failed since. */
export function describeOutcome(outcome: VolumeEntity["test"] | undefined, ifNever = "never"): string {
  const { succeededMs, error, filesOnly } = outcome ?? {};
  if (succeededMs === undefined) return error === undefined ? ifNever : "failed";
  const age = formatTimeAgo(succeededMs);
  if (error !== undefined) return `${age} (failing)`;
  return filesOnly === undefined ? age : `${age} (files only)`;
}

export function describeActivity({ activity, doneBytes, totalBytes }: OperationEntity): string {
  if (doneBytes === undefined) return activity;
  return `${activity}, ${formatSize(doneBytes)}${totalBytes ? ` of ${formatSize(totalBytes)}` : ""}`;
}

/** Returns the labels and texts that `fleetctl status` shows for a volume. */
export function listVolumeFacts({ name, machine, sizeBytes, backup, test, problems }: VolumeEntity): string[][] {
  const size = sizeBytes === undefined ? "" : `${formatSize(sizeBytes)}, `;
  return [
    [
      "Data",
      `${name}@${machine}: ${size}last backup ${describeOutcome(backup)}, last restore test ${describeOutcome(test)}`,
    ],
    ...problems.map(({ severity, message }) => [severity === "error" ? "Error" : "Warning", message]),
  ];
}

/** Returns one line for each distinct problem. */
export function formatProblems(problems: VolumeEntity["problems"]): string[] {
  return [
    ...new Set(problems.map(({ severity, message }) => `${severity === "error" ? "ERROR" : "WARNING"}: ${message}`)),
  ];
}

/** Formats pairs of a label and a text as aligned lines, and omits the pairs without a text. */
export function formatFacts(facts: readonly (readonly (string | undefined)[])[]): string {
  return facts.map(([label = "", value]) => (value ? `${label.padStart(10)}: ${value}\n` : "")).join("");
}
