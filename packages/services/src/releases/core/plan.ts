import { type Condition, TXN_OPS_MAX, type Write } from "@keelson/coordination";
import type { ServiceView } from "@keelson/service-records/core";
import {
  type Definition,
  ServiceError,
  type ServiceRecord,
  TRANSACTION_SERVICES_MAX,
} from "@keelson/service-records/schemas";
import { enableBackups, planDeployBackup, planEndOfHolds } from "../../backups/core/deploys.ts";
import { listPinnedRevisions } from "../../core/catalog.ts";
import { type Change, type Proposal, refusal } from "../../core/proposal.ts";
import { pinAdopted } from "../../data/core/adoption.ts";
import { type DataOptions, guardData } from "../../data/core/guard.ts";
import { pinHomes } from "../../data/core/homes.ts";
import type { FindZone } from "../../jobs/core/time-zone.ts";
import { type AccessRow, listAccess, warnAboutAccess } from "../../traffic/core/access/access-changes.ts";
import { listHostRules, listWantedRules } from "../../traffic/core/host-rules.ts";
import { type Author, recordApproval } from "./approval.ts";
import { type Adjustment, changeOf, freeAddress } from "./change.ts";
import { checkAccess, checkCluster, checkRange, checkService, competesWith } from "./checks.ts";
import { checkIngressPorts } from "./ingress-ports.ts";
import { checkNetworks, warnAboutNetworks } from "./networks.ts";
import { planPruning } from "./prune.ts";
import { type Command, ReleaseDrafts } from "./record.ts";
import { chooseSafeguards } from "./safeguards.ts";
import { planTakeover } from "./takeover.ts";

/** Below etcd's default limit of a request. */
const TRANSACTION_BYTES_MAX = 1_400_000;

export interface PlanOptions extends DataOptions {
  readonly nowMs: number;
  readonly findZone?: FindZone;
  /** Set for a change that makes no release. */
  readonly adjustment?: Adjustment;
  /** Default: a deploy without options, in one transaction. */
  readonly command?: Command;
  /** Set for a deploy of files. */
  readonly author?: Author;
  readonly mayRevert?: boolean;
  readonly skipsBackup?: boolean;
  /** See `ChangeOptions.isRestore`. The orphans are destroyed at once, since they must not run on the restored data. */
  readonly isRestore?: boolean;
  readonly range?: string;
  /** The services that earlier transactions of the same deploy have changed. */
  readonly started?: readonly string[];
  /** All services of the command, which may take several transactions. */
  readonly together?: readonly Pick<Proposal, "name" | "options" | "imageConfig" | "dependsOn">[];
  /** The plan is only checked, and need not fit into a transaction. */
  readonly isDryRun?: boolean;
}

