import {
  closeSync,
  existsSync,
  fstatSync,
  openSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeSync,
} from "node:fs";
import { join } from "node:path";
import type { Readable } from "node:stream";
import { StringDecoder } from "node:string_decoder";
import { parseJsonObject } from "@keelson/types";
import { globMatches, type JournalEntry, type JournalQuery } from "@keelson/unit";
import { fileStem } from "./file-stem.ts";

/** A journal file is rotated at this size; one old file is kept, so a unit's journal takes at most twice as much. */
export const JOURNAL_FILE_BYTES_MAX = 1024 * 1024;
/** A longer line is split, as journald splits at LineMax. In UTF-16 units. */
export const JOURNAL_LINE_LENGTH_MAX = 48 * 1024;

/** A line of the unit's output, or of the manager about the unit. */
export interface JournalLine {
  /** Milliseconds since the epoch. */
  readonly time: number;
  /** Rises by one with each line of the unit, across files and restarts. */
  readonly seq: number;
  readonly stream: "stdout" | "stderr" | "manager";
  readonly ident: string;
  readonly pid: number;
  readonly text: string;
}

/**
 * Stores a unit's output as JSON lines, up to a maximum size. Writes are synchronous, so a crash of the manager loses no line that it has
 * read, and lines do not accumulate in memory.
 */
export class JournalFile {
  readonly #path: string;
  readonly #listeners = new Set<(line: JournalLine) => void>();
  readonly #now: () => number;
  #fd: number;
  #size: number;
  #seq: number;

  constructor(path: string, now: () => number) {
    this.#path = path;
    this.#now = now;
    this.#seq = this.read(1).at(-1)?.seq ?? 0;
    this.#fd = openSync(path, "a", 0o600);
    this.#size = fstatSync(this.#fd).size;
  }

  /** Appends a line of the manager about the unit. */
  note(text: string): void {
    this.append("manager", "keelson", process.pid, text);
  }

