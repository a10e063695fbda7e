import { SystemClock } from "@keelson/log";
import { formatDuration, sleep } from "@keelson/types";
import { SourceError } from "./found.ts";

const MESSAGE_MS = 10_000;
const LOOK_MS = 250;

export interface SearchOptions {
  readonly signal?: AbortSignal | undefined;
  readonly log: (message: string) => void;
  /** Timeout for all sources together. Default: none, since a cloud may need a while to start its services. */
  readonly timeoutMs?: number | undefined;
}

/** Waits for disks and servers: says every 10 s for what, and ends after the timeout of the whole search. */
export class Search implements Disposable {
  readonly log: (message: string) => void;
  /** Aborts at the timeout, with an error that says what was missing. */
  readonly signal: AbortSignal;
  /** What is going on, for the messages. */
  status = "";
  readonly #clock = new SystemClock();
  readonly #limit = new AbortController();
  readonly #given: AbortSignal | undefined;
  readonly #timers: readonly Disposable[];

  constructor({ signal, log, timeoutMs }: SearchOptions) {
    this.log = log;
    this.#given = signal;
    this.signal = AbortSignal.any([this.#limit.signal, ...(signal === undefined ? [] : [signal])]);
    let waitedMs = 0;
    const say = () => log(`${this.status} (for ${formatDuration((waitedMs += MESSAGE_MS))})`);
    const end = (ms: number) =>
      this.#limit.abort(new SourceError(`found no configuration within ${formatDuration(ms)}: ${this.status}`));
    this.#timers = [
      this.#clock.every(MESSAGE_MS, say),
      ...(timeoutMs === undefined ? [] : [this.#clock.after(timeoutMs, () => end(timeoutMs))]),
    ];
  }

  [Symbol.dispose](): void {
    for (const timer of this.#timers) timer[Symbol.dispose]();
  }

  /** Waits until something is there, such as a disk that the kernel finds later. Returns whether it is. */
  async appears(what: string, limitMs: number, isThere: () => boolean): Promise<boolean> {
    this.status = `waiting for ${what}`;
    for (let waitedMs = 0; !isThere(); waitedMs += LOOK_MS) {
      if (waitedMs >= limitMs || this.#limit.signal.aborted) return false;
      await sleep(this.#clock, LOOK_MS, this.signal);
      this.#given?.throwIfAborted();
    }
    return true;
  }
}
