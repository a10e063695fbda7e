import type { Logger } from "@keelson/types";

const INTERVAL_MS = 60_000;
/** Maximum number of different refusals that are logged in one interval. */
const KINDS_MAX = 20;

/** Logs refusals that strangers can cause at will: each kind once a minute, and then how often it has occurred. */
export class RefusalLog {
  readonly #logger: Logger;
  readonly #message: string;
  readonly #kinds = new Set<string>();
  #skipped = 0;

  constructor(logger: Logger, message: string) {
    this.#logger = logger;
    this.#message = message;
  }

  /** @param kind what makes two refusals the same, such as host and reason */
  warn(kind: string, fields: Readonly<Record<string, unknown>>): void {
    if (this.#kinds.size === 0) setTimeout(() => this.#summarize(), INTERVAL_MS).unref();
    if (this.#kinds.has(kind) || this.#kinds.size >= KINDS_MAX) {
      this.#skipped++;
      return;
    }
    this.#kinds.add(kind);
    this.#logger.warn(this.#message, fields);
  }

  #summarize(): void {
    if (this.#skipped > 0) this.#logger.warn(this.#message, { repeated: this.#skipped, within: "1m" });
    this.#kinds.clear();
    this.#skipped = 0;
  }
}
