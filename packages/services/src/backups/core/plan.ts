// Decides the phases and machines of an operation. The API calls it too, so that an impossible request is refused at once.

import type { ServiceView } from "@keelson/service-records/core";
import type {
  OperationRecord,
  Phase,
  Plan,
  Restore,
  ServiceRecord,
  VolumeRecord,
} from "@keelson/service-records/schemas";
import { replicaUnit, ServiceError } from "@keelson/service-records/schemas";
import { type MachineId, quoteShellWord } from "@keelson/types";
import { listPossibleSpecs } from "../../core/progress.ts";
import { mayReturnToUnnamed } from "../../data/core/unnamed.ts";
import { planBackup, planUpload } from "./backup-plan.ts";
import { findSpareBytes, HARD_LIMIT, isCache } from "./cache.ts";
import { addRecoveryChoices } from "./holds.ts";
import { planInPlace } from "./in-place.ts";
import { findRestoredSet, isLogVolume } from "./log-volumes.ts";
import { chooseTarget, findLocation, isGone, isOnline, listServers } from "./machines.ts";
import { findLastBackup } from "./moments.ts";
import { findCopy, requireLastCopy } from "./old-copies.ts";
import { listPredecessors } from "./predecessors.ts";
import { planPrune } from "./pruning.ts";
import { isAwaitingReplay } from "./replay.ts";
import { listChangedUnits } from "./saved-units.ts";
import { planSession } from "./sessions.ts";
import { requireWantedTime } from "./shortfall.ts";
import { listChoicesOf, planRestores } from "./sources.ts";
import { hasSurvived } from "./survivors.ts";
import type { Situation } from "./transaction.ts";
import { findGroup, formatName, formatUnit, type Group, isNeeded, listTouching, readVolumes } from "./usage.ts";

/** The commit compares one key for each volume and three for each unit, and etcd allows 128. */
const COMMIT_KEYS_MAX = 120;
/** The phases that follow when the new data is ready. The commit comes between `stop` and `install`. */
const SWITCH: readonly Phase[] = ["wait", "stop", "install", "start"];

/** An operation with its volumes, which are all on the machine of `first`. */
interface Subject extends Situation {
  readonly operation: OperationRecord;
  readonly volumes: readonly VolumeRecord[];
  readonly first: VolumeRecord;
}

/** @throws ServiceError */
export function planOperation(situation: Situation, operation: OperationRecord): Plan {
  const { view } = situation;
  const { kind } = operation;
  if (kind === "state" || kind === "configure") return planForServers(situation, operation);
  const volumes = readVolumes(view, operation.volumes);
  const [first] = volumes;
  if (first === undefined || volumes.some(({ machineId }) => machineId !== first.machineId))
    throw new ServiceError("the volumes have changed in the meantime: repeat the command");
  const plan: Plan = PLANNERS[kind]({ ...situation, operation, volumes, first });
  if (volumes.length + 3 * (plan.units?.length ?? 0) > COMMIT_KEYS_MAX)
    throw new ServiceError(`too many volumes and units are tied to ${formatName(first)} for one operation`);
  return plan;
}

