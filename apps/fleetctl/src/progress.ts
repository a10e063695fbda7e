import type { Io } from "./io.ts";

/** Intervals between lines of progress. Short work leaves no line in a log, so its output is the same every time. */
const LOG_INTERVAL_MS = 15_000;
const TERMINAL_INTERVAL_MS = 3_000;
const ERASE_LINE = "\r\u001b[K";

/** Shows the progress of long work on standard error. */
export class Progress {
  readonly #io: Io;
  readonly #terminal: NodeJS.WriteStream | undefined;
  readonly #startMs: number;
  #dueMs: number;

  /** @param mayRewrite whether a terminal shows a single line that changes. Call {@link clear} before any other output then. */
  constructor(io: Io, mayRewrite: boolean) {
    this.#io = io;
    this.#terminal = mayRewrite && io.isWatched ? io.streams?.stderr : undefined;
    this.#startMs = io.nowMs();
    this.#dueMs = this.#startMs + (io.isWatched ? 0 : LOG_INTERVAL_MS);
  }

  show(text: string): void {
    const nowMs = this.#io.nowMs();
    const line = `${text.replaceAll(/\p{Cc}/gu, " ")} (${Math.round((nowMs - this.#startMs) / 1_000)} s)`;
    // A line that wraps could not be erased.
    if (this.#terminal !== undefined)
      this.#terminal.write(ERASE_LINE + line.slice(0, (this.#terminal.columns || 80) - 1));
    else if (nowMs >= this.#dueMs) {
      this.#io.err(line);
      this.#dueMs = nowMs + (this.#io.isWatched ? TERMINAL_INTERVAL_MS : LOG_INTERVAL_MS);
    }
  }

  clear(): void {
    this.#terminal?.write(ERASE_LINE);
  }
}