  /** Appends one line. */
  append(stream: JournalLine["stream"], ident: string, pid: number, text: string): void {
    if (this.#fd === -1) return;
    const line: JournalLine = { time: this.#now(), seq: ++this.#seq, stream, ident, pid, text };
    const bytes = Buffer.from(`${JSON.stringify(line)}\n`);
    if (this.#size + bytes.length > JOURNAL_FILE_BYTES_MAX) this.#rotate();
    try {
      writeSync(this.#fd, bytes);
      this.#size += bytes.length;
    } catch {
      // A full disk loses the log, but does not stop the unit.
    }
    for (const listener of this.#listeners) listener(line);
  }

  /** Appends the lines of a stream until its end. */
  capture(readable: Readable, stream: "stdout" | "stderr", ident: string, pid: number): void {
    const decoder = new StringDecoder("utf8");
    let rest = "";
    const take = (text: string) => {
      rest += text;
      for (
        let end = rest.indexOf("\n");
        end !== -1 || rest.length > JOURNAL_LINE_LENGTH_MAX;
        end = rest.indexOf("\n")
      ) {
        const cut = end === -1 || end > JOURNAL_LINE_LENGTH_MAX ? JOURNAL_LINE_LENGTH_MAX : end;
        this.append(stream, ident, pid, rest.slice(0, cut));
        rest = rest.slice(cut === end ? cut + 1 : cut);
      }
    };
    readable.on("data", (chunk: Buffer) => take(decoder.write(chunk)));
    readable.on("end", () => {
      take(decoder.end());
      if (rest !== "") this.append(stream, ident, pid, rest);
    });
    readable.on("error", () => {}); // the pipe of a killed process
  }

  /** Returns the last `count` stored lines, oldest first. Invalid lines are skipped. */
  read(count?: number): JournalLine[] {
    return readLines(this.#path, count);
  }

  /** Whether someone listens. */
  get isFollowed(): boolean {
    return this.#listeners.size > 0;
  }

  /** Calls `fn` with each new line. */
  listen(fn: (line: JournalLine) => void): Disposable {
    this.#listeners.add(fn);
    return { [Symbol.dispose]: () => void this.#listeners.delete(fn) };
  }

  close(): void {
    if (this.#fd !== -1) closeSync(this.#fd);
    this.#fd = -1;
  }

  #rotate(): void {
    try {
      // After a rotation that could not create the new file there is only the old one.
      if (existsSync(this.#path)) renameSync(this.#path, `${this.#path}.1`);
      const fd = openSync(this.#path, "a", 0o600);
      closeSync(this.#fd);
      this.#fd = fd;
      this.#size = 0;
    } catch {
      // Keep writing to the old file rather than to none.
    }
  }
}

/** Number of unloaded units whose journals are kept. */
const UNLOADED_JOURNALS_MAX = 100;

/** Deletes the oldest journals of units that are no longer loaded. */
export function pruneJournals(directory: string, loaded: readonly string[]): void {
  const used = new Set(loaded.map((unit) => `${fileStem(unit)}.log`));
  const unused = readdirSync(directory)
    .filter((file) => file.endsWith(".log") && !used.has(file))
    .map((file) => ({ path: join(directory, file), writtenMs: statSync(join(directory, file)).mtimeMs }))
    .sort((a, b) => b.writtenMs - a.writtenMs);
  for (const { path } of unused.slice(UNLOADED_JOURNALS_MAX))
    for (const file of [`${path}.1`, path]) rmSync(file, { force: true });
}

/** Searches the journals in a directory. See `UnitManager.search`. */
export function searchJournals(
  directory: string,
  hostname: string,
  { units, lines, sinceMs = 0, untilMs = Number.POSITIVE_INFINITY, grep = "" }: JournalQuery,
): JournalEntry[] {
  const pattern = new RegExp(grep, /[A-Z]/.test(grep) ? "" : "i");
  const entries = readdirSync(directory).flatMap((file) => {
    const stem = /^(.*)\.log$/.exec(file)?.[1] ?? "";
    if (!units.some((unit) => fileStem(unit) === stem || globMatches(unit, stem))) return [];
    return readLines(join(directory, file))
      .filter(({ time, text }) => time >= sinceMs && time <= untilMs && pattern.test(text))
      .map(({ time, ident, pid, stream, text }) => ({
        atMs: time,
        unit: stem,
        source: `${hostname} ${ident}[${pid}]`,
        isManager: stream === "manager",
        text,
      }));
  });
  return entries.sort((a, b) => a.atMs - b.atMs).slice(Math.max(0, entries.length - lines));
}

function readLines(newest: string, count = Number.POSITIVE_INFINITY): JournalLine[] {
  const lines: JournalLine[] = [];
  for (const path of [newest, `${newest}.1`]) {
    if (!existsSync(path)) continue;
    for (const text of readFileSync(path, "utf8").split("\n").reverse()) {
      const line = text === "" ? undefined : parseLine(text);
      if (line !== undefined) lines.push(line);
      if (lines.length >= count) return lines.reverse();
    }
  }
  return lines.reverse();
}

function parseLine(text: string): JournalLine | undefined {
  const line: Partial<JournalLine> | undefined = parseJsonObject(text);
  if (typeof line?.seq !== "number" || typeof line.time !== "number" || typeof line.text !== "string") return undefined;
  return { stream: "stdout", ident: "", pid: 0, ...line } as JournalLine;
}

/** Formats a line as `journalctl -o short` does: `Nov 25 13:12:38 host sh[123]: text`. */
export function formatJournalLine(line: JournalLine, hostname: string): string {
  const date = new Date(line.time);
  const two = (n: number) => String(n).padStart(2, "0");
  const month = "JanFebMarAprMayJunJulAugSepOctNovDec".slice(date.getMonth() * 3, date.getMonth() * 3 + 3);
  const stamp = `${month} ${two(date.getDate())} ${two(date.getHours())}:${two(date.getMinutes())}:${two(date.getSeconds())}`;
  return `${stamp} ${hostname} ${line.ident}[${line.pid}]: ${line.text}`;
}