const PLANNERS = {
  backup(subject) {
    const { view, operation, volumes, first } = subject;
    return operation.request.isOffSite
      ? planUpload(view, first)
      : planBackup(view, operation, volumes, requireSource(subject));
  },
  // The controller plans its own tidy-ups, so this one follows `fleetctl backup rm`.
  tidy: ({ view, first }) => planPrune(view, first, "everywhere"),
  remove: planRemoval,
  export(subject) {
    requireReplayed(subject.view, subject.first);
    return { phases: ["export"], sourceId: requireSource(subject) };
  },
  test: planTest,
  move(subject) {
    const { view, operation, volumes } = subject;
    requireSource(subject);
    const targetId = chooseTarget(view, requireWholeGroup(view, volumes), operation.request.machineId);
    return planSwitch(subject, targetId, ["check-target", "send"]);
  },
  restore(subject) {
    const { view, volumes, first } = subject;
    const operation = addRecoveryChoices(view, subject.operation);
    const { machineId: targetId = first.machineId, forgetData = [], choices = [], backup } = operation.request;
    // A restore may have given up all backups of a volume.
    const queries = [{ atMs: Infinity }, { atMs: operation.request.atMs ?? Infinity, id: backup }];
    const hasBackup = (volume: VolumeRecord) => queries.some((query) => findLastBackup(volume, query) !== undefined);
    const wanted = volumes.filter(
      (volume) =>
        volumes.length === 1 ||
        choices.some((one) => one.volume === volume.id) ||
        (!forgetData.includes(volume.id) && (hasBackup(volume) || isNeeded(view, volume, operation))),
    );
    const plan = planRestores(view, operation, wanted, targetId);
    if (operation.cause === "user") requireWantedTime(subject, listChoicesOf(plan), operation.request);
    const whole = { ...plan, ...planSwitch(subject, targetId, ["check-target", ...plan.phases]) };
    return operation.request.isInPlace ? planInPlace(view, volumes, whole) : whole;
  },
  import(subject) {
    // The service would replay the log onto the imported data.
    requireReplayed(subject.view, subject.first);
    const { id } = subject.first;
    const { machineId = subject.first.machineId } = subject.operation.request;
    if (subject.operation.request.isEmpty !== true) return planSwitch(subject, machineId, ["check-target", "import"]);
    return { ...planSwitch(subject, machineId, ["check-target", "restore"]), empty: [id] };
  },
  undo(subject) {
    const { view, volumes, operation, first } = subject;
    const id = operation.request.backup;
    if (id === undefined && volumes.every((volume) => hasSurvived(view, volume)))
      return { phases: ["wait"], targetId: first.machineId, keepsData: true };
    const candidates = volumes.map((volume) => (id === undefined ? volume.oldCopies.at(-1) : findCopy(volume, id)));
    const [copy] = candidates.filter((one) => one !== undefined).sort((a, b) => b.atMs - a.atMs);
    const cleared = volumes.find(
      ({ backups, replaced, arrivedMs }) =>
        arrivedMs === replaced?.atMs && backups.some(({ replacedMs }) => replacedMs && replacedMs === replaced?.atMs),
    );
    const saved = cleared?.backups.findLast(({ replacedMs }) => replacedMs !== undefined);
    if (cleared !== undefined && id === undefined)
      throw new ServiceError(
        `${formatName(cleared)} was restored in place, which leaves no old copy. To return, run fleetctl backup restore ${quoteShellWord(formatName(cleared))} --in-place --id ${saved?.id}`,
      );
    if (copy === undefined)
      throw new ServiceError(
        `${operation.subject} has no old copy ${id ?? "to return to"} (see: fleetctl backup list)`,
      );
    const returning = volumes.filter(({ oldCopies }) =>
      oldCopies.some(({ operation }) => operation === copy.operation),
    );
    if (returning.every(isLogVolume))
      throw new ServiceError(
        `only the log ${returning.map(formatName).join(", ")} still has that old copy, and it is of no use without its data. Restore a backup instead (see: fleetctl backup list)`,
      );
    if (id === undefined) requireLastCopy(returning, copy);
    return { ...planSwitch(subject, copy.machineId, ["check-copy"]), copies: [copy.operation] };
  },
} satisfies Record<string, (subject: Subject) => Plan>;

/** @throws ServiceError */
function requireReplayed(view: ServiceView, volume: VolumeRecord): void {
  if (!isLogVolume(volume) && !volume.isRemoved && isAwaitingReplay(view, volume))
    throw new ServiceError(
      `${formatName(volume)} is incomplete until its service has replayed the restored log. Start that service first`,
    );
}

function planForServers({ view, nowMs }: Situation, { kind, request }: OperationRecord): Plan {
  const machines = listServers(view);
  const [serverId] = machines;
  if (serverId === undefined) throw new ServiceError("no server with the cluster key is online");
  return kind === "state"
    ? {
        phases: ["save-state"],
        machines,
        serverId,
        location: findLocation(view)?.id,
        predecessors: listPredecessors(view.single("backup"), nowMs),
      }
    : {
        phases: ["create-location", "check-location"],
        machines: machines.slice(1),
        serverId,
        location: request.settings?.location?.id,
      };
}

/** Returns the machine of volumes that are about to be read. @throws ServiceError */
function requireSource({ view, first }: Subject): MachineId {
  const name = formatName(first);
  if (first.isRemoved || first.isLost)
    throw new ServiceError(`only the backups of ${name} are left (see: fleetctl backup restore --help)`);
  if (isOnline(view, first.machineId)) return first.machineId;
  throw new ServiceError(
    view.fleet.machine(first.machineId) === undefined
      ? `${name} is on ${first.machineName}, which is offline. If that machine is lost, use fleetctl backup restore ${quoteShellWord(name)} --machine MACHINE`
      : `${name} is on ${first.machineName}, which needs Keelson 0.5.0 or later and systemd for this`,
  );
}

/** Returns the group of volumes that change their machine, and checks that no data would stay behind. @throws ServiceError */
export function requireWholeGroup(view: ServiceView, volumes: readonly VolumeRecord[]): Group {
  const paths = volumes.flatMap(({ path, isRemoved }) => (isRemoved ? [] : path));
  const group = findGroup(view, volumes[0]?.machineId ?? "", paths);
  const [left] = [
    ...group.others,
    ...group.volumes.flatMap((one) => (paths.includes(one.path) ? [] : formatName(one))),
  ];
  if (left !== undefined)
    throw new ServiceError(`${group.units.map(formatUnit).join(", ")} would leave the volume ${left} behind`);
  return { ...group, volumes };
}

