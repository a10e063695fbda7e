// Plays the application's part on the disks. Every replica writes to its volumes all the time, and expects to find its
// last write there, or what the user has asked to restore. A directory's content is the number of its last write.
import type { Cluster } from "./cluster.ts";
import { locateVolume, nameVolume, ROWS } from "./file.ts";
import type { Unit } from "./observation.ts";
import { demand } from "./promises.ts";

const ROWS_PATH = locateVolume(nameVolume(ROWS));

class Account {
  /** The last acknowledged write. */
  last: number | undefined;
  /** The contents that the restores under way may bring back. */
  readonly restorable = new Set<number | undefined>();
  /** The contents that restores have brought back or replaced. */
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
  readonly #cluster: Cluster;
  readonly #accounts = new Map<string, Account>();
  /** The schema that the rows had at each of their writes. */
  readonly #schemas = new Map<number | undefined, number>();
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
      account.last = ++this.#writes;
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
    if (path === ROWS_PATH) this.#schema = this.#schemas.get(content) ?? 0;
  }
}
