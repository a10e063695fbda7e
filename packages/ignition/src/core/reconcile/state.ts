import type { Config } from "../schema.ts";
import type { NodeStep } from "./plan-nodes.ts";

/** What is at a path of a machine. Permissions are a number, as chmod(2) takes them. */
export interface NodeState {
  readonly is: "file" | "directory" | "link" | "other";
  readonly mode: number;
  readonly uid: number;
  readonly gid: number;
  /** Of a file. Undefined in what is wanted: any content. */
  readonly sha256?: string | undefined;
  /** Of a link. */
  readonly target?: string;
}

/** A program with its arguments. */
export type Command = readonly [string, ...string[]];

/** What was applied to a machine last. */
export interface Applied {
  /** With everything that it refers to, as the machine carried it out. */
  readonly config: Config;
  /** Files, directories and links as they were written, by path. */
  readonly nodes: Readonly<Record<string, NodeState>>;
  readonly unfinished?: Unfinished;
}

/** What a later run began and did not complete. */
export interface Unfinished {
  /** The configuration that it applied; undefined if only commands are left. */
  readonly config?: Config | undefined;
  /** What it writes, by path. */
  readonly nodes: Readonly<Record<string, NodeState>>;
  /** What is still to run. */
  readonly commands: readonly Command[];
}

/** What a machine has at a path. */
export interface FoundNode extends NodeState {
  /** Content, if it is a short text. */
  readonly text?: string | undefined;
  /** Whether only its owner or group can read it. */
  readonly isPrivate: boolean;
  /** Names in a directory. */
  readonly entries?: readonly string[];
}

/** What a machine shall have at a path, with the numbers of its owner. */
export interface WantedNode extends NodeState {
  readonly step: NodeStep;
  readonly text?: string | undefined;
}

/** A unit that systemd has loaded. */
export interface UnitState {
  /** With its aliases. */
  readonly names: readonly string[];
  /** `active`, `inactive`, `failed`, … */
  readonly activity: string;
  /** `enabled`, `disabled`, `static`, … */
  readonly fileState: string;
  /** The files that it was read or generated from. */
  readonly files: readonly string[];
  /** Its commands and environment files, as systemctl(1) shows them. */
  readonly settings: string;
}

export const isPrivateMode = (mode: number): boolean => (mode & 0o004) === 0;
