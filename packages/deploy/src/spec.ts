import { basename } from "node:path/posix";
import type { TranslatedService } from "@keelson/compose";
import {
  type Assignment,
  type Entry,
  entryOf,
  formatPosition,
  type ParsedFile,
  type Position,
} from "@keelson/quadlet/internal";

/** An entry of a specification. Its index identifies it, because one line of a Compose file can result in many entries. */
export interface SpecEntry extends Entry {
  readonly index: number;
}

/** The parts of a service that unit files have no key for. */
type Extras = Pick<
  TranslatedService,
  | "secrets"
  | "directories"
  | "lenders"
  | "externalVolumes"
  | "variables"
  | "afterStart"
  | "hookJobs"
  | "entrypointWords"
  | "build"
  | "isAlwaysPulled"
  | "policy"
  | "input"
  | "unset"
  | "hooks"
>;

/** What a reader has found out about a service. */
export interface SpecSource extends Pick<ParsedFile, "path" | "assignments" | "sections">, Partial<Extras> {
  readonly format: "compose" | "container" | "service";
  /** Where the service begins, if its file contains several services. */
  readonly position?: Position;
  /** The Quadlet files that it can refer to. */
  readonly siblings?: readonly ParsedFile[];
}

/**
 * The specification of one service, whatever kind of file it came from. Every entry carries the file and line at which the user wrote it.
 *
 * Queries always return what the user wrote. Edits and additions appear only in {@link result}, so one step never mistakes the output of another
 * step for input.
 */
export class ServiceSpec {
  readonly format: SpecSource["format"];
  /** The path of its unit file, with forward slashes. For a Compose service, this is a `.container` file in the project's directory that does not exist. */
  readonly path: string;
  /** How messages refer to the service as a whole, such as `web.container` or `compose.yaml:2`. */
  readonly origin: string;
  readonly sections: NonNullable<ParsedFile["sections"]>;
  readonly siblings: readonly ParsedFile[];
  readonly extras: Extras;
  /** Problems are collected, so that the user sees all of them at once. */
  readonly errors: string[] = [];
  /** Advice, which a deploy shows only once. */
  readonly warnings: string[] = [];
  /** Warnings that the service may let strangers in, lose data, or miss a new image. Every deploy shows them. */
  readonly risks: string[] = [];
  /** The positions that the server needs for its own messages. See `Definition.places`. */
  readonly places: Record<string, string>;
  readonly #position: Position;
  readonly #written: readonly Assignment[];
  readonly #edits = new Map<number, string | undefined>();
  readonly #added: Assignment[] = [];

  constructor(source: SpecSource) {
    const { path, position, secrets = [], directories = [], variables = new Map(), afterStart = [] } = source;
    this.format = source.format;
    this.path = path;
    this.origin = position === undefined ? path : formatPosition(position);
    this.sections = source.sections ?? [];
    this.siblings = source.siblings ?? [];
    this.extras = {
      secrets,
      directories,
      lenders: source.lenders ?? [],
      externalVolumes: source.externalVolumes ?? [],
      variables,
      afterStart,
      hookJobs: source.hookJobs ?? [],
      entrypointWords: source.entrypointWords,
      build: source.build,
      isAlwaysPulled: source.isAlwaysPulled,
      policy: source.policy,
      input: source.input,
      unset: source.unset,
      hooks: source.hooks,
    };
    this.places = { "": this.origin };
    this.#position = position ?? { file: path, line: 1 };
    this.#written = source.assignments;
  }

  get isContainer(): boolean {
    return this.format !== "service";
  }

  /** The name of its unit, without `@` and type. */
  get stem(): string {
    return this.values("Container", "ServiceName").at(-1)?.value ?? basename(this.path).replace(/@?\.\w+$/, "");
  }

  /** The assignments with all edits and additions applied. */
  get result(): Assignment[] {
    const edited = this.#written.flatMap((assignment, index) => {
      if (!this.#edits.has(index)) return assignment;
      const value = this.#edits.get(index);
      return value === undefined ? [] : { ...assignment, value, raw: undefined };
    });
    return [...edited, ...this.#added];
  }

  /** Returns the entries of a section, optionally only for some keys. */
  entries(section: string, ...keys: readonly string[]): SpecEntry[] {
    return this.#written.flatMap((assignment, index) =>
      assignment.section === section && (keys.length === 0 || keys.includes(assignment.name))
        ? { ...entryOf(assignment), index }
        : [],
    );
  }

  /** Returns the entries of a key that follow its last empty entry, without quotes around a whole value. */
  values(section: string, key: string): SpecEntry[] {
    const all = this.entries(section, key);
    return all
      .slice(all.findLastIndex(({ value }) => value === "") + 1)
      .map((entry) => ({ ...entry, value: entry.value.replace(/^"([^"]*)"$|^'([^']*)'$/, "$1$2") }));
  }

  /** Returns the Quadlet file with a name such as `shop.network`. */
  findSibling(name: string): ParsedFile | undefined {
    return this.siblings.find(({ path }) => basename(path) === name);
  }

  /** Replaces the value of an entry, or removes the entry if the value is undefined. */
  edit({ index }: SpecEntry, value: string | undefined): void {
    this.#edits.set(index, value);
  }

  /** Adds an assignment. Errors about it name the given position, by default the beginning of the service. */
  add(section: string, name: string, value: string, { file, line } = this.#position): void {
    this.#added.push({ section, name, value, file, line });
  }

  refuse(entry: Entry, text: string): undefined {
    return this.refuseAt(entry, `${entry.key}=${entry.value.slice(0, 200)} ${text}`);
  }

  refuseAt(position: Position, text: string): undefined {
    this.errors.push(`${formatPosition(position)}: ${text}`);
  }

  warn(entry: Entry, text: string): void {
    this.warnings.push(`${formatPosition(entry)}: ${entry.key}=${entry.value} ${text}`);
  }

  warnOfRisk(entry: Entry, text: string): void {
    this.risks.push(`${formatPosition(entry)}: ${entry.key}=${entry.value} ${text}`);
  }
}
