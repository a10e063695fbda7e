import { existsSync, readFileSync } from "node:fs";
import { startProcess, tempDir } from "@keelson/testkit";
import { expect, it } from "vitest";

const STRACE = "/usr/bin/strace";
const noStrace = !existsSync(STRACE);

/** Calls in the order in which they ended, each on one line: strace splits those that another thread interrupts. */
function callsOf(trace: string): string[] {
  const begun = new Map<string, string>();
  return trace.split("\n").flatMap((line) => {
    const [, thread = "", call = ""] = /^(\d+) +(.*)$/.exec(line) ?? [];
    if (call.endsWith(" <unfinished ...>")) {
      begun.set(thread, call);
      return [];
    }
    return [call.startsWith("<... ") ? `${begun.get(thread)} ${call}` : call];
  });
}

it.skipIf(noStrace)("syncs the directory entry of each log file before it acknowledges a write in it", async () => {
  await using dir = await tempDir("entries");
  const [path, trace] = [dir.join("store"), dir.join("trace")];
  const options = ["-f", "-y", "-o", trace, "-e", "trace=openat,fsync,write"];
  const writer = [process.execPath, `${import.meta.dirname}/writer.ts`, path];
  await using child = startProcess(STRACE, [...options, ...writer], { linesMax: 1e6 });
  await child.waitForLine(/^\(?3000\)?$/, 110_000);
  child.killTree("SIGKILL");
  await child.waitForExit();
  let unsynced: string | undefined;
  let logs = 0;
  const tooEarly: string[] = [];
  for (const call of callsOf(readFileSync(trace, "utf8"))) {
    const created = /^openat\(.*"([^"]*\.log)", [A-Z_|]*O_CREAT/.exec(call)?.[1];
    if (created !== undefined) {
      unsynced = created;
      logs++;
    } else if (call.startsWith("fsync(") && call.includes(`<${path}>`)) unsynced = undefined;
    else if (unsynced !== undefined && /^write\(1<[^>]*>, "\d+\\n"/.test(call)) tooEarly.push(`${unsynced}: ${call}`);
  }
  expect(logs).toBeGreaterThan(3);
  expect(tooEarly).toEqual([]);
});
if (noStrace) process.stderr.write("skipped: the order of syncs needs strace\n");
