import type { Assignment, Position } from "@keelson/quadlet/internal";
import { quoteWord } from "@keelson/unit";
import type { Node } from "../node.ts";
import type { Project } from "../read/project.ts";
import { nameJobs } from "./pre-start.ts";

/** The value of a `Secret=` that comes with the project, and is no secret of the cluster. */
export type OwnSecret = { readonly name: string; readonly label: string; readonly position: Position } & (
  | { readonly text: string }
  | {
      readonly path: string;
      /** Where the container gets it with the owner and the mode of this file. */
      readonly mirroredAt?: string;
    }
);

/** A directory or a file of the machine that is created before the container starts, unless it exists. */
export interface Directory {
  readonly path: string;
  /** `UID:GID`. */
  readonly owner: string;
  /** A directory of the project with its first content. */
  readonly seed?: string;
  /** A directory of the client that shows who may write to it, but whose content is not sent. */
  readonly model?: string;
  /** The `path` of a file is in the syntax of unit files. */
  readonly isFile?: boolean;
  readonly position: Position;
}

/** A service whose image declares volumes that are shared by `volumes_from`. */
interface Lender {
  readonly service: string;
  readonly isReadOnly: boolean;
  readonly position: Position;
}

interface ExternalVolume {
  readonly name: string;
  readonly position: Position;
}

/** How Docker or Podman builds the image of a service. */
export interface Build {
  /** A directory, or the URL of a Git repository. */
  readonly context: string;
  /** The text of `dockerfile_inline`. */
  readonly dockerfile: string | undefined;
  /** Flags that both programs have. */
  readonly flags: readonly string[];
  /** Build arguments. They may be passwords, so they are not among the flags. */
  readonly variables: ReadonlyMap<string, string>;
  /** Variables that `--secret` reads. */
  readonly secrets: ReadonlyMap<string, string>;
  /** The images of other services that it uses as contexts. They are built first. */
  readonly bases?: readonly { readonly name: string; readonly build: Build }[];
  /** Whether the image may exist in a registry. */
  readonly mayPull: boolean;
}

/** A command that runs in the container of a service. */
export interface Hook {
  readonly command: readonly string[];
  readonly user?: string;
  readonly workingDir?: string;
  readonly environment: Readonly<Record<string, string>>;
  readonly isPrivileged?: boolean;
}

type HookKind = "post_start" | "pre_stop";

/** When a container is started again. `once-ready` stands for a file that does not say: it is `on-failure`, but only after the service has been ready. */
export interface RestartPolicy {
  readonly restart: "always" | "on-failure" | "once-ready";
  /** The number of failures after which it is still restarted. Default: no limit. */
  readonly restartsMax?: number;
  /** The time for which a failure counts against that number. */
  readonly windowMs?: number;
}

export interface TranslatedService {
  /** Its name within the project. */
  readonly name: string;
  readonly position: Position;
  /** Its `.container` file. Relative paths begin at the project's directory. */
  readonly assignments: readonly Assignment[];
  /** The `.volume` files that it refers to, by name. */
  readonly volumeFiles: ReadonlyMap<string, readonly Assignment[]>;
  readonly secrets: readonly OwnSecret[];
  readonly directories: readonly Directory[];
  /** It includes the service itself if others use its volumes. */
  readonly lenders: readonly Lender[];
  readonly externalVolumes: readonly ExternalVolume[];
  /** The services in its `After=` that need only have started. */
  readonly afterStart: readonly string[];
  /** The jobs that run its `pre_start` hooks. They are deployed whenever it is. */
  readonly hookJobs: readonly string[];
  /** Variables of the unit, to which its commands refer. They must travel encrypted. */
  readonly variables: ReadonlyMap<string, string>;
  /** The number of words in `entrypoint`. All but the first are at the start of `Exec=`. */
  readonly entrypointWords?: number;
  readonly build?: Build;
  /** Set if its `pull_policy` asks for the registry's image even though Docker has one of that name. */
  readonly isAlwaysPulled?: boolean;
  readonly policy?: RestartPolicy;
  /** Set if its standard input stays open: `terminal` for `tty`, and otherwise `open`. */
  readonly input?: "terminal" | "open";
  /** The variables that have no value in the file or in the environment. */
  readonly unset?: readonly string[];
  /** They must travel encrypted. */
  readonly hooks?: ReadonlyMap<HookKind, readonly Hook[]>;
}

const SECTIONS = ["Unit", "Container", "Service", "X-Fleet"] as const;

/** Keeps systemd from taking a text for a specifier or a variable. */
export const literal = (text: string): string => text.replaceAll(/[%$]/g, "$&$&");

/** Reports whether a value would not stay within its line. */
export const breaksLine = (value: string): boolean => /\p{Cc}|\\\s*$/u.test(value);

/** Returns the name that a service of a Compose file has within its project. */
export const nameOf = (key: string): string => key.toLowerCase().replaceAll(/[^\w-]/g, "-");

/** One service while it is being translated. */
export class Output implements TranslatedService {
  readonly name: string;
  readonly position: Position;
  readonly service: Node;
  readonly project: Project;
  readonly volumeFiles = new Map<string, Assignment[]>();
  readonly secrets: OwnSecret[] = [];
  readonly directories: Directory[] = [];
  readonly lenders: Lender[] = [];
  readonly externalVolumes: ExternalVolume[] = [];
  readonly variables = new Map<string, string>();
  readonly afterStart: string[] = [];
  readonly hookJobs: readonly string[];
  readonly unset: string[] = [];
  entrypointWords?: number;
  build?: Build;
  isAlwaysPulled?: boolean;
  policy?: RestartPolicy;
  input?: "terminal" | "open";
  readonly hooks = new Map<HookKind, readonly Hook[]>();
  readonly #settings: Assignment[] = [];

  constructor(project: Project, key: string, service: Node) {
    this.name = nameOf(key);
    this.position = service.position;
    this.service = service;
    this.project = project;
    this.hookJobs = nameJobs(key, service).map(nameOf);
  }

  /** Adds a setting, whose value is in the syntax of unit files. */
  add(section: (typeof SECTIONS)[number], key: string, value: string, from: Node): void {
    if (breaksLine(value)) from.refuse("cannot have a line break, a control character, or a backslash at its end");
    else this.#settings.push({ section, name: key, value, ...from.position });
  }

  /** Adds a setting of [Container] with any text, by default that of the node. An empty one, as of a variable that is not set, adds nothing. */
  text(key: string, from: Node | undefined, text = from?.text): void {
    if (from !== undefined && text) this.add("Container", key, literal(text), from);
  }

  /** Adds a setting of [Container] that is a list of words. */
  words(key: string, from: Node, words: readonly string[]): void {
    if (words.length > 0) this.add("Container", key, words.map((word) => quoteWord(literal(word))).join(" "), from);
  }

  /** Returns a word of a command in the syntax of unit files. A word that may contain a password becomes a variable, which systemd replaces. */
  conceal(from: Node, text = from.text): string {
    if (from.origin.hasVariables !== true || text === "") return literal(text);
    const name = `FLEET_WORD_${this.variables.size}`;
    this.variables.set(name, text);
    return `\${${name}}`;
  }

  flag(name: string, from: Node | undefined, text = from?.text): void {
    if (from !== undefined && text) this.words("PodmanArgs", from, [`--${name}=${text}`]);
  }

  /** Returns the last value of a setting. */
  last(key: string): string | undefined {
    return this.#settings.findLast((setting) => setting.name === key)?.value;
  }

  get assignments(): Assignment[] {
    return SECTIONS.flatMap((section) => this.#settings.filter((setting) => setting.section === section));
  }
}
