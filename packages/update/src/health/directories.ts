import type { Dirent } from "node:fs";
import { access, constants, readdir, realpath, stat } from "node:fs/promises";
import { join } from "node:path";
import { CommandError, type RunResult, run } from "@keelson/host/command";
import { ifMissing } from "@keelson/host/optional";
import type { Check, CheckSource, Verdict } from "./gate.ts";

const CHECKS_MAX = 64;
/** Lines of output that a result shows. */
const LINES_SHOWN = 10;

/** Timeout for one run of an executable. */
export const CHECK_TIMEOUT_MS = 60_000;

/**
 * Returns the checks of directories in greenboot's layout: executables in `<dir>` and `<dir>/required.d` must pass, those in `<dir>/wanted.d`
 * may fail. A file in a later directory replaces one of the same name, and a link to /dev/null removes it. README, hidden and backup files
 * are ignored. Exit code 0 passes, 77 skips (as in automake and kola), all others fail.
 *
 * Required checks must depend on this machine only. If one needs a name server or a remote host, an outage there rolls back every machine
 * (as in greenboot issue 105). Put such checks in `wanted.d`.
 */
export function directoryChecks(directories: readonly string[], timeoutMs = CHECK_TIMEOUT_MS): CheckSource {
  return async () => {
    const found = new Map<string, { path: string; isRequired: boolean }>();
    for (const directory of directories) {
      for (const [sub, isRequired] of [
        ["", true],
        ["required.d", true],
        ["wanted.d", false],
      ] as const) {
        for (const name of await namesOf(join(directory, sub))) {
          found.set(name, { path: join(directory, sub, name), isRequired });
        }
      }
    }
    const checks: Check[] = [];
    for (const [name, { path, isRequired }] of [...found].toSorted(([a], [b]) => (a < b ? -1 : 1))) {
      if (checks.length >= CHECKS_MAX) break;
      if ((await realpath(path).catch(() => path)) === "/dev/null") continue;
      checks.push(programCheck(name, path, isRequired, timeoutMs));
    }
    return checks;
  };
}

async function namesOf(directory: string): Promise<string[]> {
  const entries = await readdir(directory, { withFileTypes: true }).catch(ifMissing([] as Dirent[]));
  return entries
    .filter((entry) => !entry.isDirectory() && !/^\.|^README|~$/.test(entry.name))
    .map((entry) => entry.name)
    .toSorted();
}

function programCheck(name: string, path: string, isRequired: boolean, timeoutMs: number): Check {
  return {
    name,
    isRequired,
    look: async (signal) => {
      if (!(await isExecutable(path))) return { outcome: "failed", detail: `${path} is not an executable file` };
      try {
        return toVerdict(await run([path], { signal, timeoutMs, check: false, ownGroup: true }));
      } catch (error) {
        if (!(error instanceof CommandError)) throw error;
        if (error.problem === "timeout") {
          return { outcome: "failed", detail: `${path} did not end within ${timeoutMs} ms` };
        }
        if ((error.cause as NodeJS.ErrnoException | undefined)?.code !== "ENOENT") throw error;
        const detail = `${path} cannot be run: the interpreter in its first line does not exist, or the line ends with CR LF`;
        return { outcome: "failed", detail };
      }
    },
  };
}

function toVerdict({ exitCode, signal, lastOutput }: RunResult): Verdict {
  const lastLines = lastOutput.trimEnd().split("\n").slice(-LINES_SHOWN).join("\n");
  if (exitCode === 0) return { outcome: "passed", detail: "" };
  if (exitCode === 77) return { outcome: "skipped", detail: lastLines };
  const how = signal === undefined ? `exited with ${exitCode}` : `was killed by ${signal}`;
  return { outcome: "failed", detail: `${how}${lastLines === "" ? "" : `: ${lastLines}`}` };
}

async function isExecutable(path: string): Promise<boolean> {
  try {
    await access(path, constants.X_OK);
    return (await stat(path)).isFile();
  } catch {
    return false;
  }
}
