// The order in which one command replaces services that need each other.
import { type Check, findOnly, hasSucceeded, type Model, type Rest, type Typed } from "../model.ts";
import type { Unit } from "../observation.ts";
import { demand } from "../promises.ts";

const VERBS = ["deploy", "rollback", "secret"];

const isSame = (a: Unit, b: Unit): boolean =>
  a.service === b.service && a.version === b.version && a.secret === b.secret;

export class StartOrderCheck implements Check {
  readonly #model: Model;
  /** The replicas that have started since the last rest. */
  #started: Unit[] = [];
  /** Version 0.5.0 stored no dependencies, so the cluster learns those of a service only with its next deploy. */
  #unrecorded = new Set<string>();

  constructor(model: Model) {
    this.#model = model;
  }

  onAccepted({ command, before }: Typed): void {
    if (command.verb === "upgrade") this.#unrecorded = new Set(before.services.keys());
    for (const { name } of command.file) this.#unrecorded.delete(name);
  }

  onStart(unit: Unit): void {
    if (unit.kind === "server") this.#started.push(unit);
  }

  verify(rest: Rest): void {
    const only = findOnly(rest);
    if (only === undefined || rest.hasCrashed || !VERBS.includes(only.command.verb)) return;
    if (!hasSucceeded(only, rest.now)) return;
    const changed = this.#started.filter((unit) => !only.before.units.some((earlier) => isSame(earlier, unit)));
    const order = [...new Set(changed.map(({ service }) => service))];
    for (const [position, service] of order.entries()) {
      const late = order.slice(position + 1).find((other) => this.#listNeeded(service).includes(other));
      demand(late === undefined, "start-order", `${service} has started before ${late}`);
    }
  }

  learn(): void {
    this.#started = [];
  }

  /** Returns the services that every version of a service names in its file. */
  #listNeeded(service: string): readonly string[] {
    if (this.#unrecorded.has(service)) return [];
    const [first = [], ...others] = this.#model.listFiles(service).map(({ keys }) => keys.after ?? []);
    return first.filter((name) => others.every((names) => names.includes(name)));
  }
}
