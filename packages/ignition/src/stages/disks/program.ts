import { CommandError, type RunOptions, type RunResult, run } from "@keelson/host/command";
import { findOnPath } from "@keelson/host/search-path";
import { formatCommand } from "../../core/disks/filesystem.ts";
import { DiskConflict } from "../../core/disks/partitions.ts";
import { planOf, type Step } from "../../core/plan.ts";
import type { Config } from "../../core/schema.ts";

/** What each step reports to and is ended by. */
export interface DiskContext {
  readonly log: (message: string) => void;
  readonly signal?: AbortSignal | undefined;
}

/** What to do where a program is missing. The image has those for ext4, vfat, swap, arrays and encrypted volumes. */
const ANSWERS: Readonly<Record<string, string>> = {
  "mkfs.xfs": "use the format ext4, or an image of your own with the package xfsprogs and the kernel module xfs",
  "mkfs.btrfs": "use the format ext4, or an image of your own with the package btrfs-progs and the kernel module btrfs",
};

/** The programs are in sbin, which is missing in the PATH of Debian's users, and of root after `su`. */
const searchPath = (): string => [process.env["PATH"] ?? "/usr/bin:/bin", "/usr/sbin", "/sbin"].join(":");

/**
 * Checks that this system has the programs for the disks of a configuration, before anything changes.
 *
 * @throws DiskConflict
 */
export function requirePrograms(config: Config): void {
  for (const program of new Set(planOf(config).flatMap(programsOf))) if (!isInstalled(program)) throw missing(program);
}

function programsOf(step: Step): readonly string[] {
  if (step.does === "disk") return ["sfdisk", "partx"];
  if (step.does === "raid") return ["mdadm"];
  if (step.does === "luks") return ["cryptsetup"];
  return step.does === "filesystem" ? (formatCommand(step.filesystem, "")?.slice(0, 1) ?? []) : [];
}

function isInstalled(program: string): boolean {
  return findOnPath(program, searchPath()) !== undefined;
}

function missing(program: string, cause?: unknown): DiskConflict {
  const answer = ANSWERS[program];
  return new DiskConflict(
    `${program} is not on this system${answer === undefined ? "" : `: ${answer}`}`,
    {},
    { cause },
  );
}

/** Runs a program for disks, which may take as long as it needs. */
export async function runProgram(
  argv: readonly [string, ...string[]],
  { signal }: Pick<DiskContext, "signal">,
  options: RunOptions = {},
): Promise<RunResult> {
  const env = { ...process.env, PATH: searchPath() };
  try {
    return await run(argv, { ...options, env, timeoutMs: Infinity, ...(signal === undefined ? {} : { signal }) });
  } catch (error) {
    throw error instanceof CommandError && error.problem === "start" ? missing(argv[0], error) : error;
  }
}
