import type { Config } from "../schema.ts";
import type { NodeChange } from "./node-changes.ts";
import type { UnitState, WantedNode } from "./state.ts";
import { mentions, type UnitPath, unitOfPath } from "./unit-names.ts";

const RUNNING = ["active", "activating", "reloading", "failed"];
const ENABLED = ["enabled", "enabled-runtime"];
const CONTAINERS = "/etc/containers/systemd/";

export interface UnitInput {
  readonly last: Config;
  readonly next: Config;
  /** What the machine shall have at each path. */
  readonly wanted: ReadonlyMap<string, WantedNode>;
  readonly units: readonly UnitState[];
  /** Names of the units that the system has itself. */
  readonly ownUnits: ReadonlySet<string>;
}

/** What is known of the units of a machine: from systemd, and from its configuration. */
export class Units {
  readonly #input: UnitInput;

  constructor(input: UnitInput) {
    this.#input = input;
  }

  state(name: string): UnitState | undefined {
    return this.#input.units.find(({ names }) => names.includes(name));
  }

  isRunning(name: string): boolean {
    return RUNNING.includes(this.state(name)?.activity ?? "");
  }

  isEnabled(name: string): boolean {
    return ENABLED.includes(this.state(name)?.fileState ?? "");
  }

  /** Reports whether a unit that exists is not enabled yet. Templates have no state, so it follows from what was applied. */
  isDisabled(name: string): boolean {
    const fileState = this.state(name)?.fileState ?? "";
    if (fileState !== "") return ["disabled", "masked"].includes(fileState);
    return (
      !name.includes("@.") || !this.#input.last.systemd.units.some((one) => one.name === name && one.enabled === true)
    );
  }

  /** Reports whether a unit has a file, and not only a generated one. */
  hasFile(name: string): boolean {
    const { ownUnits, wanted } = this.#input;
    const template = name.replace(/@[^.]+\./, "@.");
    const isWritten = [name, template].some((one) => ownUnits.has(one) || wanted.has(`/etc/systemd/system/${one}`));
    return isWritten || (this.state(name)?.files.length ?? 0) > 0;
  }

  /** Returns the unit to which a file belongs. systemd knows the service of a container's file. */
  unitOf({ path, wanted }: NodeChange): UnitPath | undefined {
    const own = unitOfPath(path, wanted?.text);
    const service =
      path.startsWith(CONTAINERS) && this.#input.units.find(({ files }) => files.includes(path))?.names[0];
    return own === undefined || service === false || service === undefined ? own : { ...own, unit: service };
  }

  /** Reports whether a unit is started when the machine starts: because it is enabled, or because its container's file says so. */
  isStarted(name: string): boolean {
    const { next } = this.#input;
    const unit = next.systemd.units.find((one) => one.name === name);
    if (unit?.enabled !== undefined) return unit.enabled;
    return this.isEnabled(name) || /^(?:Wanted|Required)By=/m.test(this.containerFile(name) ?? "");
  }

  /** Returns the file of a container that is a unit. */
  containerFile(name: string): string | undefined {
    const isIt = ([path, { text }]: readonly [string, WantedNode]) =>
      path.startsWith(CONTAINERS) && unitOfPath(path, text)?.unit === name;
    return [...this.#input.wanted].find(isIt)?.[1].text;
  }

  /** Returns the services of containers whose files name a path, or the directory that has it. */
  containersWith(path: string): readonly string[] {
    const folder = path.slice(0, path.lastIndexOf("/"));
    // Top-level directories have files of everybody.
    const names = folder.lastIndexOf("/") > 0 ? [path, folder] : [path];
    return [...this.#input.wanted].flatMap(([file, { text = "" }]) => {
      const unit = file.startsWith(CONTAINERS) ? unitOfPath(file, text) : undefined;
      return unit !== undefined && names.some((name) => mentions(text, name)) ? [unit.unit] : [];
    });
  }
}
