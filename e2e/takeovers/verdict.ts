import { type Difference, formatDifference } from "./comparison.ts";
import { formatComposeFile } from "./compose-file.ts";
import type { Project } from "./model.ts";

/** How many differences of one moment a report shows. */
const SHOWN = 12;

/** Collects how one project has fared. */
export class Verdict {
  readonly project: Project;
  /** The output of the takeover, if that has refused the project. */
  refusal: string | undefined;
  /** Whether a command has failed, after which the further steps make no sense. */
  hasFailed = false;
  readonly #faults: string[] = [];
  readonly #reportedKeys = new Set<string>();

  constructor(project: Project) {
    this.project = project;
  }

  get result(): "same" | "refused" | "different" {
    if (this.#faults.length > 0) return "different";
    return this.refusal === undefined ? "same" : "refused";
  }

  /** Reports whether no earlier step has shown this difference. */
  isNew({ key }: Difference): boolean {
    return !this.#reportedKeys.has(key);
  }

  addDifferences(moment: string, differences: readonly Difference[]): void {
    const fresh = differences.filter((difference) => this.isNew(difference));
    if (fresh.length === 0) return;
    for (const { key } of fresh) this.#reportedKeys.add(key);
    // One lost directory makes many differences, which must not crowd out those of services and ports.
    const isOfFile = ({ key }: Difference) => key.includes(": /");
    const ordered = fresh.toSorted((a, b) => Number(isOfFile(a)) - Number(isOfFile(b)));
    const lines = ordered.slice(0, SHOWN).map(formatDifference);
    if (fresh.length > SHOWN) lines.push(`and ${fresh.length - SHOWN} more`);
    this.#faults.push(`${moment}:\n  ${lines.join("\n  ")}`);
  }

  addFailure(step: string, output: string): void {
    this.hasFailed = true;
    this.#faults.push(`${step} has failed:\n${output}`);
  }

  format(): string {
    const { name, directory, obstacle } = this.project;
    const title = `${name} in ${directory} (${obstacle ?? "no obstacle"}): ${this.result}`;
    const lines = [title];
    if (this.refusal !== undefined) lines.push(this.refusal.trimEnd());
    if (this.#faults.length > 0) lines.push(formatComposeFile(this.project, 1), ...this.#faults);
    return lines.join("\n");
  }
}
