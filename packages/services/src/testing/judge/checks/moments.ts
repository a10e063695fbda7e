// Whether a database with a log returns to the moment that its user asks for.
import type { Cluster } from "../cluster.ts";
import { type Ledger, ROWS_PATH } from "../ledger.ts";
import { type Check, findOnly, hasSucceeded, type Model, type Rest, type Typed } from "../model.ts";
import { isServing, isSettled, type Observation } from "../observation.ts";
import { demand } from "../promises.ts";

const DAY_MS = 86_400_000;
/** The last commits before a restore are only in its old copy. */
const UNSHIPPED_MS = 120_000;

export class MomentCheck implements Check {
  readonly #cluster: Cluster;
  readonly #model: Model;
  readonly #ledger: Ledger;
  /** The noted times at which no command was under way, and the database had a backup since its last restore. */
  #promised: number[] = [];
  #replacedMs = 0;

  constructor(cluster: Cluster, model: Model, ledger: Ledger) {
    this.#cluster = cluster;
    this.#model = model;
    this.#ledger = ledger;
  }

  onAccepted({ command, before, wasAtRest }: Typed): void {
    const { nowMs } = this.#cluster;
    if (command.verb === "mark" && wasAtRest && this.#isLogging(before)) this.#promised.push(nowMs);
    if (command.verb !== "restore" && command.verb !== "undo") return;
    this.#promised = this.#promised.filter((ms) => nowMs - ms > UNSHIPPED_MS);
    this.#replacedMs = nowMs;
  }

  onRefused({ answer, wasAtRest }: Typed): void {
    const { wantedMs = 0, refusal } = answer;
    const cluster = this.#cluster;
    const isPromised = this.#promised.includes(wantedMs) && cluster.nowMs - wantedMs < 29 * DAY_MS;
    const hasExcuse = !wasAtRest || cluster.lacksMachines || cluster.isOffSiteDown || cluster.hasFullDisks;
    demand(!isPromised || hasExcuse, "any-second", `the restore was refused: ${refusal}`);
  }

  verify(rest: Rest): void {
    const only = findOnly(rest);
    const wantedMs = only?.answer.wantedMs;
    if (only === undefined || wantedMs === undefined || !hasSucceeded(only, rest.now)) return;
    if (this.#model.latest.get("db")?.keys.log === undefined || !isServing(rest.now, "db")) return;
    // A time that the user has only just noted means the newest data.
    if (this.#replacedMs - wantedMs < 1_000) return;
    const { restoredRows } = this.#ledger;
    const distanceMs = Math.abs(wantedMs - this.#ledger.findWriteTime(restoredRows));
    const isExact = restoredRows === this.#ledger.findContent(ROWS_PATH, wantedMs);
    demand(isExact || distanceMs <= 1_500, "any-second", `the rows are from ${Math.round(distanceMs / 1_000)} s away`);
  }

  #isLogging(seen: Observation): boolean {
    const hasBase = seen.backups.some(
      ({ volume, atMs, isConsistent }) => ROWS_PATH.endsWith(`/${volume}`) && isConsistent && atMs > this.#replacedMs,
    );
    return hasBase && isServing(seen, "db") && [...seen.services.values()].every(isSettled);
  }
}
