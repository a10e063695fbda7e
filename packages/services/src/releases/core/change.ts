import { SERVICE_SUBNETS, serviceAddress } from "@keelson/proxy/core";
import { listArchives, replicaOptions } from "@keelson/service-records/core";
import {
  type ContainerFacts,
  contentsOf,
  type Definition,
  type HistoryEntry,
  type ImageConfig,
  type Runtime,
  replicaUnit,
  SETTING_KEYS,
  ServiceError,
  type ServiceRecord,
  Settings,
  type Spec,
} from "@keelson/service-records/schemas";
import { crc32 } from "@keelson/types";
import { FLEET_SECTION, hashOptions, parseRequirements, parseUnitName, type UnitOption } from "@keelson/unit";
import { type Change, type Proposal, requirementsOf } from "../../core/proposal.ts";
import { findRunningSpec, isWaitingForData } from "../../core/service.ts";
import { listUnnamedTargets } from "../../data/core/volumes.ts";
import { nextTick } from "../../jobs/core/schedule.ts";
import type { FindZone } from "../../jobs/core/time-zone.ts";
import { carryCompletions, hasFailedForGood } from "../../replicas/core/rollout/ends.ts";
import { advance } from "../../replicas/core/rollout/states.ts";

const REVISIONS_KEPT = 10;

/** Returns the first free address from a hash of the name, so a service that is created again usually gets its old one. */
export function freeAddress(name: string, range: string, taken: ReadonlySet<string>): string {
  const first = crc32(0, new TextEncoder().encode(name));
  for (let i = 0; i < SERVICE_SUBNETS; i++) {
    const address = serviceAddress(range, (first + i) % SERVICE_SUBNETS);
    if (!taken.has(address)) return address;
  }
  throw new ServiceError(`a cluster can have at most ${SERVICE_SUBNETS} services`);
}

/** A change that makes no release. It continues the deploy that is under way, with the options of that deploy. */
export type Adjustment = "scale" | "start" | "restart" | "secret";

export interface ChangeOptions {
  readonly address: string;
  readonly mayRevert: boolean;
  readonly nowMs: number;
  readonly findZone?: FindZone;
  readonly adjustment?: Adjustment;
  /** Set if the data has been replaced. No earlier revision is known to fit it, and its migrations have already run on it. */
  readonly isRestore?: boolean;
  /** Set for a rollback. */
  readonly isRollback?: boolean;
  /** The number of the release that a deploy or a rollback makes. */
  readonly release?: number;
  /** The revisions that must stay in the history. */
  readonly pinned?: readonly number[];
  /** The history of a pruned service, if the change brings one back. */
  readonly history?: readonly HistoryEntry[];
}

/** Returns the record after a change by a user. Only a deploy, a start or a restart lets a stopped service run again. */
export function changeOf(old: ServiceRecord | undefined, proposal: Proposal, given: ChangeOptions): Change {
  if (old?.isStopped !== true || old.phase === "destroying") return applyChange(old, proposal, given);
  const { adjustment, isRestore, isRollback } = given;
  if (isRestore || isRollback || adjustment === "scale" || adjustment === "secret") {
    // Backups must name the code that has run on the data, and a rollback runs nothing before the next start.
    const lastRun = isRestore ? undefined : isRollback ? findRunningSpec(old) : old.lastRun;
    const pinned = [...(given.pinned ?? []), ...(lastRun === undefined ? [] : [lastRun.revision])];
    const change = applyChange(old, proposal, { ...given, pinned });
    // Without replicas the change would count as a success, and the file that has failed would replace the good one.
    const isUnproven = adjustment !== undefined && old.failure !== undefined && !old.isReverted;
    const kept = isUnproven ? { phase: old.phase, failure: old.failure } : {};
    return { ...change, record: { ...change.record, ...kept, isStopped: true, lastRun } };
  }
  // As under Docker, containers that had ended run again. The ticks that a schedule has missed are dropped.
  const change = applyChange({ ...old, ended: undefined, tick: undefined }, proposal, given, "start");
  return { ...change, record: { ...change.record, isStopped: undefined, lastRun: undefined } };
}

