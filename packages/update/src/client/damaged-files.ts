import { readOptional } from "@keelson/host/optional";
import { parseJsonObject } from "@keelson/types";

/** The file with the result of the last check of the files of the OS. */
export const FILES_REPORT = "/var/lib/keelson/files/report.json";

export interface FilesReport {
  /** The boot entry's `ostree=` argument, which names the deployment that was checked. */
  readonly deployment: string;
  readonly problems: readonly string[];
}

/** Returns the `ostree=` argument of a kernel command line. */
export const deploymentOf = (cmdline: string): string => /(?:^|\s)ostree=(\S+)/.exec(cmdline)?.[1] ?? "";

/** Describes the damage that the last check has found in the running version, with the remedy. */
export async function describeDamagedFiles(cmdline: string, path: string = FILES_REPORT): Promise<string | undefined> {
  const { deployment, problems } = parseJsonObject((await readOptional(path)) ?? "{}") ?? {};
  if (deployment !== deploymentOf(cmdline) || !Array.isArray(problems) || problems.length === 0) return undefined;
  const first = String(problems[0]).replace(/has the checksum .*/, "has changed");
  return (
    `files of the OS are damaged (${first}${problems.length > 1 ? ", and others" : ""}); check the disk, and install the next version with ` +
    "osctl update now, which replaces them. If there is none, publish one, or drain the machine and install it again"
  );
}
