import { rm } from "node:fs/promises";
import { replaceFile } from "@keelson/host/files";
import { requestText } from "@keelson/host/http";
import { readOptional } from "@keelson/host/optional";
import { isJsonObject, parseJsonObject } from "@keelson/types";
import type { Check, Verdict } from "./gate.ts";

const CALL_MS = 30_000;
const BYTES_MAX = 1 << 20;

/**
 * The problems that a new kernel or new programs can cause, and that depend on this machine alone. A rollback would not
 * cure a full disk or another machine. Mounts, etcd and the proxy's units have checks of their own.
 */
const CAUSED_BY_UPDATES = new Set([
  "ReadOnlyFilesystem",
  "RaidDegraded",
  "ProxyFailing",
  "Unresponsive",
  "ContainerNetworkBlocked",
]);

export interface ConditionsCheckOptions {
  readonly socketPath: string;
  /** The file that keeps the conditions from before an update. Release 0.4.0 does not write it. */
  readonly baselinePath: string;
  readonly isTrial: boolean;
  /** The findings of the etcd check. */
  readonly findings: { readonly isQuorumLost: boolean };
}

/** Creates the check that a new version has brought no new problem. Outside a trial, it only records the present conditions. */
export function createConditionsCheck(options: ConditionsCheckOptions): Check {
  const { isTrial } = options;
  return {
    name: "conditions",
    isRequired: isTrial,
    needs: "fleetd",
    look: (signal) => (isTrial ? compare : record)(options, signal),
  };
}

async function record({ socketPath, baselinePath }: ConditionsCheckOptions, signal: AbortSignal): Promise<Verdict> {
  // If the rest fails, an outdated baseline must not remain. The check of fleetd reports why there is no answer.
  await rm(baselinePath, { force: true });
  const found = await readConditions(socketPath, signal).catch(() => undefined);
  if (found?.isSettled !== true) return { outcome: "skipped", detail: "" };
  await replaceFile(baselinePath, found.conditions.map(({ id }) => `${id}\n`).join(""));
  return { outcome: "passed", detail: "" };
}

async function compare(
  { socketPath, baselinePath, findings }: ConditionsCheckOptions,
  signal: AbortSignal,
): Promise<Verdict> {
  const before = (await readOptional(baselinePath))?.split("\n");
  if (before === undefined) return { outcome: "skipped", detail: "the conditions before the update are unknown" };
  if (findings.isQuorumLost) return { outcome: "skipped", detail: "etcd has no quorum" };
  const { conditions, isSettled } = await readConditions(socketPath, signal);
  const added = conditions.filter(({ id, isProblem }) => isProblem && !before.includes(id));
  const parts = [...new Set(added.map(({ id }) => id))];
  if (added.length > 0) return { outcome: "failed", detail: added.map(({ message }) => message).join("; "), parts };
  return isSettled
    ? { outcome: "passed", detail: "" }
    : { outcome: "failed", detail: "fleetd has not checked the machine yet" };
}

async function readConditions(socketPath: string, signal: AbortSignal) {
  const url = { socketPath, path: "/fleet/v1/conditions?local" };
  const { body } = await requestText({ url, timeoutMs: CALL_MS, bytesMax: BYTES_MAX, signal });
  const { conditions, isSettled } = parseJsonObject(body) ?? {};
  return {
    isSettled: isSettled === true,
    conditions: (Array.isArray(conditions) ? conditions : [])
      .filter(isJsonObject)
      // Only the type is compared, because the name of a RAID array can change with a reboot.
      .map(({ type, severity, message }) => ({
        id: String(type),
        isProblem: severity === "problem",
        message: String(message),
      }))
      .filter(({ id }) => CAUSED_BY_UPDATES.has(id)),
  };
}
