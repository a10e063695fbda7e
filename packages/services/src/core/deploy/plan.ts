import { type Condition, TXN_OPS_MAX, type Write } from "@keelson/coordination";
import { type DataOptions, guardData } from "../data/guard.ts";
import { pinHomes } from "../data/homes.ts";
import { ServiceError } from "../errors.ts";
import type { FindZone } from "../jobs/time-zone.ts";
import type { Definition } from "../schemas.ts";
import { TRANSACTION_SERVICES_MAX } from "../schemas.ts";
import type { ServiceView } from "../view.ts";
import { enableBackups, planDeployBackup } from "../volumes/deploys.ts";
import { type Change, changeOf, freeAddress, type Proposal, refusal } from "./change.ts";
import { checkCluster, checkRange, checkService, competesWith } from "./checks.ts";
import { checkIngressPorts } from "./ingress-ports.ts";
import { chooseSafeguards } from "./safeguards.ts";
import { planTakeover } from "./takeover.ts";

/** Below etcd's default limit of a request. */
const TRANSACTION_BYTES_MAX = 1_400_000;

export interface PlanOptions extends DataOptions {
  readonly nowMs: number;
  readonly findZone?: FindZone;
  readonly mayRevert?: boolean;
  readonly skipsBackup?: boolean;
  readonly range?: string;
  /** The services that earlier transactions of the same deploy have changed. */
  readonly started?: readonly string[];
  /** Set for an atomic deploy, and the same for all of its transactions. */
  readonly atomicId?: string;
  /** The plan is only checked, and need not fit into a transaction. */
  readonly isDryRun?: boolean;
}

export interface DeployPlan {
  readonly changes: readonly Change[];
  /** The orphans that the transaction destroys, because other services need their volumes, names or ports. */
  readonly displaced: readonly string[];
  readonly conditions: Condition[];
  readonly writes: Write[];
}

/** Returns the one transaction that starts the deploys of several services. The controller does the rest. @throws ServiceError */
export function planDeploy(
  view: ServiceView,
  proposals: readonly Proposal[],
  {
    nowMs,
    findZone,
    mayRevert = true,
    range = view.range,
    isDryRun = false,
    started = [],
    skipsBackup,
    atomicId,
    ...data
  }: PlanOptions,
): DeployPlan {
  checkRange(view, range);
  const records = new Map(view.listedServices().map((record) => [record.name, record]));
  const taken = new Set(records.values().map(({ address }) => address));
  const writes: Write[] = range === view.range ? [] : [view.putSingle("range", { subnet: range })];
  const releases = new Map<string, number>();
  const findRelease = ({ runtime: { project } }: Proposal) =>
    releases.getOrInsertComputed(project, () => findLastRelease(view, project) + (started.length > 0 ? 0 : 1));
  const drafts = proposals.map((proposal, i) => {
    const { name } = proposal;
    if (proposals.findIndex((other) => other.name === name) !== i)
      throw refusal(proposal, "", `another file also defines the service ${name}`);
    const address = records.get(name)?.address ?? freeAddress(name, range, taken);
    const change = enableBackups(
      changeOf(records.get(name), proposal, { address, mayRevert, nowMs, findZone, release: findRelease(proposal) }),
      proposals,
      skipsBackup,
    );
    taken.add(address);
    records.set(name, change.record);
    return change;
  });
  const expired: Write[] = [];
  const changes = drafts.map((change): Change => {
    const { proposal, kind } = change;
    if ((kind === "unchanged" || kind === "underway") && change.record !== view.get("service", proposal.name))
      writes.push(view.put("service", proposal.name, change.record));
    if (kind === "unchanged" || kind === "underway") return change;
    checkService(view, change);
    const { name, options, runtime, after = change.record.after } = proposal;
    // In a deploy of several transactions, an earlier service may have failed by now.
    const record = {
      ...change.record,
      backup: skipsBackup ? undefined : planDeployBackup(view, change),
      after: after.filter((other) => records.get(other)?.phase === "deploying" || started.includes(other)),
    };
    if (atomicId !== undefined) record.atomic = { id: atomicId, before: record.good };
    const afterStart = proposal.afterStart?.filter((other) => records.get(other)?.good === undefined) ?? [];
    if (afterStart.length > 0) record.afterStart = afterStart;
    if (record.good === undefined && record.takeover.length === 0) {
      const planned = planTakeover(view, proposal, data.forgetData);
      record.takeover = planned.takeover;
      writes.push(...planned.writes);
    }
    const meetsDowntime =
      record.after.length === 0 &&
      drafts.some(
        (other) => other !== change && other.kind === "revision" && other.record.wanted.noSurge !== undefined,
      );
    if (
      proposal.reliesOnRestarts === true &&
      record.takeover.length === 0 &&
      (record.good === undefined || meetsDowntime)
    )
      record.mayExit = true;
    records.set(name, record);
    writes.push(view.put("service", name, record));
    if (kind === "revision")
      writes.push({
        type: "put",
        key: view.dataKey(`revisions/${name}/${record.requested}`),
        value: JSON.stringify({ options, runtime, safeguards: chooseSafeguards(view, proposal) }),
      });
    for (const { revision } of view.get("service", name)?.history ?? [])
      if (!record.history.some((kept) => kept.revision === revision))
        expired.push({ type: "delete", key: view.dataKey(`revisions/${name}/${revision}`) });
    return { ...change, record };
  });
  const effective = changes.filter(({ kind }) => kind === "revision" || kind === "settings");
  const guarded = guardData(
    view,
    effective.map(({ proposal }) => proposal),
    { together: proposals, ...data },
  );
  const displaced: string[] = [];
  for (const name of new Set(data.isPruning ? data.orphans : [])) {
    const orphan = records.get(name);
    if (orphan === undefined || orphan.phase === "destroying" || proposals.some((one) => one.name === name)) continue;
    if (!guarded.displaced.includes(name) && !effective.some((change) => competesWith(view, orphan, change))) continue;
    records.set(name, { ...orphan, generation: orphan.generation + 1, phase: "destroying" });
    writes.push(view.put("service", name, records.get(name)));
    displaced.push(name);
  }
  checkCluster(records, changes);
  checkIngressPorts(view, [...records.values()], effective);
  const pins = [...guarded.pins, ...pinHomes(view, effective)];
  writes.push(...expired, ...pins.map(({ write }) => write));
  if (isDryRun) return { changes, displaced, writes: [], conditions: [] };
  // The caller may add two writes.
  if (writes.length > TXN_OPS_MAX - 2 || JSON.stringify(writes).length > TRANSACTION_BYTES_MAX)
    throw new ServiceError(`${proposals.length} services are too many for one transaction: deploy them in two steps`);
  const conditions = [
    ...[...proposals.map(({ name }) => name), ...displaced].map((name) => view.unchanged("service", name)),
    ...pins.map(({ condition }) => condition),
  ];
  return { changes, displaced, writes, conditions };
}

/** Returns the number of the last command that has created a revision in a project. */
function findLastRelease(view: ServiceView, project: string): number {
  const members = view
    .listedServices()
    .filter(({ wanted, isOneOff }) => wanted.runtime.project === project && !isOneOff);
  return members.reduce((last, { history }) => Math.max(last, history.at(-1)?.release ?? 0), 0);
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
