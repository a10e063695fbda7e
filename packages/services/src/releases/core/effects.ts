// What `fleetctl deploy --dry-run` says about a change.

import { HOLD_MS } from "@keelson/proxy/core";
import type { ServiceView } from "@keelson/service-records/core";
import { leavesVolume } from "../../core/progress.ts";
import type { Proposal } from "../../core/proposal.ts";
import { type PlannedChange } from "./plan.ts";
import { explainIrreversible } from "./undo.ts";

/** Describes what a change does to the running replicas and their traffic. */
export function describeEffect(
  { kind, record: { wanted, good } }: PlannedChange,
  isStopped = false,
): string | undefined {
  if (kind === "unchanged" || kind === "underway") return undefined;
  const { runtime, settings, noSurge, hasVolumes } = wanted;
  if (runtime.isJob) return settings.schedule === undefined && kind === "revision" ? "runs once" : "does not run now";
  if (kind === "settings" && !isStopped) return "no replica restarts";
  const count = settings.replicas === 1 ? "1 replica" : `${settings.replicas} replicas`;
  const replicas = runtime.isGlobal ? "a replica on each machine" : count;
  if (good === undefined || isStopped) return `starts ${replicas}`;
  if (settings.replicas === 0) return "no replica restarts, since it has none";
  if (noSurge === undefined && !leavesVolume(good, wanted)) return `restarts ${replicas} without a pause`;
  if (runtime.isGlobal || settings.replicas > 1) return `restarts ${replicas} in turn, while the others keep running`;
  const traffic = hasVolumes ? `; calls through the proxy wait for up to ${HOLD_MS / 1_000} s` : "";
  return `PAUSES while its only replica restarts${traffic}`;
}

/** Describes what happens to a service if another one fails in an atomic deploy. */
export function describeAtomicity(view: ServiceView, { record, kind }: PlannedChange): string[] {
  const isAffected = kind === "revision" && record.good !== undefined;
  const reason = isAffected ? explainIrreversible(view, record, record.good) : undefined;
  return reason === undefined ? [] : [`is not reverted if another service fails, because ${reason}`];
}

type UnitFile = Pick<Proposal, "options" | "container">;

/** Returns the values in a unit file by the name of their key, or of their flag for a container. */
function groupValues({ options, container }: UnitFile): Map<string, string> {
  const pairs = options.flatMap((option, line): (readonly [name: string, value: string])[] => {
    if (line !== container?.line) return option.name === "RequiresMountsFor" ? [] : [[`${option.name}=`, option.value]];
    const flags = container.words.flatMap(({ flag, raw }) => (flag === undefined ? [] : [[flag, raw] as const]));
    return [...flags, ["the command", container.command.join(" ")]];
  });
  return new Map([...Map.groupBy(pairs, ([name]) => name)].map(([name, same]) => [name, JSON.stringify(same)]));
}

/** Names the settings that differ between two unit files. Their values are left out, because they may be passwords. */
export function listDifferences(before: UnitFile, after: UnitFile): string[] {
  const [old, now] = [groupValues(before), groupValues(after)];
  return [...new Set([...old.keys(), ...now.keys()])].filter((name) => old.get(name) !== now.get(name));
}
