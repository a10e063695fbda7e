import type { ServerResponse } from "node:http";
import { calculateQueueLength, QUEUE_MS } from "../core/limits.ts";

/** The requests that wait because the replicas of a service on this machine are at their connection limit. */
export class RequestQueue {
  readonly #waiting = new Set<() => boolean>();

  /** Calls `start` now and after each {@link advance}, until it returns true. Answers with 503 if the queue is full or the wait is too long. */
  add(response: ServerResponse, maxConnections: number, start: () => boolean): void {
    if (this.#waiting.size === 0 && start()) return;
    const refuse = () => void response.writeHead(503).end("the service is at its connection limit\n");
    if (this.#waiting.size >= calculateQueueLength(maxConnections)) return refuse();
    this.#waiting.add(start);
    const timer = setTimeout(() => this.#waiting.delete(start) && refuse(), QUEUE_MS);
    response.once("close", () => {
      clearTimeout(timer);
      this.#waiting.delete(start);
    });
  }

  /** Starts the oldest requests, as far as there is room. */
  advance(): void {
    for (const start of this.#waiting) {
      if (!start()) return;
      this.#waiting.delete(start);
    }
  }
}
