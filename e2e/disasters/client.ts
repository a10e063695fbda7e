// A client outside the cluster, which commits all the time and keeps the ledger.
import { setTimeout as delay } from "node:timers/promises";
import { formatErrorChain } from "@keelson/types";
import { Ledger, type State } from "./ledger.ts";
import { formatClock, type Site } from "./site.ts";

const PAUSE_MS = 250;
/** The timeline shows a longer time without commits. */
const GAP_MS = 3_000;

export function describeState(state: State): string {
  return state === undefined ? "no commit" : `commit ${state.id} of ${formatClock(state.acknowledgedMs)}`;
}

export class Client {
  readonly ledger = new Ledger();
  readonly faults: string[] = [];
  readonly #site: Site;
  #attempts = 0;
  #isWanted = false;
  #running: Promise<void> | undefined;

  constructor(site: Site) {
    this.#site = site;
  }

  start(): void {
    this.#isWanted = true;
    this.#running ??= this.#run();
  }

  async stop(): Promise<void> {
    this.#isWanted = false;
    await this.#running;
    this.#running = undefined;
  }

  async #run(): Promise<void> {
    while (this.#isWanted) {
      await this.#commit().catch((error: unknown) => {
        this.faults.push(formatErrorChain(error));
        this.#isWanted = false;
      });
      await delay(PAUSE_MS);
    }
  }

  async #commit(): Promise<void> {
    const id = ++this.#attempts;
    const sentMs = Date.now();
    // The query sees the table as it was before the insert.
    const sql = `WITH added AS (INSERT INTO commits VALUES (${id})) SELECT id FROM commits ORDER BY id`;
    const rows = await this.#site.query(sql).catch(() => undefined);
    if (rows === undefined) return;
    const acknowledgedMs = Date.now();
    const gapMs = acknowledgedMs - (this.ledger.last?.acknowledgedMs ?? acknowledgedMs);
    if (gapMs > GAP_MS) this.#site.note("client", `commits again after ${Math.round(gapMs / 1_000)} s`);
    const parent = this.ledger.identify(rows.map(Number));
    const jump = this.ledger.add({ id, sentMs, acknowledgedMs, parent });
    if (jump !== undefined)
      this.#site.note("client", `finds ${describeState(parent)} instead of ${describeState(jump.before)}`);
  }
}
