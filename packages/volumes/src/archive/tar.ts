import { spawn } from "node:child_process";
import { once } from "node:events";
import type { Readable, Writable } from "node:stream";

/** ACLs and file capabilities are extended attributes, too. An SELinux label only has a meaning on its own machine. */
const FLAGS = ["--file=-", "--numeric-owner", "--xattrs", "--xattrs-include=*", "--xattrs-exclude=security.selinux"];
const MESSAGE_LENGTH = 600;

/**
 * Runs GNU tar while `transfer` feeds or reads it. When this settles, tar has exited. Its status 1 is no failure: it means that a file changed
 * while it was read, which the caller judges.
 */
export async function runTar(
  args: readonly string[],
  transfer: (stdin: Writable, stdout: Readable) => Promise<void>,
): Promise<void> {
  const child = spawn("tar", [...FLAGS, "--warning=no-unknown-keyword", "--warning=no-timestamp", ...args]);
  let errors = "";
  child.stderr.on("data", (chunk: Buffer) => {
    errors = (errors + chunk.toString()).slice(-MESSAGE_LENGTH);
  });
  await once(child, "spawn");
  const closed = once(child, "close");
  try {
    await transfer(child.stdin, child.stdout);
  } catch (error) {
    child.kill("SIGKILL");
    child.stdout.destroy();
    await closed;
    // If tar has given up first, its message says why.
    if ((error as NodeJS.ErrnoException).code !== "EPIPE" || child.exitCode !== 2) throw error;
  }
  await closed;
  if (child.exitCode !== 0 && child.exitCode !== 1)
    throw new Error(errors.trim().replaceAll("\n", "; ") || `tar was ended by ${child.signalCode}`);
}
