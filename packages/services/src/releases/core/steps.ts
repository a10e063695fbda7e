// The steps from which commands are made. Each changes one service in the next state, and none enforces a promise: that
// is the gate's job.
import type { Write } from "@keelson/coordination";
import { listArchives } from "@keelson/service-records/core";
import { contentsOf, type HistoryEntry, type ServiceRecord, type Spec } from "@keelson/service-records/schemas";
import { listPinnedRevisions } from "../../core/catalog.ts";
import { differsInCompose, findOlderFallback, leaveOlderAtomic } from "../../core/older-versions.ts";
import { hasData, isWaitingForData } from "../../core/progress.ts";
import type { Change, Proposal } from "../../core/proposal.ts";
import { findCode, findEntry } from "../../core/revisions.ts";
import { hasStoppedReplica } from "../../core/units.ts";
import type { NextState } from "../../gate/next-state.ts";
import { nextTick } from "../../jobs/core/schedule.ts";
import type { FindZone } from "../../jobs/core/time-zone.ts";
import { hasFailedForGood } from "../../replicas/core/rollout/ends.ts";
import { advance } from "../../replicas/core/rollout/states.ts";
import { listChangedContents, listChangedSettings } from "./causes.ts";
import { chooseFallback } from "./fallback.ts";
import { chooseSafeguards } from "./safeguards.ts";
import { hashUnitFile, hashWithoutSecrets, specOf } from "./spec.ts";

const REVISIONS_KEPT = 10;

/** The next state, and the facts about the command that is editing it. */
export interface Edit {
  readonly next: NextState;
  readonly nowMs: number;
  readonly findZone?: FindZone;
  readonly origin: NonNullable<HistoryEntry["origin"]>;
  /** The number of the release that the command makes. Without one, a service stays in its present release. */
  readonly release?: number;
}

/** Gives a service a proposal. Like `docker compose up`, it also restarts a container that has failed for good or was stopped. */
export function applyProposal(edit: Edit, proposal: Proposal, reasons: readonly string[] = []): Change {
  return needsRestart(edit, edit.next.get(proposal.name))
    ? addRevision(edit, proposal, reasons)
    : updateService(edit, proposal, reasons);
}

/** A rollback leaves stopped what the operator has stopped. */
function needsRestart({ next, origin }: Edit, service: ServiceRecord): boolean {
  const isStarting = origin === "deploy" || origin === "restart";
  return hasFailedForGood(service) || (isStarting && hasStoppedReplica(next.view, service));
}

/** Gives a service a proposal with as little change as possible. `reasons` ask for a rollout even if nothing differs. */
export function updateService(edit: Edit, proposal: Proposal, reasons: readonly string[] = []): Change {
  const service = edit.next.get(proposal.name);
  const { phase, wanted, good } = service;
  const isUnderway = phase === "deploying" || isWaitingForData(service);
  // A revision that has failed gets a new number for each further attempt.
  const isUsable = isUnderway || wanted.revision === good?.revision;
  if (!isUsable || !hasSameFile(service, proposal)) return addRevision(edit, proposal, reasons);
  const causes = [...listChangedSettings(wanted.settings, proposal.settings), ...reasons];
  if (causes.length === 0 && (isUnderway || phase === "deployed" || phase === "reverted"))
    return repeat(edit, proposal);
  // The facts about Compose belong to the revision, which stays.
  const runtime = { ...proposal.runtime, compose: wanted.runtime.compose };
  beginRollout(edit, service, specOf({ ...proposal, runtime }, wanted.revision));
  edit.next.proposals.set(proposal.name, proposal);
  return { proposal, kind: "settings", cause: describeCauses(proposal, causes), isSame: isWanted(service, proposal) };
}

function hasSameFile(service: ServiceRecord, proposal: Proposal): boolean {
  const { revision, runtime } = service.wanted;
  return findEntry(service, revision)?.hash === hashUnitFile(proposal) && !differsInCompose(runtime, proposal.runtime);
}

const isWanted = (service: ServiceRecord, proposal: Proposal): boolean =>
  hasSameFile(service, proposal) && listChangedSettings(service.wanted.settings, proposal.settings).length === 0;

const describeCauses = (proposal: Proposal, causes: readonly string[]): string =>
  proposal.cause ?? ([...new Set(causes)].join(", ") || "deployed again");

/** Handles a command that asks for what a service already has, or is about to get. */
function repeat({ next }: Edit, proposal: Proposal): Change {
  const service = next.get(proposal.name);
  const { name, phase, generation, wanted } = service;
  const cause = findEntry(service, wanted.revision)?.cause ?? "deployed again";
  // The user waits once more. A new revision would interrupt the replica.
  if (isWaitingForData(service)) next.put(advance(service, "resume"));
  // Asking for the good revision settles the failure of the last deploy, and so its alert.
  if (phase === "reverted") {
    const settled = { phase: "deployed", isReverted: false, failure: undefined } as const;
    next.update(name, { ...settled, generation: generation + 1, requested: wanted.revision });
  }
  return { proposal, kind: next.get(name).phase === "deploying" ? "underway" : "unchanged", cause, isSame: true };
}

/** Stores a proposal as a further revision, which replaces all replicas of the service. */
export function addRevision(edit: Edit, proposal: Proposal, reasons: readonly string[] = []): Change {
  const { next } = edit;
  const service = next.get(proposal.name);
  const entry = createEntry(edit, service, proposal, reasons);
  beginRollout(edit, { ...service, history: [...service.history, entry] }, specOf(proposal, entry.revision));
  dropOldestRevision(next, proposal.name);
  next.add({ writes: [storeRevision(next, proposal, entry)] });
  next.proposals.set(proposal.name, proposal);
  return { proposal, kind: "revision", cause: entry.cause, isSame: isWanted(service, proposal) };
}

