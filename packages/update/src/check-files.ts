import { replaceFile } from "@keelson/host/files";
import { formatErrorChain } from "@keelson/types";
import { deploymentOf, FILES_REPORT, type FilesReport } from "./client/damaged-files.ts";

/** Compares every file of the running version with its commit, and saves the differences for fleetd. Returns them. */
export async function checkFiles(
  root: string,
  cmdline: string,
  path: string = FILES_REPORT,
): Promise<readonly string[]> {
  const deployment = deploymentOf(cmdline);
  if (deployment === "") throw new Error("this machine was not started from a version of Keelson OS");
  // Damage in the repository, or a directory that cannot be read, ends the comparison.
  const problems = await compare(root, cmdline).catch((error: unknown) => [formatErrorChain(error)]);
  await replaceFile(path, `${JSON.stringify({ deployment, problems } satisfies FilesReport)}\n`);
  return problems;
}

async function compare(root: string, cmdline: string): Promise<readonly string[]> {
  const { openSysroot } = await import("@keelson/ostree");
  await using sysroot = await openSysroot(root, { cmdline });
  const booted = sysroot.booted();
  return booted === undefined
    ? ["the record of the running version is missing"]
    : (await sysroot.verify(booted.id)).problems;
}
