// The cluster watches a new replica only for a few seconds. A migration that fails after half a minute passes that, and so does a worker that
// cannot reach its queue. A deploy that sees such an exit while it waits for other services must not report success without another look.
import type { ServiceEntity } from "@keelson/services/client";
import { CommandError, type Context } from "../io.ts";
import { POLL_MAX_MS, patiently } from "../wait.ts";

/** A replica has recovered when it has not exited for this long. */
const CALM_MS = 45_000;
/** This many further exits make the deploy fail. The first may be that of a process which started before its database was ready. */
const LOOP_EXITS = 2;

interface Exits {
  readonly service: string;
  readonly count: number;
  /** How and when the replica last exited. */
  readonly reason: string;
  readonly atMs: number;
}

/** Counts the exits of replicas whose services the cluster already considers deployed. */
export class LateExits {
  readonly #context: Context;
  readonly #names: ReadonlySet<string>;
  readonly #byUnit = new Map<string, Exits>();
  /** The replicas that had no process at the last look. */
  #down = new Set<string>();

  constructor(context: Context, names: readonly string[]) {
    this.#context = context;
    this.#names = new Set(names);
  }

  /** Takes the current state of services, and ignores those that are not part of this deploy. */
  note(services: readonly ServiceEntity[]): void {
    const wasDown = this.#down;
    this.#down = new Set();
    for (const { name, phase, job, replicas } of services) {
      if (!this.#names.has(name) || phase !== "deployed" || job !== undefined) continue;
      for (const { unit, exit } of replicas) {
        if (exit === undefined) continue;
        this.#down.add(unit);
        if (wasDown.has(unit)) continue;
        const count = (this.#byUnit.get(unit)?.count ?? 0) + 1;
        this.#byUnit.set(unit, { service: name, count, reason: exit, atMs: this.#context.io.nowMs() });
      }
    }
  }

  /** Watches the replicas that have exited, and reports whether all have recovered. Returns at once if there are none. @throws CommandError */
  async awaitRecovery(): Promise<boolean> {
    const { io, services } = this.#context;
    const before = new Map(this.#byUnit);
    const isRecent = ({ atMs }: Exits) => io.nowMs() - atMs < CALM_MS;
    const hasFailed = ([unit, exits]: [string, Exits]) =>
      exits.count - (before.get(unit)?.count ?? 0) >= LOOP_EXITS || (this.#down.has(unit) && !isRecent(exits));
    for (const { service, reason } of [...before.values()].filter(isRecent))
      io.out(`${service}: a replica ${reason} after it was ready; waiting to see whether it recovers\n`);
    while ([...this.#byUnit.values()].some(isRecent) && ![...this.#byUnit].some(hasFailed)) {
      await io.sleep(POLL_MAX_MS);
      if (io.signal.aborted) throw new CommandError("interrupted; the deploy itself is complete", 130);
      this.note(await patiently(io, Number.POSITIVE_INFINITY, () => services.services()));
    }
    const failed = [...this.#byUnit].filter(hasFailed);
    for (const [unit, { service, reason }] of failed)
      io.err(
        `${service}: ${unit} ${reason}, and does not stay ready. Nothing was reverted (see: fleetctl journal ${service})`,
      );
    return failed.length === 0;
  }
}