function createEntry(edit: Edit, service: ServiceRecord, proposal: Proposal, reasons: readonly string[]): HistoryEntry {
  const { image, imageConfig, entrypointWords, dataDirectory, runtime, settings } = proposal;
  const { wanted, history } = service;
  const last = findEntry(service, wanted.revision);
  const hash = hashUnitFile(proposal);
  const isSameFile = hasSameFile(service, proposal);
  const ofContents = isSameFile ? [] : listChangedContents(last && wanted, last, proposal);
  const revision = (history.at(-1)?.revision ?? 0) + 1;
  const twin = history.find((entry) => entry.hash === hash);
  // A service that is destroyed and deployed again has the same revision numbers, so a new id includes the time.
  const newLayer = `${revision}-${Math.floor(edit.nowMs).toString(36)}`;
  const keptLayer = isSameFile && proposal.isRecreating !== true ? last?.layer : undefined;
  return {
    revision,
    createdMs: edit.nowMs,
    cause: describeCauses(proposal, [...ofContents, ...listChangedSettings(wanted.settings, settings), ...reasons]),
    image,
    imageConfig,
    isImageConfined:
      (proposal.isImageConfined ?? history.findLast((one) => one.image === image)?.isImageConfined) || undefined,
    archives: listArchives(runtime),
    entrypointWords,
    dataDirectory,
    release: edit.release ?? wanted.release ?? last?.release,
    origin: edit.origin,
    layer: runtime.compose === undefined || runtime.isJob ? undefined : (keptLayer ?? newLayer),
    hash,
    code: proposal.code ?? findCode(service, twin?.revision) ?? hashWithoutSecrets(proposal),
    contents: contentsOf(runtime),
  };
}

function storeRevision({ view }: NextState, proposal: Proposal, { revision, layer }: HistoryEntry): Write {
  const { name, options, container, runtime, settings } = proposal;
  const safeguards = chooseSafeguards(view, proposal, layer);
  const value = JSON.stringify({ options, container, runtime, safeguards, settings });
  return { type: "put", key: view.dataKey(`revisions/${name}/${revision}`), value };
}

/** Drops at most one revision, which bounds the writes of a transaction. A command adds at most one, too. */
function dropOldestRevision(next: NextState, name: string): void {
  const service = next.get(name);
  const { history, wanted, good, lastRun, lastCommand, served, runs } = service;
  const inUse = [good, lastRun, lastCommand, served, runs?.at(-1), findOlderFallback(service)];
  const needed = inUse.map((one) => one?.revision);
  const pinned = [...needed, ...listPinnedRevisions(next.view, wanted.runtime.project, name)];
  const oldest = history.slice(0, -REVISIONS_KEPT).find(({ revision }) => !pinned.includes(revision));
  if (oldest === undefined) return;
  next.update(name, { history: history.filter((entry) => entry !== oldest) });
  next.add({ writes: [{ type: "delete", key: next.view.dataKey(`revisions/${name}/${oldest.revision}`) }] });
}

/** Asks the controller to bring a service to a spec. A deploy that has not ended keeps its options. */
function beginRollout(edit: Edit, service: ServiceRecord, spec: Spec): void {
  const hasEnded = service.phase !== "deploying" && service.phase !== "paused" && service.lastRun === undefined;
  const record: ServiceRecord = {
    ...(hasEnded ? withoutOptions(service) : service),
    generation: service.generation + 1,
    requested: spec.revision,
    phase: "deploying",
    wanted: { ...spec, release: edit.release ?? service.wanted.release },
    isReverted: false,
    failure: undefined,
    runs: spec.runtime.isJob && service.runs,
    tick: chooseTick(edit, service, spec),
  };
  edit.next.put({ ...record, ...chooseFallback(edit.next.view, service, record) });
}

/** Returns a record without the options of its last deploy. */
export const withoutOptions = (service: ServiceRecord): ServiceRecord => ({
  ...leaveOlderAtomic(service),
  mayRevert: true,
  mayExit: undefined,
  afterStart: undefined,
  isRestored: undefined,
  isRolledBack: undefined,
  portsBeforeRollback: undefined,
});

/** A tick that is due stays due. */
function chooseTick(
  { nowMs, findZone }: Edit,
  { good, tick }: ServiceRecord,
  { settings }: Spec,
): ServiceRecord["tick"] {
  const isSameSchedule = JSON.stringify(good?.settings.schedule) === JSON.stringify(settings.schedule);
  if (tick !== undefined && good?.settings.replicas === 1 && isSameSchedule) return tick;
  return nextTick(settings.schedule, Math.max(nowMs, tick?.fromMs ?? 0), findZone);
}

/**
 * Lets a stopped service run again, and returns the reason for its rollout. As under Docker, containers that had ended
 * run again. The ticks that a schedule has missed are dropped.
 */
export function liftStop({ next }: Edit, name: string): string[] {
  const { isStopped, phase, wanted } = next.get(name);
  if (isStopped !== true) return [];
  next.update(name, { isStopped: undefined, ended: undefined, tick: undefined });
  // The old replicas that `--no-revert` had left running are gone, so another failure would leave none.
  if (phase === "paused" && !hasData(wanted)) next.update(name, { mayRevert: true });
  return ["start"];
}
