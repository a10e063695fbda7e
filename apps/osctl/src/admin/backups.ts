import type { ServicesClient } from "@keelson/services/client";
import { formatErrorChain } from "@keelson/types";
import type { Io } from "../io.ts";
import { printable } from "../terminal.ts";

/** Prints the problems of the cluster's backups, and returns whether one of them is an error. */
export async function reportBackupProblems(
  io: Pick<Io, "err">,
  services: Pick<ServicesClient, "readBackupStatus">,
): Promise<boolean> {
  // The status of the machines already reports a server that does not answer, or a lost quorum.
  const { problems } = await services.readBackupStatus().catch((error: unknown) => ({
    problems: [{ severity: "warning", message: `the backups could not be checked: ${formatErrorChain(error)}` }],
  }));
  for (const { severity, message } of problems)
    io.err(`${severity === "error" ? "Error" : "Warning"}: ${printable(message)}\n`);
  return problems.some(({ severity }) => severity === "error");
}
