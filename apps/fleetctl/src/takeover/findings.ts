import { CommandError } from "../io.ts";

/** Containers choose the names of their files, which must not control the terminal. */
const hideControls = (text: string): string => text.replaceAll(/\p{Cc}/gu, "?");

/** What a takeover will do with the things that Docker has, and which of them it refuses. */
export class Findings {
  readonly #steps = new Set<string>();
  readonly #problems = new Set<string>();

  get steps(): string[] {
    return [...this.#steps];
  }

  get problems(): string[] {
    return [...this.#problems];
  }

  /** Adds a line to the plan. */
  plan(step: string): void {
    this.#steps.add(hideControls(step));
  }

  refuse(problem: string): void {
    this.#problems.add(hideControls(problem));
  }

  /** @throws CommandError with all problems */
  check(): void {
    if (this.#problems.size > 0) throw new CommandError(this.problems.join("\n"));
  }
}
