import { CoreError } from "@keelson/types";

export interface Place {
  readonly path: string;
  readonly line: number;
}

/** A project cannot be read. The message has a line for each problem. */
export class ComposeError extends CoreError<"ERR_COMPOSE"> {
  readonly code = "ERR_COMPOSE";
}

/** The problems of a project, which are reported together. One in an anchor is listed once. */
export class Report {
  readonly errors = new Set<string>();
  readonly warnings = new Set<string>();
  /** The warnings that the files may let strangers in, or lose data. Every deploy repeats them. */
  readonly risks = new Set<string>();
  /** The warnings that requests which a proxy has served would no longer arrive. A takeover refuses them. */
  readonly losses = new Set<string>();
  /** The keys that are left out without harm, by their warnings. */
  readonly #omissions = new Map<string, string>();

  /** The warnings, with a single line for all harmless omissions. */
  get summary(): string[] {
    const keys = [...new Set(this.#omissions.values())].join(", ");
    return [
      ...[...this.warnings].filter((warning) => !this.#omissions.has(warning)),
      ...(keys === "" ? [] : [`these keys have no effect here (--print shows where and why): ${keys}`]),
    ];
  }

  refuse({ path, line }: Place, text: string): undefined {
    this.errors.add(`${path}:${line}: ${text}`);
  }

  warn({ path, line }: Place, text: string): undefined {
    this.warnings.add(`${path}:${line}: ${text}`);
  }

  warnOfRisk({ path, line }: Place, text: string): undefined {
    const warning = `${path}:${line}: ${text}`;
    this.warnings.add(warning);
    this.risks.add(warning);
  }

  warnOfLoss({ path, line }: Place, text: string): undefined {
    const warning = `${path}:${line}: ${text}`;
    this.warnings.add(warning);
    this.losses.add(warning);
  }

  /** Warns of a key whose omission changes neither access nor data. */
  omit({ path, line }: Place, key: string, reason: string): undefined {
    const warning = `${path}:${line}: ${key} has no effect: ${reason}`;
    this.warnings.add(warning);
    this.#omissions.set(warning, key);
  }

  /** For a problem after which nothing more can be read. @throws ComposeError */
  abort(place: Place, text: string): never {
    this.refuse(place, text);
    throw new ComposeError([...this.errors].join("\n"));
  }
}
