import type { Readable } from "node:stream";
import type { FleetClient } from "@keelson/fleet/client";
import type { QuadletInput } from "@keelson/quadlet";
import type { ServicesClient } from "@keelson/services/client";

/** The environment of a command. */
export interface Io {
  /** Writes text to standard output. */
  out(text: string): void;
  /** Writes a line to standard error. */
  err(line: string): void;
  /** Standard error is a terminal. */
  readonly isWatched: boolean;
  /** Returns the text of a file, or undefined when it does not exist. */
  readFile(path: string): Promise<string | undefined>;
  /** Returns the Quadlet files in a directory, such as `web.container`, and their drop-ins. */
  quadletFiles(directory: string): Promise<readonly QuadletInput[]>;
  /** Standard input; undefined if it is a terminal. */
  readonly input?: () => Readable | undefined;
  /** For bytes and terminals. */
  readonly streams?: Pick<NodeJS.Process, "stdin" | "stdout" | "stderr">;
  sleep(ms: number): Promise<void>;
  nowMs(): number;
  /** Aborts when the user interrupts. */
  readonly signal: AbortSignal;
}

/** The environment of a command and the client of fleetd. */
export interface Context {
  readonly io: Io;
  readonly client: FleetClient;
  readonly services: ServicesClient;
  readonly env: Readonly<Record<string, string | undefined>>;
  /** The project that `-p` names. */
  readonly projectName?: string | undefined;
}

/** Stops a command with a line on standard error. */
export class CommandError extends Error {
  readonly exitCode: number;

  constructor(message: string, exitCode = 1) {
    super(message);
    this.exitCode = exitCode;
  }
}