export interface DeployPlan {
  readonly changes: readonly Change[];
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

/** Returns the one transaction that starts the deploys of several services. The controllers do the rest. @throws ServiceError */
export function planDeploy(view: ServiceView, proposals: readonly Proposal[], options: PlanOptions): DeployPlan {
  const { range = view.range, nowMs, adjustment, together = proposals } = options;
  checkRange(view, range);
  const records = new Map(view.listedServices().map((record) => [record.name, record]));
  const writes: Write[] = range === view.range ? [] : [view.putSingle("range", { subnet: range })];
  const releases = adjustment === undefined ? new ReleaseDrafts(view, options.command) : undefined;
  const drafts = draftChanges(view, proposals, { ...options, range }, records, releases);
  const changes = drafts.map((change): Change => {
    if (change.kind === "unchanged" || change.kind === "underway") return change;
    checkService(view, change);
    const planned = planRollout(view, change, drafts, records, options);
    records.set(planned.record.name, planned.record);
    writes.push(...planned.writes, ...listRevisionWrites(view, change));
    return { ...change, record: planned.record };
  });
  const effective = changes.filter(({ kind }) => kind === "revision" || kind === "settings");
  const guarded = guardData(
    view,
    effective.map(({ proposal }) => proposal),
    { ...options, together },
  );
  const orphans = [...new Set(options.isPruning ? options.orphans : [])]
    .flatMap((name) => records.get(name) ?? [])
    .filter(({ name, phase }) => phase !== "destroying" && !together.some((one) => one.name === name));
  const displaced = orphans.filter(
    (orphan) =>
      options.isRestore === true ||
      guarded.displaced.includes(orphan.name) ||
      effective.some((one) => competesWith(view, orphan, one.proposal)),
  );
  for (const orphan of displaced) {
    const pruned = planPruning(view, orphan);
    records.set(orphan.name, pruned.record);
    writes.push(pruned.write);
  }
  const hold = options.isRestore ? undefined : planEndOfHolds(view, proposals, adjustment === undefined);
  checkCluster(records, changes);
  checkIngressPorts(view, [...records.values()], effective);
  const later = orphans.filter((orphan) => !displaced.includes(orphan));
  const recorded = releases?.finish(records, changes, { declared: together, orphans: later, nowMs });
  for (const member of recorded?.members ?? []) records.set(member.name, member);
  const rules = listWantedRules([...records.values()].filter((record) => !later.includes(record)));
  if (releases !== undefined) {
    checkAccess(view, effective, rules);
    checkNetworks(view, [...records.values()], effective);
  }
  const named = [...together.map(({ name }) => name), ...(options.orphans ?? [])];
  const names = [...proposals, ...displaced].map(({ name }) => name);
  const touched = [...effective.map(({ proposal }) => proposal), ...orphans].map(({ name }) => name);
  const plan = {
    changes,
    displaced: displaced.map(({ name }) => name),
    deployments: recorded?.deployments ?? [],
    access: listAccess(rules, names),
    warnings: releases
      ? [
          ...warnAboutAccess(listHostRules(view.listedServices()), rules, touched),
          ...warnAboutNetworks(view, effective, named),
        ]
      : [],
  };
  const adopted = pinAdopted(view, effective);
  if (options.isDryRun) return { ...plan, writes: [], conditions: [] };
  // A transaction can write each key only once, so the last change of a pin wins.
  const pinChanges = [...guarded.pins, ...pinHomes(view, effective), ...adopted];
  const pins = [...new Map(pinChanges.map((pin) => [pin.unit, pin])).values()];
  for (const name of names)
    if (records.get(name) !== view.get("service", name)) writes.push(view.put("service", name, records.get(name)));
  writes.push(...(recorded?.writes ?? []), ...pins.map(({ write }) => write), ...(hold?.writes ?? []));
  // The caller may add two writes.
  if (writes.length > TXN_OPS_MAX - 2 || JSON.stringify(writes).length > TRANSACTION_BYTES_MAX)
    throw new ServiceError(`${proposals.length} services are too many for one transaction: deploy them in two steps`);
  const conditions = [
    ...names.map((name) => view.unchanged("service", name)),
    ...(recorded?.conditions ?? []),
    ...pins.map(({ condition }) => condition),
    ...(hold?.conditions ?? []),
  ];
  return { ...plan, writes, conditions };
}

/** Returns what each proposal changes, and puts the new records into `records`. */
function draftChanges(
  view: ServiceView,
  proposals: readonly Proposal[],
  {
    nowMs,
    findZone,
    adjustment,
    range,
    mayRevert = true,
    skipsBackup,
    isRestore,
    command,
    author,
  }: PlanOptions & { readonly range: string },
  records: Map<string, ServiceRecord>,
  releases: ReleaseDrafts | undefined,
): Change[] {
  const taken = new Set(records.values().map(({ address }) => address));
  return proposals.map((proposal, i) => {
    const { name, runtime, isOneOff } = proposal;
    if (proposals.findIndex((other) => other.name === name) !== i)
      throw refusal(proposal, "", `another file also defines the service ${name}`);
    const address = records.get(name)?.address ?? freeAddress(name, range, taken);
    const change = changeOf(records.get(name), proposal, {
      address,
      mayRevert,
      nowMs,
      findZone,
      adjustment,
      isRestore,
      isRollback: command?.cause !== undefined,
      release: isOneOff ? undefined : releases?.numberOf(runtime.project),
      pinned: listPinnedRevisions(view, runtime.project, name),
      history: findPruned(view, proposal)?.history,
    });
    const enabled = enableBackups(change, skipsBackup);
    const old = records.get(name) ?? findPruned(view, proposal);
    const record = recordApproval(enabled.record, { ...proposal, old, author });
    taken.add(address);
    records.set(name, record);
    return { ...enabled, record };
  });
}

function findPruned(view: ServiceView, { name, runtime }: Proposal): ServiceRecord | undefined {
  const pruned = view.get("pruned", name);
  return pruned?.wanted.runtime.project === runtime.project ? pruned : undefined;
}

/** Adds what the rollout of a service must wait for, and what it must tolerate. */
function planRollout(
  view: ServiceView,
  change: Change,
  all: readonly Change[],
  records: ReadonlyMap<string, ServiceRecord>,
  { skipsBackup, started = [], forgetData, isRestore, adjustment }: PlanOptions,
): { record: ServiceRecord; writes: readonly Write[] } {
  const { proposal } = change;
  const { after = change.record.after } = proposal;
  // In a deploy of several transactions, an earlier service may have failed by now.
  const underway = after.filter((other) => records.get(other)?.phase === "deploying" || started.includes(other));
  // An adjustment continues the deploy, so it must not release new code whose migration has failed.
  const awaited = adjustment === undefined ? [] : change.record.after;
  const record = {
    ...change.record,
    backup: skipsBackup ? undefined : planDeployBackup(view, change, all),
    after: change.record.phase === "deployed" ? [] : [...new Set([...awaited, ...underway])],
  };
  const afterStart = proposal.afterStart?.filter((other) => records.get(other)?.good === undefined) ?? [];
  if (afterStart.length > 0) record.afterStart = afterStart;
  const isFirst = record.good === undefined && record.takeover.length === 0 && !isRestore;
  const { takeover = record.takeover, writes = [] } = isFirst ? planTakeover(view, proposal, forgetData) : {};
  const meetsDowntime =
    record.after.length === 0 &&
    all.some((other) => other !== change && other.kind === "revision" && other.record.wanted.noSurge !== undefined);
  if (proposal.reliesOnRestarts === true && takeover.length === 0 && (record.good === undefined || meetsDowntime))
    record.mayExit = true;
  return { record: { ...record, takeover }, writes };
}

/** Returns the writes that store the new revision of a service, and delete the one that has expired. */
function listRevisionWrites(view: ServiceView, { proposal, kind, record }: Change): Write[] {
  const { name, options, container, runtime, settings } = proposal;
  const { history = [] } = view.get("service", name) ?? findPruned(view, proposal) ?? {};
  const writes = history
    .filter(({ revision }) => !record.history.some((kept) => kept.revision === revision))
    .map(({ revision }): Write => ({ type: "delete", key: view.dataKey(`revisions/${name}/${revision}`) }));
  if (kind !== "revision") return writes;
  const safeguards = chooseSafeguards(view, proposal, record.history.at(-1)?.layer);
  const value = JSON.stringify({ options, container, runtime, safeguards, settings });
  return [...writes, { type: "put", key: view.dataKey(`revisions/${name}/${record.requested}`), value }];
}

/** Splits a deploy into transactions. No service comes before one that it waits for. */
export function transactionsOf(services: readonly Definition[]): (readonly Definition[])[] {
  if (services.length <= TRANSACTION_SERVICES_MAX) return [services];
  const left = new Map(services.map((service) => [service.name, service]));
  const visit = (name: string): Definition[] => {
    const service = left.get(name);
    left.delete(name);
    return service === undefined ? [] : [...service.after.flatMap(visit), service];
  };
  return [
    ...Map.groupBy(
      services.flatMap(({ name }) => visit(name)),
      (_, i) => Math.floor(i / TRANSACTION_SERVICES_MAX),
    ).values(),
  ];
}
