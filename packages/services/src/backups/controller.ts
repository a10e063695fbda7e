import { runDuties } from "@keelson/fleet/internal";
import type { Term } from "@keelson/service-records";
import { reconcileLoop } from "@keelson/service-records";
import type { ServiceView } from "@keelson/service-records/core";
import { listOpen } from "@keelson/service-records/core";
import { parseJsonObject } from "@keelson/types";
import { backUpForDeploys } from "./core/deploys.ts";
import { expireBackups } from "./core/expiry.ts";
import { inheritLabels } from "./core/labels.ts";
import { findLocation } from "./core/machines.ts";
import { migrate } from "./core/migration.ts";
import { startCheck } from "./core/off-site-checks.ts";
import { shrinkCaches, startPrune } from "./core/pruning.ts";
import { readPhase } from "./core/queue.ts";
import { recoverVolumes } from "./core/recovery.ts";
import { startBases, startScheduled } from "./core/schedule.ts";
import { shipLogs } from "./core/shipping.ts";
import { releaseClients } from "./core/start-order.ts";
import { noteChanges, saveStateIfDue } from "./core/state.ts";
import { stepOperation } from "./core/step.ts";
import { startTidy } from "./core/tidy.ts";
import { recordPeriods } from "./core/timeline.ts";
import { Transaction } from "./core/transaction.ts";
import { expireOperations, expireRestores, recordVolumes, refreshVolumes } from "./core/upkeep.ts";
import { saveReleases } from "./saved-releases.ts";
import { readSituation, type SituationContext } from "./situation.ts";

/** Each of these looks at all volumes and adds at most a few writes. A write starts the next round. */
const DUTIES = [
  recordVolumes,
  refreshVolumes,
  recordPeriods,
  noteChanges,
  startTidy,
  inheritLabels,
  recoverVolumes,
  releaseClients,
  backUpForDeploys,
  migrate,
  expireBackups,
  startPrune,
  shrinkCaches,
  shipLogs,
  startBases,
  saveStateIfDue,
  startScheduled,
  startCheck,
  expireOperations,
  expireRestores,
];
/** The duties run at most this often, however busy the registry is. */
const DUTY_MS = 200;
const URGENT_MS = 2_000;
const [BUSY_MS, IDLE_MS] = [500, 15_000];

/** Reports whether a later version has written volumes or operations that this one does not understand, and therefore must not get in the way of. */
export function hasUnreadable(view: ServiceView): boolean {
  const isOpen = ([id, { value }]: [string, { value: string }]) =>
    !view.get("operation", id) && parseJsonObject(value)?.["end"] === undefined;
  return (
    view.all("volume").size < view.fleet.serviceEntries("volume").size ||
    view.fleet.serviceEntries("operation").entries().some(isOpen)
  );
}

/** Carries out the operations on volumes during one term, and starts the ones that are due. `prepare` creates the backup key. */
export async function controlVolumes(
  context: SituationContext,
  term: Term,
  prepare: () => Promise<unknown>,
): Promise<void> {
  await Promise.all([runOperations(context, term), keepUp(context, term, prepare)]);
}

async function commit(term: Term, { conditions, writes }: Transaction): Promise<boolean> {
  return writes.length > 0 && (await term.commit(conditions, writes));
}

function runOperations(context: SituationContext, term: Term): Promise<void> {
  const { view, clock, logger } = context;
  let since = new Map<string, number>();
  return reconcileLoop(context, "operation on volumes", term.signal, async () => {
    const before = since;
    since = new Map();
    await runDuties(listOpen(view), async ({ id }) => {
      const operation = view.get("operation", id);
      if (
        operation === undefined ||
        operation.end !== undefined ||
        (operation.plan === undefined && hasUnreadable(view))
      )
        return;
      const nowMs = clock.monotonicMs();
      const measure = (fact: string) =>
        nowMs - since.getOrInsertComputed(`${id} ${fact}`, (key) => before.get(key) ?? nowMs);
      if (!(await commit(term, stepOperation(readSituation(context), operation, measure)))) return;
      const next = view.get("operation", id) ?? operation;
      // A log volume would add several lines every minute.
      if ((next.request.isLog || next.request.isCheck) && next.end?.isSuccess !== false) return;
      logger.info("operation has advanced", {
        id,
        kind: next.kind,
        subject: next.subject,
        phase: readPhase(next),
        result: next.end?.message,
      });
    });
    return listOpen(view).length > 0 ? BUSY_MS : IDLE_MS;
  });
}

function keepUp(context: SituationContext, term: Term, prepare: () => Promise<unknown>): Promise<void> {
  const { view, clock } = context;
  let lastMs = -Infinity;
  return reconcileLoop(context, "upkeep of volumes", term.signal, async () => {
    if (view.fleet.serviceEntries("volumes").size === 0) return IDLE_MS;
    if (hasUnreadable(view))
      throw new Error("a later release has written records of volumes that this one cannot read: upgrade this server");
    const restMs = lastMs + DUTY_MS - clock.monotonicMs();
    if (restMs > 0) return restMs;
    await prepare();
    const carryOut = async (duty: (typeof DUTIES)[number]) => {
      const change = new Transaction(view);
      duty(readSituation(context), change);
      await commit(term, change);
    };
    // A backup becomes a restore point only if its release has been saved.
    await runDuties([() => saveReleases(context, term), ...DUTIES.map((duty) => () => carryOut(duty))], (run) => run());
    lastMs = clock.monotonicMs();
    return view.single("backup")?.state.isUrgent === true && findLocation(view) !== undefined ? URGENT_MS : IDLE_MS;
  });
}
