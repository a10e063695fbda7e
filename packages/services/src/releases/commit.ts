// Carries out the plan of a command, and describes it for the client.
import type { Draft, Parts } from "@keelson/service-records";
import { readRevision } from "@keelson/service-records";
import type { ChangeEntity, ChangesEntity } from "../api/entities.ts";
import { keyWarnings } from "../core/key-warnings.ts";
import { describeDataRisks } from "../data/core/notes.ts";
import { readCurrentFiles } from "../data/current-files.ts";
import type { Admitted } from "../gate/gate.ts";
import { findMachineZone } from "../jobs/machine-zones.ts";
import { listNetworkWarnings } from "../traffic/core/network.ts";
import { type ClusterKind, listAdvice, selectNewAdvice } from "./core/advice.ts";
import { describeAtomicity, describeEffect, listDifferences } from "./core/effects.ts";
import type { Circumstances, Plan, PlannedChange } from "./core/plan.ts";

/** The contents of a plan are stored before its transaction, and only if the gate has accepted it. */
type WithContents<T> = T & { readonly drafts?: readonly Draft[] };

/** Reads what a command needs to know in order to change some services. */
export async function readCircumstances(
  { view, registry, clock }: Pick<Parts, "view" | "registry" | "clock">,
  names: readonly string[],
): Promise<Circumstances> {
  const current = await readCurrentFiles(registry.store, view, names);
  return { current, nowMs: clock.wallMs(), findZone: findMachineZone };
}

export const describeCluster = ({ isEmbedded, membership }: Parts): ClusterKind => ({
  isEmbedded,
  hasMtls: membership() !== undefined,
});

/** Commits one transaction. `plan` runs again when the cluster has changed meanwhile. */
export function commit<T extends Admitted>(
  parts: Parts,
  plan: () => WithContents<T> | Promise<WithContents<T>>,
): Promise<T> {
  const { view, writer, keyring } = parts;
  return writer.attempt(async () => {
    // This covers what `plan` reads before it decides. Even without a write, it proves that the view is current.
    const serial = view.unchanged("cluster", "serial");
    const planned = await plan();
    // Without the key there is no controller.
    if (planned.writes.length > 0) await keyring.require();
    for (const draft of planned.writes.length > 0 ? (planned.drafts ?? []) : []) await draft.save();
    return { conditions: [serial, ...planned.conditions], writes: planned.writes, then: planned };
  });
}

/** Returns the answer to a command. `showsEffects` adds what a dry run says, which includes all advice. */
export async function describeResult(
  parts: Parts,
  { changes, displaced, deployments, access, warnings }: Plan,
  { isAtomic = false, showsEffects = false } = {},
): Promise<ChangesEntity> {
  const { view, isEmbedded } = parts;
  const entities: ChangeEntity[] = [];
  const risks: string[] = [];
  for (const change of changes) {
    if (showsEffects || change.kind !== "unchanged") risks.push(...describeDataRisks(change.proposal));
    const plan = showsEffects ? await describePlan(parts, change) : undefined;
    entities.push({ ...changeEntity(parts, change, { isAtomic, showsEffects }), plan });
  }
  const ofCluster = isEmbedded ? [] : [...keyWarnings(view), ...listNetworkWarnings(view)];
  return {
    changes: entities,
    displaced: [...displaced],
    deployments: [...deployments],
    access: [...access],
    warnings: [...ofCluster, ...warnings, ...risks],
  };
}

/** Returns the result of a command that has taken several transactions. */
export function joinResults(results: readonly ChangesEntity[]): ChangesEntity {
  const distinct = <T>(items: readonly T[]) => [...new Map(items.map((item) => [JSON.stringify(item), item])).values()];
  return {
    changes: results.flatMap(({ changes }) => changes),
    displaced: results.flatMap(({ displaced = [] }) => displaced),
    deployments: distinct(results.flatMap(({ deployments = [] }) => deployments)),
    access: results.flatMap(({ access = [] }) => access),
    warnings: distinct(results.flatMap(({ warnings }) => warnings)),
  };
}

/** Returns the id that ties the transactions and the deployments of a command together. */
export const drawCommandId = ({ random }: Parts): string => random.u64().toString(36);

async function describePlan({ view, registry }: Parts, change: PlannedChange): Promise<string[]> {
  const { name } = change.proposal;
  const old = change.kind === "revision" ? view.get("service", name)?.wanted.revision : undefined;
  const before = old === undefined ? undefined : await readRevision(registry.store, view, name, old);
  const differences = before === undefined ? [] : listDifferences(before, change.proposal);
  return [
    differences.length === 0 ? [] : `changes ${differences.join(", ")}`,
    describeEffect(change, view.get("service", name)?.isStopped) ?? [],
  ].flat();
}

function changeEntity(
  parts: Parts,
  change: PlannedChange,
  { isAtomic, showsEffects }: { readonly isAtomic: boolean; readonly showsEffects: boolean },
): ChangeEntity {
  const { view } = parts;
  const { kind, cause, isSame, record } = change;
  const { name, generation, wanted, takeover, givenAdvice } = record;
  const advice = listAdvice(view, change, describeCluster(parts));
  // Other commands than a deploy leave out what has been given, and record nothing.
  const newAdvice = change.newAdvice ?? selectNewAdvice(advice, givenAdvice);
  const notes = showsEffects ? advice.map(({ text }) => text) : [...newAdvice];
  if (isAtomic) notes.push(...describeAtomicity(view, change));
  if (kind !== "unchanged" && takeover.length > 0)
    notes.push(`takes over ${takeover.map(({ unit }) => unit).join(", ")}`);
  return { name, kind, generation, revision: wanted.revision, cause, isSame, notes };
}
