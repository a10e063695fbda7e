import type { RunOptions } from "@keelson/host/command";
import { findProgram } from "@keelson/image-builder";
import { InstallError } from "../core/errors.ts";
import { tool } from "../tool.ts";

export const FORMATS = ["raw", "qcow2", "vmdk", "vhd", "gce", "iso", "pxe"] as const;
export type Format = (typeof FORMATS)[number];

export interface MediumOptions {
  /** Directory of `osctl build`. */
  readonly image: string;
  readonly format: Format;
  /** A file; for `pxe` a directory. */
  readonly output: string;
  /** Ignition JSON. */
  readonly config: string | undefined;
  /** The disk on which a live system installs without a question, and the partitions that it keeps there. */
  readonly disk: string | undefined;
  readonly keep: readonly string[];
  readonly log: (message: string) => void;
  readonly signal: AbortSignal;
}

/** Runs a program that the build host may lack. @param from its Debian package */
export async function hostTool(from: string, argv: readonly [string, ...string[]], options: RunOptions): Promise<void> {
  if (findProgram(argv[0]) === undefined) throw new InstallError(`${argv[0]} not found: apt-get install ${from}`);
  await tool(argv, options);
}
