import type { ImageStore } from "@keelson/images";
import type { FlagTable, ParsedFlags, PodRuntime } from "@keelson/pods";

/** The environment of a command. */
export interface Io {
  /** Writes text to standard output. */
  out(text: string): void;
  /** Writes a line to standard error. */
  err(line: string): void;
  /** Standard error is a terminal. */
  readonly isWatched: boolean;
  /** Standard input and output are a terminal. */
  readonly isTerminal: boolean;
  readonly environment: Readonly<Record<string, string | undefined>>;
  nowMs(): number;
  /** Aborts when the user interrupts. */
  readonly signal: AbortSignal;
  /** Replaces this process by another program. Returns only in tests, with an exit code. @throws the reason of `signal` */
  become(argv: readonly [string, ...string[]]): Promise<number>;
  /** The same for a script whose container has a terminal. This process stays to serve that, and returns the exit code. */
  onTerminal(argv: readonly [string, ...string[]]): Promise<number>;
}

/** The environment of a command. Pods and images are opened on first use. */
export interface Context {
  readonly io: Io;
  pods(): Promise<PodRuntime>;
  images(): Promise<ImageStore>;
  readonly isRoot: boolean;
}

/** One command of the program. */
export interface CommandSpec {
  readonly usage: string;
  readonly summary: string;
  readonly text: string;
  readonly flags: FlagTable;
  /** Number of arguments after which the rest is the command line of another program. */
  readonly stopAtWords?: number;
  /** The command parses its arguments itself. */
  readonly isRaw?: true;
  /** Does not need root. All other commands read the settings of pods, which may hold secrets. */
  readonly isForAll?: true;
  readonly act: (context: Context, flags: ParsedFlags, argv: readonly string[]) => Promise<number>;
}

/** Stops a command with a line on standard error. */
export class CommandError extends Error {
  readonly exitCode: number;

  constructor(message: string, exitCode = FAILURE) {
    super(message);
    this.exitCode = exitCode;
  }
}

/** rkt's exit code for its own errors, which distinguishes them from those of the app. */
export const FAILURE = 254;
