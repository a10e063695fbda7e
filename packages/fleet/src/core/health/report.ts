// The value of `states/conditions/<machine>`, in which a machine reports its own conditions.
import { isJsonObject, type MachineId, parseJsonObject } from "@keelson/types";
import { type Finding, isProblem, type MachineCondition, type MachineFinding, WHOLE_CLUSTER } from "../conditions.ts";

const CONDITIONS_MAX = 50;
const TEXT_MAX = 1_000;

export function formatReport(conditions: readonly MachineCondition[]): string {
  const kept = conditions.toSorted((a, b) => Number(isProblem(b)) - Number(isProblem(a))).slice(0, CONDITIONS_MAX);
  return JSON.stringify({
    conditions: kept.map(({ type, detail, severity, message }) => ({
      type,
      detail,
      severity,
      message: clean(message),
    })),
  });
}

/** Parses a report. A worker can write anything here, so sizes are limited and invalid entries are ignored. */
export function parseReport(text: string): MachineCondition[] {
  const entries = parseJsonObject(text)?.["conditions"];
  return (Array.isArray(entries) ? entries : []).slice(0, CONDITIONS_MAX).flatMap((entry: unknown) => {
    const { type, detail, severity, message } = isJsonObject(entry) ? entry : {};
    if (typeof type !== "string" || !/^\w{1,64}$/.test(type) || typeof message !== "string") return [];
    return {
      type,
      detail: typeof detail === "string" ? clean(detail) : undefined,
      severity: severity === "problem" ? "problem" : "notice",
      message: clean(message),
    };
  });
}

const clean = (text: string) => text.slice(0, TEXT_MAX).replaceAll(/\p{Cc}/gu, " ");

/** Adds the subject to what a machine has found. Several machines notice the same trouble of etcd, a firewall or a service, and it is listed only once. */
export function addSubject(found: MachineFinding, machineId: MachineId, name: string): Finding {
  if (found.type === "ServiceErrors" || found.type === "ServiceOverloaded")
    return { ...found, kind: "service", name: found.detail ?? "" };
  if (found.type === "EtcdFull" || found.type === "EtcdAlmostFull") return { ...found, ...WHOLE_CLUSTER };
  if (found.type === "PeerUnreachable")
    return { ...found, ...WHOLE_CLUSTER, message: `on ${name}, ${found.message.replace(`on ${name}, `, "")}` };
  return { ...found, kind: "machine", name, machineId };
}

/** Reports whether a condition makes the scheduler avoid its machine. */
export const isPressure = ({ type }: MachineCondition): boolean =>
  ["DiskPressure", "MemoryPressure", "ReadOnlyFilesystem"].includes(type);