/** @param reason makes it a change even if the file and the settings stay the same */
function applyChange(
  old: ServiceRecord | undefined,
  proposal: Proposal,
  given: ChangeOptions,
  reason?: string,
): Change {
  const { name, options, runtime, settings, image, imageConfig } = proposal;
  const { adjustment, release = old?.wanted.release } = given;
  const hash = hashOptions(replicaOptions({ options: [...options], runtime: { ...runtime, compose: undefined } }, 0));
  const last = old?.history.find(({ revision }) => revision === old.wanted.revision);
  const isStarting = old !== undefined && isWaitingForData(old);
  const isUsable =
    old !== undefined && (old.phase === "deploying" || isStarting || old.wanted.revision === old.good?.revision);
  const isSameFile = last?.hash === hash && isSameCompose(old?.wanted.runtime, runtime) && !given.isRestore;
  // Like `docker compose up`, a deploy starts a container again that has failed and was not restarted.
  const isRetry = (adjustment === undefined || adjustment === "start") && hasFailedForGood(old);
  const isSame = isUsable && isSameFile && adjustment !== "restart" && !isRetry;
  const changed = old === undefined ? [] : changedSettings(old.wanted.settings, settings).concat(reason ?? []);
  if (old?.isOneOff === true) {
    // The client may repeat its request. Any other change could run the command a second time.
    if (last?.hash !== hash || changed.length > 0 || adjustment !== undefined || old.phase === "destroying")
      throw new ServiceError(`${name} is a one-off command, which runs only once: use fleetctl run to start another`);
    return { proposal, kind: "unchanged", record: old, cause: last.cause };
  }
  // Repeating the command waits once more. A new revision would interrupt the replica.
  if (isSame && changed.length === 0 && isStarting)
    return { proposal, kind: "underway", record: advance(old, "resume"), cause: last.cause };
  if (isSame && changed.length === 0 && ["deploying", "deployed", "reverted"].includes(old.phase)) {
    // Asking for the good revision again settles the failure of the last deploy, and so its alert.
    const record: ServiceRecord =
      old.phase === "reverted"
        ? {
            ...old,
            generation: old.generation + 1,
            requested: last.revision,
            phase: "deployed",
            isReverted: false,
            failure: undefined,
          }
        : old;
    return { proposal, kind: old.phase === "deploying" ? "underway" : "unchanged", record, cause: last.cause };
  }

  const earlier = old?.history ?? given.history ?? [];
  const revision = isSame ? old.wanted.revision : (earlier.at(-1)?.revision ?? 0) + 1;
  const causes = new Set([
    ...(isSame || (isSameFile && isRetry) ? [] : changedContents(old?.wanted, last, proposal)),
    ...changed,
  ]);
  const cause = proposal.cause ?? ([...causes].join(", ") || "deployed again");
  const entry: HistoryEntry = {
    revision,
    createdMs: given.nowMs,
    cause,
    image,
    imageConfig,
    archives: listArchives(runtime),
    entrypointWords: proposal.entrypointWords,
    release: release ?? last?.release,
    origin: adjustment === "start" ? "restart" : (adjustment ?? "deploy"),
    layer: chooseLayer(proposal, isSameFile && old?.phase !== "destroying" ? last : undefined, revision, given.nowMs),
    hash,
    contents: contentsOf(runtime),
  };
  const good = old?.phase === "destroying" ? undefined : old?.good;
  const needed = [good?.revision, old?.runs?.at(-1)?.revision, old?.atomic?.before?.revision, ...(given.pinned ?? [])];
  const record: ServiceRecord = {
    name,
    address: given.address,
    generation: (old?.generation ?? 0) + 1,
    requested: revision,
    phase: "deploying",
    wanted: { ...specOf(isSame ? keepCompose(proposal, old.wanted) : proposal, revision), release },
    good,
    proven: old?.proven,
    ended: given.isRestore ? carryCompletions(old, revision) : old?.ended,
    hasBackups: old?.hasBackups,
    startsAlone: old?.startsAlone,
    protectedBackups: old?.protectedBackups,
    isOneOff: proposal.isOneOff,
    maintenance: good && old?.maintenance,
    mayRevert: given.mayRevert,
    isReverted: false,
    after: old?.after ?? [],
    takeover: old?.takeover ?? [],
    ...(adjustment === undefined || old === undefined ? {} : continueDeploy(old)),
    history: dropOldest([...earlier, ...(isSame ? [] : [entry])], needed),
    runs: runtime.isJob && old?.runs,
    // A tick that is due stays due.
    tick:
      good?.settings.replicas === 1 &&
      JSON.stringify(good.settings.schedule) === JSON.stringify(settings.schedule) &&
      old?.tick !== undefined
        ? old.tick
        : nextTick(settings.schedule, Math.max(given.nowMs, old?.tick?.fromMs ?? 0), given.findZone),
  };
  return {
    proposal,
    kind: isSame ? "settings" : "revision",
    record: given.isRestore ? startAfresh(record) : record,
    cause,
  };
}

/** A revision of version 0.5.0 lacks the facts about Compose. They alone do not restart its replicas. */
function isSameCompose(old: Runtime | undefined, { compose }: Runtime): boolean {
  const keys = Object.keys({ ...old?.compose, ...compose });
  return old?.compose === undefined || JSON.stringify(old.compose, keys) === JSON.stringify(compose, keys);
}

const keepCompose = (proposal: Proposal, { runtime }: Spec): Proposal => ({
  ...proposal,
  runtime: { ...proposal.runtime, compose: runtime.compose },
});

