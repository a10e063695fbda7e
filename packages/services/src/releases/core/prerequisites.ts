// Adds what the rollout of a changed service must wait for, and what it must tolerate.

import { planDeployBackup } from "../../backups/core/deploys.ts";
import { listPrerequisites } from "../../core/dependencies.ts";
import { adoptCurrentDefaults } from "../../core/older-versions.ts";
import type { Change, Proposal } from "../../core/proposal.ts";
import { isMigration } from "../../core/revisions.ts";
import type { NextState } from "../../gate/next-state.ts";
import { planTakeover } from "./takeover.ts";

export interface RolloutOptions {
  /** `--no-backup`. It also releases a deploy that is waiting for its backup. */
  readonly skipsBackup?: boolean;
  /** The services that earlier transactions of the same command have changed. */
  readonly started?: readonly string[];
}

export const isEffective = ({ kind }: Change): boolean => kind === "revision" || kind === "settings";

/** @throws ServiceError */
export function addPrerequisites(next: NextState, changes: readonly Change[], options: RolloutOptions): void {
  const { skipsBackup = false, started = [] } = options;
  for (const change of changes) {
    const { proposal } = change;
    enableBackups(next, proposal.name, skipsBackup);
    if (!isEffective(change)) continue;
    const record = next.get(proposal.name);
    // A job that counts as done does not run, and so needs nothing.
    if (record.phase === "deployed") continue;
    const backup = skipsBackup ? undefined : planDeployBackup(next.view, { ...change, record }, changes);
    next.update(proposal.name, { backup });
    awaitDependencies(next, proposal, started);
    takeOverUnits(next, proposal);
    tolerateExits(next, proposal, changes);
  }
}

/** Turns on the defaults of this version for a service, even if its file is unchanged. */
function enableBackups(next: NextState, name: string, skipsBackup: boolean): void {
  const record = next.get(name);
  const upgraded = adoptCurrentDefaults(record);
  if (upgraded !== record) next.put(upgraded);
  if (skipsBackup && record.backup?.isPending === true) next.update(name, { backup: undefined });
}

/** The record may still wait for something, since scaling or a restart continues the deploy that is under way. */
function awaitDependencies(next: NextState, proposal: Proposal, started: readonly string[]): void {
  const { name, after = listAwaited(next, name), afterStart = [] } = proposal;
  // In a command of several transactions, an earlier service may have failed by now.
  const isUnderway = (other: string) => next.find(other)?.phase === "deploying" || started.includes(other);
  const { wanted, good } = next.get(name);
  // More replicas of the code that is serving need no migration, and must not fail with one.
  const migrations = wanted.revision === good?.revision ? [] : listMigrations(next, name);
  const needed = [...after, ...migrations].filter(isUnderway);
  next.update(name, { after: [...new Set([...next.get(name).after, ...needed])] });
  const newcomers = afterStart.filter((other) => next.find(other)?.good === undefined);
  if (newcomers.length > 0) next.update(name, { afterStart: newcomers });
}

/** Returns the order of a stored revision, which no file gives. A rollback does not wait for deploys outside of it. */
function listAwaited(next: NextState, service: string): string[] {
  const { together } = next.consent;
  const isInCommand = (name: string) => together === undefined || together.some((one) => one.name === name);
  return listPrerequisites(next.view, service, together).filter(isInCommand);
}

/** Returns the migrations that a service needs through other services, which may be unchanged and so not wait. */
function listMigrations(next: NextState, service: string): string[] {
  return listPrerequisites(next.view, service, next.consent.together).filter((name) => {
    const record = next.find(name);
    return record !== undefined && isMigration(record.wanted);
  });
}

/** The first revision of a service replaces the units of `fleetctl start` that have its name. */
function takeOverUnits(next: NextState, proposal: Proposal): void {
  const { good, takeover, isRestored } = next.get(proposal.name);
  if (good !== undefined || takeover.length > 0 || isRestored === true) return;
  const planned = planTakeover(next.view, proposal, next.consent.forgetData);
  next.update(proposal.name, { takeover: planned.takeover });
  next.add({ writes: planned.writes });
}

/** A Compose service may exit and restart until its database is up, in its first deploy or while that is replaced. */
function tolerateExits(next: NextState, proposal: Proposal, changes: readonly Change[]): void {
  const { name, runtime, reliesOnRestarts = runtime.compose !== undefined } = proposal;
  const { good, after, takeover } = next.get(name);
  if (!reliesOnRestarts || takeover.length > 0) return;
  const hasDowntime = ({ kind, proposal }: Change) =>
    kind === "revision" && proposal.name !== name && next.get(proposal.name).wanted.noSurge !== undefined;
  if (good === undefined || (after.length === 0 && changes.some(hasDowntime))) next.update(name, { mayExit: true });
}
