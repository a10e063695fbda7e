import { orderCommands } from "./commands.ts";
import type { NodeChange } from "./node-changes.ts";
import { effectsOfPath } from "./path-effects.ts";
import type { Command } from "./state.ts";
import { instancesOf, mentions } from "./unit-names.ts";
import { type UnitInput, Units } from "./units.ts";

/** Units that hold the system together: a restart would end sessions or the connection to systemd. */
const FIXED = /^(?:dbus|dbus-broker|systemd-logind|user@\d+)\.(?:service|socket)$/;
/** Units without a process: systemd takes their new settings when it reloads. */
const PASSIVE = /\.(?:target|slice|scope|device)$/;

export interface EffectInput extends UnitInput {
  readonly changes: readonly NodeChange[];
  /** The unit that runs this program. */
  readonly self: string | undefined;
}

export interface Effects {
  readonly commands: readonly Command[];
  /** What happens only at the next start of the machine. */
  readonly later: readonly string[];
  /** Units that are to be enabled and do not exist. */
  readonly missing: readonly string[];
}

/** Returns the commands that make changed files take effect. Units that no change affects stay as they are. */
export function effectsOf(input: EffectInput): Effects {
  const changes = input.changes.filter(({ does }) => does !== "keep");
  const byPath = changes.flatMap(effectsOfPath);
  const units = new UnitEffects(input);
  const known = new Units(input);
  for (const change of changes) units.add(change);
  for (const { units: readers = [] } of byPath) for (const unit of readers) units.restart(unit);
  for (const { waiting = [] } of byPath) for (const unit of waiting) units.startEnabled(unit);
  units.addPresets();
  return {
    commands: orderCommands([
      ...byPath.flatMap(({ commands = [], needs }) => (needs === undefined || known.isRunning(needs) ? commands : [])),
      ...units.commands,
    ]),
    later: [...new Set([...byPath.flatMap(({ later }) => later ?? []), ...units.later])],
    missing: units.missing,
  };
}

class UnitEffects {
  readonly commands: Command[] = [];
  readonly later: string[] = [];
  readonly missing: string[] = [];
  readonly #input: EffectInput;
  readonly #units: Units;

  constructor(input: EffectInput) {
    this.#input = input;
    this.#units = new Units(input);
  }

  /** Adds what a changed file does to units: its own, and those that name the file. */
  add(change: NodeChange): void {
    const { path, does, wanted } = change;
    const { units } = this.#input;
    const own = this.#units.unitOf(change);
    if (own === undefined) {
      for (const { names, settings } of units) if (mentions(settings, path)) this.restart(names[0] ?? "");
      for (const service of this.#units.containersWith(path)) this.restart(service);
      return;
    }
    const isMasked = wanted?.target === "/dev/null";
    for (const unit of instancesOf(own.unit, units)) {
      if (own.is === "link") {
        if (does !== "remove") this.#start(unit);
      } else if (isMasked) this.#stop(unit);
      else if (does === "remove" && own.is === "main" && !this.#input.ownUnits.has(unit)) this.#end(unit);
      else this.restart(unit, this.#units.isStarted(unit));
    }
  }

  /** Restarts a unit that runs, and starts one that shall run. */
  restart(name: string, isStarted = false): void {
    if (!this.#units.isRunning(name)) return isStarted ? this.#start(name) : undefined;
    this.#run("restart", name);
    // A socket cannot be opened again while its service runs.
    if (name.endsWith(".socket")) this.restart(name.replace(/socket$/, "service"));
  }

  startEnabled(name: string): void {
    if (this.#units.isStarted(name)) this.#start(name);
  }

  #start(name: string): void {
    if (!this.#units.isRunning(name) || this.#units.state(name)?.activity === "failed") this.#run("start", name);
  }

  #stop(name: string): void {
    if (this.#units.isRunning(name)) this.#run("stop", name);
  }

  /** Ends a unit that no longer exists. */
  #end(name: string): void {
    this.#stop(name);
    if (this.#units.isEnabled(name)) this.commands.push(["systemctl", "disable", name]);
  }

  #run(verb: "restart" | "start" | "stop", name: string): void {
    const unit = this.#units.state(name)?.names[0] ?? name;
    if (PASSIVE.test(unit)) return;
    if (FIXED.test(unit)) this.later.push(`new settings of ${unit}`);
    else if (unit === this.#input.self) this.later.push(`${verb} of ${unit}, which runs this command`);
    else this.commands.push(["systemctl", verb, unit]);
  }

  /** Enables and disables what the configuration says, and gives units that it no longer names to the presets of the system. */
  addPresets(): void {
    const { last, next, ownUnits, wanted } = this.#input;
    const named = new Map(next.systemd.units.map((unit) => [unit.name, unit]));
    for (const { name, enabled, mask } of named.values()) {
      if (enabled === undefined || mask === true) continue;
      if (enabled && !this.#units.hasFile(name)) {
        if (this.#units.containerFile(name) !== undefined) this.#start(name);
        else this.missing.push(name);
      } else if (enabled && this.#units.isDisabled(name)) {
        this.commands.push(["systemctl", "enable", name]);
        this.#start(name);
      } else if (!enabled && this.#units.isEnabled(name)) {
        this.commands.push(["systemctl", "disable", name]);
        this.#stop(name);
      }
    }
    for (const { name, enabled } of last.systemd.units) {
      const isLeft = enabled !== undefined && named.get(name)?.enabled === undefined && named.get(name)?.mask !== true;
      if (!isLeft || !(ownUnits.has(name) || wanted.has(`/etc/systemd/system/${name}`))) continue;
      this.commands.push(["systemctl", "preset", name]);
      this.later.push(`${name} runs or not, as the presets of the system say`);
    }
  }
}
