// Carries out the plan of a command, and describes it for the client.
import type { Draft, Parts } from "@keelson/service-records";
import { readRevision } from "@keelson/service-records";
import type { ChangeEntity, ChangesEntity } from "../api/entities.ts";
import { describeProtection } from "../backups/core/deploys.ts";
import { keyWarnings } from "../core/key-warnings.ts";
import { describeData } from "../data/core/notes.ts";
import { readCurrentFiles } from "../data/current-files.ts";
import type { Admitted } from "../gate/gate.ts";
import { findMachineZone } from "../jobs/machine-zones.ts";
import { listNetworkWarnings } from "../traffic/core/network.ts";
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

/** Returns the answer to a command. `showsEffects` adds what a dry run says. */
export async function describeResult(
  parts: Parts,
  { changes, displaced, deployments, access, warnings }: Plan,
  { isAtomic = false, showsEffects = false } = {},
): Promise<ChangesEntity> {
  const { view, isEmbedded } = parts;
  const entities: ChangeEntity[] = [];
  for (const change of changes) {
    const plan = showsEffects ? await describePlan(parts, change) : undefined;
    entities.push({ ...changeEntity(parts, change, isAtomic), plan });
  }
  const ofCluster = isEmbedded ? [] : [...keyWarnings(view), ...listNetworkWarnings(view)];
  return {
    changes: entities,
    displaced: [...displaced],
    deployments: [...deployments],
    access: [...access],
    warnings: [...ofCluster, ...warnings],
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

function changeEntity({ view, isEmbedded, membership }: Parts, change: PlannedChange, isAtomic: boolean): ChangeEntity {
  const { kind, cause, record, proposal } = change;
  const { name, generation, wanted, good, takeover } = record;
  const { runtime, settings, noSurge } = wanted;
  const unsupported = {
    "Listen=": settings.listeners.length > 0,
    "Certificate=": settings.certificate !== undefined,
    "Alias=": settings.aliases.length > 0,
    "AllowFrom=": settings.allowFrom.length > 0,
    "a Port= other than the first with /http":
      runtime.ports.length > (runtime.ports.some(({ isHttp }) => isHttp) ? 1 : 0),
  };
  const notes = [
    ...describeData(view, proposal),
    ...(isEmbedded || proposal.places === undefined
      ? []
      : describeProtection(view, proposal, membership() !== undefined)),
    ...(isAtomic ? describeAtomicity(view, change) : []),
    ...(takeover.length > 0 ? [`takes over ${takeover.map(({ unit }) => unit).join(", ")}`] : []),
    ...(kind === "revision" && good !== undefined && noSurge !== undefined
      ? [`no surge replica, since ${noSurge}`]
      : []),
    ...Object.entries(isEmbedded ? unsupported : {}).flatMap(([key, isUsed]) =>
      isUsed ? `${key} has no effect without systemd` : [],
    ),
  ];
  return { name, kind, generation, revision: wanted.revision, cause, notes: kind === "unchanged" ? [] : notes };
}
