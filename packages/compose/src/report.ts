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

  refuse({ path, line }: Place, text: string): undefined {
    this.errors.add(`${path}:${line}: ${text}`);
  }

  warn({ path, line }: Place, text: string): undefined {
    this.warnings.add(`${path}:${line}: ${text}`);
  }

  /** For a problem after which nothing more can be read. @throws ComposeError */
  abort(place: Place, text: string): never {
    this.refuse(place, text);
    throw new ComposeError([...this.errors].join("\n"));
  }
}
