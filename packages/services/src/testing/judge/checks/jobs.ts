// How often jobs and one-off commands run.
import { isJob } from "../file.ts";
import { type Check, isProjectRestore, type Model, type Rest, type Typed } from "../model.ts";
import type { Unit } from "../observation.ts";
import { demand } from "../promises.ts";

const identify = (name: string, version: number): string => `${name} v${version}`;

export class JobCheck implements Check {
  readonly #model: Model;
  readonly #oneOffs = new Set<string>();
  readonly #succeeded = new Set<string>();
  /** The jobs that had succeeded when the user rolled back or restored, and that no deploy has asked for since. */
  readonly #abandoned = new Set<string>();
  /** The number of runs that the user has asked for, and that have not happened yet. */
  readonly #requests = new Map<string, { name: string; count: number }>();

  constructor(model: Model) {
    this.#model = model;
  }

  onAccepted({ command, answer }: Typed): void {
    const { verb, words, file } = command;
    for (const { name, version } of file.filter(isJob)) this.#request(name, version);
    // As under Docker, a start runs the containers again that have ended.
    const isStarted = (name: string) => verb === "start" || (verb === "scale" && words[0] === name);
    for (const { name, version } of this.#model.deployed.filter(isJob))
      if (isStarted(name)) this.#request(name, version);
    const isRolledBack = verb === "rollback" && answer.isUnchanged !== true;
    const isRestored = isProjectRestore(command) && words.length === 0;
    if (isRolledBack || isRestored) for (const job of this.#succeeded) this.#abandoned.add(job);
    if (verb !== "secret") return;
    // A job that uses the secret runs again, unless the project has left its release.
    for (const { name, version, keys } of this.#model.deployed.filter(isJob))
      if (keys.secret !== undefined && !this.#abandoned.has(identify(name, version))) this.#request(name, version);
  }

  onStart({ kind, name, service, version, isBroken }: Unit): void {
    if (kind === "one-off") {
      demand(!this.#oneOffs.has(name), "command-once", `${name} starts a second time`);
      this.#oneOffs.add(name);
    }
    if (kind !== "job" || isBroken) return;
    const job = identify(service, version);
    const request = this.#requests.get(job);
    if (request !== undefined && request.count > 0) request.count--;
    else
      demand(!this.#succeeded.has(job), this.#abandoned.has(job) ? "abandoned-job" : "job-once", `${job} runs again`);
    this.#succeeded.add(job);
  }

  verify({ typed, now }: Rest): void {
    for (const { name, version } of typed.flatMap(({ command }) => command.file.filter(isJob))) {
      const status = now.services.get(name);
      if (typed.length > 1 || status?.phase !== "deployed") continue;
      demand(
        this.#succeeded.has(identify(name, version)),
        "effect",
        `${name} is deployed, but v${version} has not run`,
      );
    }
  }

  learn({ now }: Rest): void {
    for (const [job, { name }] of this.#requests)
      if (now.services.get(name)?.phase === "deployed") this.#requests.delete(job);
  }

  #request(name: string, version: number): void {
    const job = identify(name, version);
    this.#requests.getOrInsert(job, { name, count: 0 }).count++;
    this.#abandoned.delete(job);
  }
}
