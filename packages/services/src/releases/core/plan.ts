// Takes the state that a command has proposed through the gate, and describes the result.

import type { Condition, Write } from "@keelson/coordination";
import { TXN_OPS_MAX } from "@keelson/coordination";
import { ServiceError } from "@keelson/service-records/schemas";
import { requireNoHolds } from "../../backups/core/deploys.ts";
import { isOpen } from "../../core/catalog.ts";
import type { Change, Proposed } from "../../core/proposal.ts";
import type { DataOptions } from "../../data/core/guard.ts";
import { describeAmendments, describeHeldHosts } from "../../gate/amendments.ts";
import { admit } from "../../gate/gate.ts";
import type { NextState } from "../../gate/next-state.ts";
import type { FindZone } from "../../jobs/core/time-zone.ts";
import { type AccessRow, listAccess, warnAboutAccess } from "../../traffic/core/access/access-changes.ts";
import { listHostRules } from "../../traffic/core/host-rules.ts";
import { listWantedRules } from "../../traffic/core/host-settings.ts";
import { checkAccess, checkOrder, checkService } from "./checks.ts";
import { checkNetworks, warnAboutNetworks } from "./networks.ts";
import { checkPendingReplay } from "./pending-replay.ts";
import { addPrerequisites, isEffective, type RolloutOptions } from "./prerequisites.ts";
import type { ReleaseDrafts } from "./record.ts";

/** Below etcd's default limit of a request. */
const TRANSACTION_BYTES_MAX = 1_400_000;

/** What every command needs to know besides the view. */
export interface Circumstances extends Pick<DataOptions, "current"> {
  readonly nowMs: number;
  readonly findZone?: FindZone;
}

export type PlannedChange = Change & Proposed;

/** One transaction of a command. The controllers do the rest. */
export interface Plan {
  readonly changes: readonly PlannedChange[];
  /** The orphans that the transaction destroys, because other services need their volumes, names or ports. */
  readonly displaced: readonly string[];
  /** The deployments that carry out the command, including one that an earlier command has begun for the same files. */
  readonly deployments: readonly { readonly project: string; readonly release: number }[];
  /** Who can reach the hosts of the services afterwards. */
  readonly access: readonly AccessRow[];
  readonly warnings: readonly string[];
  readonly conditions: Condition[];
  readonly writes: Write[];
}

export interface ReleaseOptions extends RolloutOptions {
  /** The plan is only checked, and need not fit into a transaction. */
  readonly isDryRun?: boolean;
}

/** Finishes a command that makes no release, such as scaling. @throws ServiceError */
export function planAdjustment(next: NextState, changes: readonly Change[]): Plan {
  requireNoHolds(next.view, listProposals(changes));
  prepare(next, changes, {});
  keepPruning(next);
  const transaction = admit(next);
  return requireFit({ ...describe(next, changes), ...transaction, deployments: [] });
}

/** Finishes a deploy, a rollback or a restore. @throws ServiceError */
export function planRelease(
  next: NextState,
  releases: ReleaseDrafts,
  changes: readonly Change[],
  options: ReleaseOptions,
): Plan {
  prepare(next, changes, options);
  releases.enroll(next, changes);
  const admitted = admit(next);
  // A release records the services as the gate has left them.
  const recorded = releases.record(next);
  const described = describe(next, changes);
  const plan = {
    ...described,
    deployments: recorded.deployments,
    warnings: [...checkExposure(next, described.changes.filter(isEffective)), ...described.warnings],
    conditions: [...admitted.conditions, ...recorded.conditions],
    writes: [...admitted.writes, ...recorded.writes],
  };
  return options.isDryRun === true ? { ...plan, conditions: [], writes: [] } : requireFit(plan);
}

/** A deployment prunes only the generation of an orphan that it has seen. An adjustment is no reason to spare it. */
function keepPruning(next: NextState): void {
  const { view } = next;
  for (const [key, deployment] of view.all("deployment")) {
    const adjusted = Object.entries(isOpen(deployment) ? deployment.orphans : {})
      .filter(([name, generation]) => next.proposals.has(name) && view.get("service", name)?.generation === generation)
      .map(([name]) => [name, next.get(name).generation] as const);
    if (adjusted.length === 0) continue;
    const orphans = { ...deployment.orphans, ...Object.fromEntries(adjusted) };
    next.add({
      conditions: [view.unchanged("deployment", key)],
      writes: [view.put("deployment", key, { ...deployment, orphans })],
    });
  }
}

const listProposals = (changes: readonly Change[]) => changes.map(({ proposal }) => proposal);

const addRecords = (next: NextState, changes: readonly Change[]): PlannedChange[] =>
  changes.map((change) => ({ ...change, record: next.get(change.proposal.name) }));

function prepare(next: NextState, changes: readonly Change[], options: RolloutOptions): void {
  const { view } = next;
  for (const change of addRecords(next, changes.filter(isEffective))) checkService(view, change);
  // A restore brings the data that belongs to its release.
  const onOldData = addRecords(next, changes.filter(isEffective)).filter(({ record }) => record.isRestored !== true);
  for (const { proposal } of onOldData) checkPendingReplay(next, proposal);
  addPrerequisites(next, changes, options);
  for (const { proposal } of changes) checkOrder(next, proposal);
  // An answer of "unchanged" must be true as well.
  next.add({ conditions: changes.map(({ proposal }) => view.unchanged("service", proposal.name)) });
}

/** Returns the rules that the ingress has when the command has succeeded. */
function listFinalRules(next: NextState) {
  const orphans = next.listOrphans();
  return listWantedRules(next.list().filter((record) => !orphans.includes(record)));
}

function describe(
  next: NextState,
  changes: readonly Change[],
): Pick<Plan, "changes" | "displaced" | "access" | "warnings"> {
  const warnings: string[] = [];
  const displaced: string[] = [];
  for (const { name, before, after } of next.listDifferences()) {
    if (after === undefined) continue;
    if (after.phase === "destroying" && before?.phase !== "destroying") displaced.push(name);
    if (after.wanted.amendments !== before?.wanted.amendments) warnings.push(...describeAmendments(after));
    if (next.proposals.has(name)) warnings.push(...describeHeldHosts(after, next.list()));
    if (after.maintenance !== undefined && before?.maintenance === undefined)
      warnings.push(`${name} shows the maintenance page. To end that, run fleetctl maintenance off ${name}`);
  }
  const names = changes.map(({ proposal }) => proposal.name);
  return { changes: addRecords(next, changes), displaced, access: listAccess(listFinalRules(next), names), warnings };
}

/** Refuses what some machine could not enforce, and returns warnings about access and networks. @throws ServiceError */
function checkExposure(next: NextState, changes: readonly PlannedChange[]): string[] {
  const { view, consent } = next;
  const { together = [], orphans = [], isPruning } = consent;
  const rules = listFinalRules(next);
  checkAccess(view, changes, rules);
  checkNetworks(view, next.list(), changes);
  const touched = [...changes.map(({ record }) => record.name), ...(isPruning ? orphans : [])];
  return [
    ...warnAboutAccess(listHostRules(view.listedServices()), rules, touched),
    ...warnAboutNetworks(view, changes, [...together.map(({ name }) => name), ...orphans]),
  ];
}

function requireFit(plan: Plan): Plan {
  const { writes, changes } = plan;
  // The caller may add one write.
  if (writes.length >= TXN_OPS_MAX || JSON.stringify(writes).length > TRANSACTION_BYTES_MAX)
    throw new ServiceError(`${changes.length} services are too many for one transaction: deploy them in two steps`);
  return plan;
}
