import { spawn } from "node:child_process";
import { linesOf } from "@keelson/host/lines";
import { parseJsonObject } from "@keelson/types";
import {
  JOURNAL_TEXT_MAX,
  type JournalEntry,
  type JournalOptions,
  type JournalQuery,
  UnitManagerError,
} from "@keelson/unit";

/** Maximum number of earlier lines per call. */
const LINES_MAX = 10_000;
const STDERR_LENGTH_MAX = 2000;

/** Reads a unit's journal through journalctl(1), since the file format is internal to systemd. */
export async function* readJournal(
  journalctl: readonly [string, ...string[]],
  name: string,
  { lines, follow = false, isCurrentBootOnly = false, sinceMs, signal }: JournalOptions,
): AsyncIterable<string> {
  const args = [
    `--unit=${name}`,
    "--output=short",
    "--quiet",
    "--no-pager",
    `--lines=${Math.min(Math.max(lines, 0), LINES_MAX)}`,
  ];
  if (isCurrentBootOnly) args.push("--boot");
  if (sinceMs !== undefined) args.push(`--since=@${(Math.max(0, sinceMs) / 1_000).toFixed(3)}`);
  if (follow) args.push("--follow");
  yield* outputLines([...journalctl, ...args], name, signal);
}

/** See `UnitManager.search`. */
export async function searchJournal(
  journalctl: readonly [string, ...string[]],
  { units, lines, sinceMs, untilMs, grep }: JournalQuery,
  signal?: AbortSignal,
): Promise<JournalEntry[]> {
  const args = [
    "--quiet",
    "--no-pager",
    "--all",
    "--reverse",
    "--output=json",
    "--output-fields=MESSAGE,SYSLOG_IDENTIFIER,UNIT,_SYSTEMD_UNIT,_PID,_HOSTNAME",
    ...units.map((unit) => `--unit=${unit}`),
    ...(sinceMs === undefined ? [] : [`--since=@${Math.max(0, Math.floor(sinceMs / 1_000))}`]),
    ...(untilMs === undefined ? [] : [`--until=@${Math.max(1, Math.ceil(untilMs / 1_000))}`]),
    ...(grep === undefined ? [] : [`--grep=${grep}`]),
  ];
  const entries: JournalEntry[] = [];
  let length = 0;
  try {
    for await (const line of lines === 0 ? [] : outputLines([...journalctl, ...args], units.join(), signal)) {
      const fields = parseJsonObject(line) ?? {};
      // A text with control characters is a list of bytes.
      const field = (name: string) => Buffer.from((fields[name] ?? "") as string).toString();
      const atMs = Number(fields["__REALTIME_TIMESTAMP"]) / 1_000;
      if (!(atMs >= (sinceMs ?? 0) && atMs <= (untilMs ?? atMs))) continue;
      const [isManager, source] = [
        field("_PID") === "1",
        `${field("_HOSTNAME")} ${field("SYSLOG_IDENTIFIER")}[${field("_PID")}]`,
      ];
      const text = field("MESSAGE");
      entries.push({ atMs, unit: field(isManager ? "UNIT" : "_SYSTEMD_UNIT"), source, isManager, text });
      length += text.length;
      if (entries.length >= Math.min(lines, LINES_MAX) || length > JOURNAL_TEXT_MAX) break;
    }
  } catch (error) {
    // journalctl fails without a message if no entry matches, and with this one if no unit does.
    if (!/status 1: (?:$|Failed to add filter for units)/.test((error as Error).message)) throw error;
  }
  signal?.throwIfAborted();
  return entries.reverse();
}

async function* outputLines(
  [file, ...args]: readonly [string, ...string[]],
  name: string,
  signal: AbortSignal | undefined,
): AsyncIterable<string> {
  const child = spawn(file, args, {
    stdio: ["ignore", "pipe", "pipe"],
    detached: true, // its own group, so that children of a wrapper such as nsenter are killed, too
  });
  let stderr = "";
  child.stderr.on("data", (chunk: Buffer) => {
    stderr = (stderr + chunk.toString()).slice(-STDERR_LENGTH_MAX);
  });
  const ended = Promise.withResolvers<number>();
  child.once("error", (cause) => ended.reject(new UnitManagerError(`${file} cannot be run`, {}, { cause })));
  child.once("close", (code) => ended.resolve(code ?? 0)); // without a code, `stop` has killed it
  ended.promise.catch(() => {}); // awaited below, unless the reader stops first
  const stop = () => {
    if (child.pid !== undefined && child.exitCode === null && child.signalCode === null) {
      try {
        process.kill(-child.pid, "SIGKILL");
      } catch {
        // It has just ended.
      }
    }
    child.stdout.destroy();
    child.stderr.destroy();
  };
  signal?.addEventListener("abort", stop, { once: true });
  if (signal?.aborted === true) stop();
  try {
    for await (const line of linesOf(child.stdout)) {
      // Skips messages of journalctl itself, such as the start of a boot.
      if (!line.startsWith("-- ")) yield line;
    }
    const code = await ended.promise;
    if (code !== 0 && signal?.aborted !== true)
      throw new UnitManagerError(`journalctl of unit ${name} exited with status ${code}: ${stderr.trim()}`, { name });
  } catch (error) {
    // `stop` has closed the stream.
    if (signal?.aborted !== true) throw error;
  } finally {
    signal?.removeEventListener("abort", stop);
    stop();
  }
}
