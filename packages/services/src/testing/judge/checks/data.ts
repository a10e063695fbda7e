// Whether each service finds its data, and is alone with it.
import type { Cluster } from "../cluster.ts";
import { locateVolume } from "../file.ts";
import type { Ledger } from "../ledger.ts";
import { type Check, findOnly, hasSucceeded, listDoomed, type Rest, type Typed } from "../model.ts";
import type { Unit } from "../observation.ts";
import { demand } from "../promises.ts";

/** `db2` is a new name for `db`. */
const isRenamed = (a: string, b: string): boolean => a.replace(/\d+$/, "") === b.replace(/\d+$/, "");

export class DataCheck implements Check {
  readonly #cluster: Cluster;
  readonly #ledger: Ledger;
  /** The directory in which each service keeps its /data. */
  readonly #homes = new Map<string, string>();

  constructor(cluster: Cluster, ledger: Ledger) {
    this.#cluster = cluster;
    this.#ledger = ledger;
  }

  onAccepted(typed: Typed): void {
    const { command, answer } = typed;
    for (const doomed of listDoomed(typed)) {
      const home = this.#homes.get(doomed);
      const heir = command.file.find(({ name }) => isRenamed(name, doomed));
      if (home !== undefined && heir !== undefined) this.#homes.set(heir.name, home);
      else this.#homes.delete(doomed);
    }
    for (const { volume, snapshot } of answer.restored ?? [])
      this.#ledger.allowReturn(locateVolume(volume), Number(snapshot));
    for (const path of this.#ledger.paths) {
      if (command.verb === "undo") this.#ledger.allowReturn(path, "undoable");
      // The cluster chooses the backups from which it replays a log.
      const hasLog = path.endsWith("_log") || this.#ledger.paths.includes(`${path}_log`);
      if (command.verb === "restore" && (hasLog || answer.wantedMs !== undefined))
        this.#ledger.allowReturn(path, "anything");
    }
  }

  onStart(unit: Unit): void {
    if (unit.kind !== "server") return;
    const path = unit.mounts.get("/data");
    const home = this.#homes.get(unit.service) ?? path;
    demand(path === home, "data-kept", `${unit.name} starts with ${path} as /data, but its data is in ${home}`);
    if (path === undefined) return this.#ledger.write(unit);
    this.#homes.set(unit.service, path);
    const rival = this.#cluster.listUnits().find((one) => one.kind === "server" && one.mounts.get("/data") === path);
    demand(rival === undefined, "one-writer", `${unit.name} starts while ${rival?.name} writes to ${path}`);
    this.#ledger.write(unit);
  }

  verify(rest: Rest): void {
    const only = findOnly(rest);
    const last = only ?? rest.typed.find(({ command }) => command.verb === "restore");
    if (last === undefined || !hasSucceeded(last, rest.now)) return;
    const { verb, words } = last.command;
    // A second restore may replace the first one before the application has seen its data.
    const isAlone = rest.typed.filter(({ answer }) => answer.operation !== undefined).length === 1;
    for (const { volume } of isAlone ? (last.answer.restored ?? []) : [])
      demand(this.#ledger.isRestored(locateVolume(volume)), "effect", `${volume} does not have the restored data`);
    if (verb !== "move") return;
    const [service, target] = words;
    const stray = rest.now.units.find((unit) => unit.service === service && unit.machineId !== target);
    demand(stray === undefined, "effect", `${stray?.name} runs on ${stray?.machineId} after its move to ${target}`);
  }

  learn(): void {
    this.#ledger.endRestores();
  }
}