/** Plans an operation that replaces the volumes with what the phases of `fill` put on a machine. @throws ServiceError */
function planSwitch(subject: Subject, targetId: MachineId, fill: readonly Phase[]): Plan {
  const { view, operation, volumes, first } = subject;
  const { machineId, machineName, isLost } = first;
  const isRemoved = volumes.every((one) => one.isRemoved);
  if (targetId === machineId && operation.kind === "move")
    throw new ServiceError(`${operation.subject} is already on ${machineName}`);
  if (targetId === machineId && !isOnline(view, machineId))
    throw new ServiceError(
      `${machineName} is offline. To continue on another machine, use fleetctl backup restore with --machine`,
    );
  if (targetId === machineId && !isRemoved)
    return { phases: [...fill, ...SWITCH], sourceId: machineId, targetId, units: listTouching(view, volumes) };
  const group = requireWholeGroup(view, volumes);
  chooseTarget(view, group, targetId);
  const hasNoSource = isLost === true || isRemoved || isGone(subject, machineId);
  const sourceId = !hasNoSource && isOnline(view, machineId) ? machineId : undefined;
  if (sourceId === undefined && !hasNoSource && operation.request.isForced !== true)
    throw new ServiceError(
      `${machineName} is offline, but it may only be cut off and still be writing to ${formatName(first)}. Remove it with osctl cluster remove, or make sure that it is switched off and add --force`,
    );
  // Without a source the service is down anyway, so nothing is gained by pulling its image first.
  return {
    phases: [...(sourceId ? (["pull"] as const) : []), ...fill, ...SWITCH],
    sourceId,
    targetId,
    units: [...group.units],
  };
}

/** A test that has no room to restore the backups only reads them. */
function planTest(subject: Subject): Plan {
  const { view, operation, volumes } = subject;
  if (operation.request.session !== undefined) return planSession(view, operation, volumes);
  const plan = planRestores(view, operation, volumes, requireSource(subject));
  const { serverId, targetId, restores = [] } = plan;
  const sizeBytes = restores.reduce((sum, { backup }) => sum + backup.sizeBytes, 0);
  const mayFetch = serverId === undefined || !isCache(view) || sizeBytes <= findSpareBytes(view, serverId, HARD_LIMIT);
  if (mayFetch && operation.request.failedPlaces === undefined)
    return { ...plan, phases: [...plan.phases, "trial"], savedUnits: listChangedUnits(view, plan, volumes) };
  const readOffSite = (one: Restore) =>
    "isFetched" in one.source ? { ...one, source: { location: one.backup.location ?? "" } } : one;
  return { phases: ["verify"], targetId: serverId ?? targetId, restores: restores.map(readOffSite) };
}

/** A service that has given up a volume still returns to it if its new version fails. @throws ServiceError */
function requireNoWayBack(view: ServiceView, { path, machineId }: VolumeRecord, subject: string): void {
  const hasNamedIt = (record: ServiceRecord) =>
    view.fleet.pin(replicaUnit(record.name, 1))?.machineId === machineId &&
    listPossibleSpecs(record).some(({ writes = [] }) => writes.includes(path));
  const mayReturn = (record: ServiceRecord) =>
    record.phase !== "destroying" && (hasNamedIt(record) || mayReturnToUnnamed(view, record, path));
  const service = view.listedServices().find(mayReturn);
  if (service !== undefined)
    throw new ServiceError(
      `${service.name} returns to ${subject} if its new version fails. Wait until that version has run, or destroy the service first`,
    );
}

function planRemoval(subject: Subject): Plan {
  const { view, operation, first } = subject;
  const { scope } = operation.request;
  const users = scope === "old-copies" ? [] : listTouching(view, [first]);
  if (users.length > 0)
    throw new ServiceError(
      `${operation.subject} is used by ${users.map(formatUnit).join(", ")}. Destroy the service or remove the volume from its file first`,
    );
  if (scope !== "old-copies") requireNoWayBack(view, first, operation.subject);
  const set = scope === "old-copies" ? undefined : findRestoredSet(view, first);
  for (const volume of set?.log.id === first.id ? set.data : []) requireReplayed(view, volume);
  const hasData = scope !== "old-copies" && !first.isRemoved && !first.isLost && !isGone(subject, first.machineId);
  const sourceId = hasData ? requireSource(subject) : undefined;
  const involved = [
    ...first.oldCopies.map(({ machineId }) => machineId),
    ...(scope === "everything" ? first.servers : []),
  ];
  const offline = involved.find((id) => !isOnline(view, id));
  if (offline !== undefined)
    throw new ServiceError(
      `${view.nameOf(offline)} has a copy of ${operation.subject}, but is offline: start or remove that machine first`,
    );
  return {
    phases: scope === "everything" ? ["remove", "prune", "prune-off-site"] : ["remove"],
    sourceId,
    serverId: listServers(view)[0],
    location: findLocation(view)?.id,
    machines: first.servers,
    copies: first.oldCopies.map((copy) => copy.operation),
  };
}
