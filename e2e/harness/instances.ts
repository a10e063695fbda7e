import { setTimeout as delay } from "node:timers/promises";
import { run } from "@keelson/host/command";
import type { Timeline } from "./timeline.ts";

/** Place at which an instance of a service may answer. */
export interface Target {
  readonly instance: string;
  readonly machine: string;
  readonly url: string;
}

const EVERY_MS = 1_000;
/** An emulated machine that is busy answers within this time. */
const ANSWER_S = 10;

/** Asks all instances of a web service continuously, from a network namespace. The timeline gets each change of those that answer. */
export class InstanceCounter implements AsyncDisposable {
  /** Number of instances that answered, for each round. */
  readonly counts: number[] = [];
  /** Each instance that has answered with its machine, such as `web@1 on m2`. */
  readonly seen = new Set<string>();
  readonly #namespace: string;
  readonly #running: Promise<void>;
  #isStopped = false;

  constructor(namespace: string, timeline: Timeline, targets: () => readonly Target[]) {
    this.#namespace = namespace;
    this.#running = this.#run(timeline, targets);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isStopped = true;
    await this.#running;
  }

  async #run(timeline: Timeline, targets: () => readonly Target[]): Promise<void> {
    for (let last = ""; !this.#isStopped; await delay(EVERY_MS)) {
      const all = targets();
      const answers = await Promise.all(all.map(({ url }) => this.#answers(url)));
      const up = all.filter((_, i) => answers[i]);
      const count = new Set(up.map(({ instance }) => instance)).size;
      const places = up.map(({ instance, machine }) => `${instance} on ${machine}`).toSorted();
      const text = `${count} answer: ${places.join(", ")}`;
      if (text !== last) timeline.add("client", text);
      last = text;
      this.counts.push(count);
      for (const place of places) this.seen.add(place);
    }
  }

  async #answers(url: string): Promise<boolean> {
    const get = ["timeout", String(ANSWER_S), "busybox", "wget", "-Y", "off", "-qO-", url];
    const { exitCode } = await run(["nsenter", `--net=/run/netns/${this.#namespace}`, ...get], { check: false });
    return exitCode === 0;
  }
}