/** A service that is destroyed and deployed again has the same revision numbers, so a new id includes the time. */
function chooseLayer(
  { runtime, isRecreating }: Proposal,
  same: HistoryEntry | undefined,
  revision: number,
  nowMs: number,
): string | undefined {
  if (runtime.compose === undefined || runtime.isJob) return undefined;
  return (isRecreating ? undefined : same?.layer) ?? `${revision}-${Math.floor(nowMs).toString(36)}`;
}

function startAfresh(record: ServiceRecord): ServiceRecord {
  const fresh = { ...record, good: undefined, after: [], isRestored: true };
  const { runtime, settings } = record.wanted;
  return runtime.isJob && settings.schedule === undefined ? advance(fresh, "complete") : fresh;
}

/** Returns what a rollout knows of its deploy. The rollouts of version 0.5.0 read no deployments, so these fields are in the service's record. */
function continueDeploy({ phase, mayRevert, mayExit, afterStart, atomic }: ServiceRecord): Partial<ServiceRecord> {
  return phase === "deploying" || phase === "paused" ? { mayRevert, mayExit, afterStart, atomic } : {};
}

/** Drops at most one revision, which bounds the writes of a transaction. A change adds at most one, too. */
function dropOldest(history: readonly HistoryEntry[], needed: readonly (number | undefined)[]): HistoryEntry[] {
  const oldest = history.slice(0, -REVISIONS_KEPT).find(({ revision }) => !needed.includes(revision));
  return history.filter((entry) => entry !== oldest);
}

function specOf(proposal: Proposal, revision: number): Spec {
  const { runtime, settings } = proposal;
  const { volumes, machineMetadata, reserve } = requirementsOf(proposal);
  const isChecked = proposal.container?.hasHealthCheck === true || runtime.healthPath !== undefined;
  const metadata = Object.fromEntries([...machineMetadata].map(([key, values]) => [key, [...values]]));
  return {
    revision,
    runtime,
    settings,
    hasVolumes: volumes !== undefined,
    hasHealthCheck: (runtime.compose !== undefined && isChecked) || undefined,
    reserve,
    noSurge: whyNoSurge(proposal),
    machineMetadata: metadata,
  };
}

function whyNoSurge(proposal: Proposal): string | undefined {
  const { name, options, runtime, settings } = proposal;
  const { volumes, ports, isPinned } = requirementsOf({ name, options, runtime: { ...runtime, ports: [] } });
  if (runtime.isJob) return undefined;
  if (runtime.fenceMs !== undefined) return "it has AtMostOnce=";
  if (settings.surge === false) return "it has Surge=false";
  if (runtime.isGlobal) return "it is global";
  const hasUnnamed = settings.replicas === 1 && isPinned !== false && listUnnamedTargets(proposal).length > 0;
  if (volumes !== undefined || hasUnnamed) return "a local volume pins it";
  if (ports !== undefined) return "it publishes a port";
  if (settings.surge === true) return undefined;
  if (runtime.ports.length === 0) return "it has no Port=";
  const shared = requirementsOf({
    name,
    runtime,
    options: options.filter(({ section }) => section !== FLEET_SECTION),
  }).volumes;
  return shared !== undefined && settings.replicas === 1
    ? "two replicas would write to its volume (see Surge=true)"
    : undefined;
}

function changedSettings(before: Settings, after: Settings): string[] {
  return Settings.keyof().options.flatMap((key) => {
    const format = (settings: Settings) =>
      JSON.stringify(key === "withoutLogin" ? (settings[key] ?? []) : settings[key]);
    if (format(before) === format(after)) return [];
    return key === "replicas"
      ? `from ${before.replicas} to ${after.replicas} replicas`
      : `${SETTING_KEYS[key]}= changed`;
  });
}

function changedContents(
  before: Spec | undefined,
  last: HistoryEntry | undefined,
  { runtime, image }: Proposal,
): string[] {
  const ofImage =
    image === undefined || image === last?.image ? [] : [`image ${image.replace(/(@sha256:\w{12})\w+/, "$1")}`];
  if (before === undefined) return ["created", ...ofImage];
  const known = contentsOf(before.runtime);
  const files = runtime.files.filter(({ content }) => !known.includes(content)).map(({ name }) => `${name} changed`);
  const secrets = runtime.secrets
    .filter(({ content }) => !known.includes(content))
    .map(({ name }) => `secret ${name} changed`);
  const archives = (runtime.archives ?? [])
    .filter((archive) => last?.archives?.includes(archive.image) !== true)
    .map(({ path }) => `${path.replace("files/", "")} changed`);
  const all = [...ofImage, ...files, ...(files.length > 0 ? [] : archives), ...secrets];
  return all.length > 0 ? all : [last?.outcome === "failed" ? "deployed again" : "unit file changed"];
}
