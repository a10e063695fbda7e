// Plays the application's part on the disks. Every replica writes to its volumes all the time, and expects to find its
// last write there, or what the user has asked to restore. A directory's content is the number of its last write.
import type { Cluster } from "./cluster.ts";
import { locateVolume, nameVolume, ROWS } from "./file.ts";
import type { Unit } from "./observation.ts";
import { BrokenPromise, demand } from "./promises.ts";

export const ROWS_PATH = locateVolume(nameVolume(ROWS));

/** A content, and the time since which a volume has had it. */
interface Entry {
  readonly content: number | undefined;
  readonly atMs: number;
}

class Account {
  /** All that the volume has contained, the oldest first. */
  readonly entries: Entry[] = [];
  /** The last acknowledged write. */
  last: number | undefined;
  /** The machine of that write. */
  machineId: string | undefined;
  /** The contents that the restores under way may bring back. */
  readonly restorable = new Set<number | undefined>();
  /** The contents that restores have brought back or replaced, and those that moves have left behind. */
  readonly undoable = new Set<number | undefined>();
  /** Set while an undo is under way, or a restore whose content the user cannot know. */
  alsoAccepts: "undoable" | "anything" | undefined;
  /** Whether the application has found restored content since the last rest. */
  isRestored = false;

  mayReturnTo(content: number | undefined): boolean {
    if (this.alsoAccepts === "anything") return content !== undefined;
    return this.restorable.has(content) || (this.alsoAccepts === "undoable" && this.undoable.has(content));
  }
}

export class Ledger {
  /** The last content that the rows have got from a restore. */
  restoredRows: number | undefined;
  readonly #cluster: Cluster;
  readonly #accounts = new Map<string, Account>();
  /** The schema that the rows had at each of their writes. */
  readonly #schemas = new Map<number | undefined, number>();
  /** For each write: the write that it has followed in its volume, and its time. */
  readonly #parents = new Map<number, Entry>();
  #schema = 0;
  #writes = 0;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  get paths(): string[] {
    return [...this.#accounts.keys()];
  }

  /** @throws BrokenPromise if a volume does not have what it should */
  write({ kind, name, machineId, mounts }: Unit): void {
    if (kind !== "server") return;
    for (const path of mounts.values()) {
      const account = this.#open(path);
      const found = this.#cluster.directories.get(`${machineId} ${path}`);
      if (account.mayReturnTo(found)) this.#adopt(path, found);
      const evidence = `${name} finds write ${found} in ${path} on ${machineId}, instead of ${account.last}`;
      demand(found === account.last, "data-kept", evidence);
      if (account.machineId !== undefined && account.machineId !== machineId) account.undoable.add(account.last);
      account.machineId = machineId;
      const atMs = this.#cluster.nowMs;
      this.#parents.set(++this.#writes, { content: account.last, atMs });
      account.last = this.#writes;
      account.entries.push({ content: account.last, atMs });
      this.#cluster.directories.set(`${machineId} ${path}`, account.last);
      if (path === ROWS_PATH) this.#schemas.set(account.last, this.#schema);
    }
  }

  writeAll(): void {
    if (this.#accounts.size > 0) for (const unit of this.#cluster.listUnits()) this.write(unit);
  }

  readSchema(): number {
    this.#noticeRestore(ROWS_PATH);
    return this.#schema;
  }

  findSchemaOf(content: number | undefined): number {
    return this.#schemas.get(content) ?? 0;
  }

  findWriteTime(content: number | undefined): number {
    return this.#parents.get(content ?? 0)?.atMs ?? 0;
  }

  /** Returns what a volume contained at a time. */
  findContent(path: string, atMs: number): number | undefined {
    return this.#open(path).entries.findLast((entry) => entry.atMs <= atMs)?.content;
  }

  /** Returns the last time at which a volume had some content, or undefined if it never had. */
  findLastTime(path: string, content: number | undefined): number | undefined {
    const { entries } = this.#open(path);
    const index = entries.findLastIndex((entry) => entry.content === content);
    return index === -1 ? undefined : (entries[index + 1]?.atMs ?? this.#cluster.nowMs);
  }

  /**
   * Returns the rows that a log makes of a backup. A replica writes to its log right after each write to its rows.
   *
   * @throws BrokenPromise if the log does not continue the backup
   */
  replay(base: number, log: number, untilMs = Infinity): number {
    let result: number | undefined;
    for (let write: number | undefined = log - 1; write !== undefined; write = this.#parents.get(write)?.content) {
      if (write === base) return result ?? base;
      if ((this.#parents.get(write)?.atMs ?? 0) <= untilMs) result ??= write;
    }
    // The backup may be newer than the end of the log.
    for (let write: number | undefined = base; write !== undefined; write = this.#parents.get(write)?.content)
      if (write === log - 1) return base;
    throw new BrokenPromise("data-kept", `the log with write ${log} does not continue the backup with write ${base}`);
  }

  /** Replays the log of the rows in the cluster itself. */
  replayRows(base: number, log: number, untilMs: number | undefined): number {
    const content = this.replay(base, log, untilMs);
    this.#adopt(ROWS_PATH, content);
    return content;
  }

  migrate(schema: number): void {
    this.#noticeRestore(ROWS_PATH);
    this.#schema = schema;
    this.writeAll();
  }

  /** Lets a volume go back to a content, to one from around an earlier restore, or to any. */
  allowReturn(path: string, to: number | "undoable" | "anything"): void {
    const account = this.#open(path);
    if (typeof to === "number") {
      account.restorable.add(to);
      account.undoable.add(to);
    } else if (account.alsoAccepts !== "anything") account.alsoAccepts = to;
  }

  /** Reports whether a volume has gone back since the last rest. */
  isRestored(path: string): boolean {
    this.#noticeRestore(path);
    return this.#open(path).isRestored;
  }

  /** From now on, each volume must keep what it has. */
  endRestores(): void {
    for (const [path, account] of this.#accounts) {
      this.#noticeRestore(path);
      account.restorable.clear();
      account.alsoAccepts = undefined;
      account.isRestored = false;
    }
  }

  #open(path: string): Account {
    return this.#accounts.getOrInsertComputed(path, () => new Account());
  }

  /** Looks for restored content that no replica has read yet. */
  #noticeRestore(path: string): void {
    const account = this.#accounts.get(path);
    if (account === undefined) return;
    const { directories, sim } = this.#cluster;
    for (const { id } of sim.fleet.machines) {
      const found = directories.get(`${id} ${path}`);
      if (found !== undefined && account.mayReturnTo(found)) this.#adopt(path, found);
    }
  }

  #adopt(path: string, content: number | undefined): void {
    const account = this.#open(path);
    if (account.restorable.has(content)) account.isRestored = true;
    if (content === account.last) return;
    account.isRestored = true;
    account.undoable.add(account.last);
    account.last = content;
    account.entries.push({ content, atMs: this.#cluster.nowMs });
    if (path !== ROWS_PATH) return;
    this.#schema = this.findSchemaOf(content);
    this.restoredRows = content;
  }
}
