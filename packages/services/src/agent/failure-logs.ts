import type { UnitName } from "@keelson/types";
import type { UnitManager } from "@keelson/unit";

const LINES = 20;
const KEPT_MAX = 100;
const TIMEOUT_MS = 5_000;

/** Keeps the last output of replicas that failed, since a revert removes them before `fleetctl deploy` can ask. It is not written to etcd. */
export class FailureLogs {
  readonly #manager: UnitManager;
  readonly #kept = new Map<UnitName, { readonly project: string; readonly lines: readonly string[] }>();
  /** The last line before each replica's start. What precedes it is of earlier revisions. */
  readonly #marks = new Map<UnitName, string | undefined>();

  constructor(manager: UnitManager) {
    this.#manager = manager;
  }

  async noteStart(unit: UnitName): Promise<void> {
    this.#marks.set(unit, (await this.#journal(unit, 1)).at(-1));
  }

  noteRemoval(unit: UnitName): void {
    this.#marks.delete(unit);
  }

  async keep(unit: UnitName, project: string): Promise<void> {
    const lines = await this.current(unit);
    this.#kept.delete(unit);
    this.#kept.set(unit, { project, lines });
    for (const oldest of [...this.#kept.keys()].slice(0, -KEPT_MAX)) this.#kept.delete(oldest);
  }

  /** `project` is the one that has the unit's name now. It must not read the output of an earlier one. */
  kept(unit: UnitName, project: string | undefined): readonly string[] {
    const kept = this.#kept.get(unit);
    return kept !== undefined && kept.project === project ? kept.lines : [];
  }

  async current(unit: UnitName): Promise<string[]> {
    const lines = await this.#journal(unit, LINES);
    return lines.slice(lines.lastIndexOf(this.#marks.get(unit) ?? "") + 1);
  }

  async #journal(unit: UnitName, lines: number): Promise<string[]> {
    // The failure is reported without them.
    return await Array.fromAsync(this.#manager.journal(unit, { lines, signal: AbortSignal.timeout(TIMEOUT_MS) })).catch(
      () => [],
    );
  }
}
