import { run } from "../lib.ts";
import type { ReleaseOptions } from "./options.ts";

/** What the builder of each part gets. */
export interface Build extends ReleaseOptions {
  readonly version: string;
  /** The directory for the files to publish. */
  readonly stage: string;
  /** The directory for intermediate files. */
  readonly scratch: string;
  /** Returns the SHA-256 that a file of the release will have, or undefined if there is no such file yet. */
  readonly sumOf: (file: string) => Promise<string | undefined>;
}

/** Runs a build tool, and shows its output as progress. */
export async function runTool(argv: readonly string[], cwd?: string): Promise<void> {
  const { exitCode } = await run(argv, { cwd, stdout: 2 });
  if (exitCode !== 0) throw new Error(`nothing was published, because this command failed: ${argv.join(" ")}`);
}
