import type { Message } from "@keelson/raft";
import { hexId, type Logger, type MemberId } from "@keelson/types";
import { DataDirError } from "../core/errors.ts";
import {
  type Handshake,
  isRestored,
  lostDiskText,
  NOTHING_KNOWN,
  parseRecord,
  partlyRestoredText,
  whatIsLost,
} from "../core/peer-record.ts";
import type { LogStore } from "../member/log-store.ts";
import type { RaftDriver } from "../member/raft-driver.ts";
import type { PeerRecords } from "./peer-records.ts";

const SAVE_MS = 1_000;

interface Deps {
  readonly id: MemberId;
  /** The id of this member's disk. */
  readonly disk: string;
  readonly records: PeerRecords;
  readonly log: LogStore;
  readonly driver: RaftDriver;
  readonly logger: Logger;
}

/**
 * Decides at the start of each connection whether two members may talk. Example, with members a, b and c:
 *
 * 1. a and b acknowledge a write while c is down; then a goes down.
 * 2. b restarts on an empty disk, or on an older copy of its own, because the volume was not mounted.
 * 3. b and c are a quorum. If b voted, they would elect a leader that lacks the write.
 *
 * So c sends b what it knows about b's disk, before any message passes, and b exits if its disk lacks that.
 *
 * After a restore from a snapshot, a and b run on new disks on purpose. If c returns with its data from before, it is the one to exclude:
 * a restored member continues without such members as long as the others can be a quorum.
 */
export class PeerGate {
  readonly #deps: Deps;
  #savedMs = 0;
  /** Members that know another disk of this restored member. */
  readonly #notRestored = new Set<MemberId>();

  constructor(deps: Deps) {
    this.#deps = deps;
    deps.records.learn(deps.id, { ...NOTHING_KNOWN, disk: deps.disk });
  }

  /** Returns the handshake for a peer, sent at the start of a connection. */
  handshake(to: MemberId): Handshake {
    this.#settle();
    return { disk: this.#deps.disk, known: this.#deps.records.get(to) };
  }

  /** Checks a peer's handshake. Rejects if either member runs on the wrong disk; if it is this member, it exits. */
  async admit(from: MemberId, { disk, known }: Handshake): Promise<void> {
    const { id, records, driver } = this.#deps;
    const own = { disk: this.#deps.disk, term: driver.node.basicStatus().term, termAt: (i: number) => this.#termAt(i) };
    const lost = known === undefined ? undefined : whatIsLost(known, own);
    if (lost === "disk" && isRestored(own.disk) && this.#canExclude(from)) {
      throw new DataDirError(partlyRestoredText(id, from));
    }
    if (lost !== undefined) {
      const error = new DataDirError(lostDiskText(id, lost), { peer: hexId(from) });
      driver.fail(error);
      throw error;
    }
    this.#notRestored.delete(from);
    if (disk !== undefined && !(await records.meet(from, disk))) {
      const text = isRestored(disk) ? partlyRestoredText(from, id) : lostDiskText(from, "disk");
      throw new DataDirError(text, { disk, known: records.get(from)?.disk });
    }
  }

  /** Excludes a member that was not restored. Returns whether the others can still be a quorum. */
  #canExclude(from: MemberId): boolean {
    this.#notRestored.add(from);
    const [voters] = this.#deps.driver.node.status().config.voters;
    const others = Array.from(voters).filter((voter) => !this.#notRestored.has(voter));
    return others.length > voters.size / 2;
  }

  received(message: Message): void {
    this.#deps.records.received(message);
  }

  /** Returns what this member knows about the disks of all members, its own included. */
  list(): Record<string, string> {
    const { id, records, driver } = this.#deps;
    const { term, progress } = driver.node.status();
    records.acknowledged(id, { index: progress.get(id)?.match ?? 0, term });
    this.#settle();
    return records.list();
  }

  /** Adds what the leader knows about all disks. */
  learn(records: Readonly<Record<string, string>>): void {
    for (const [id, text] of Object.entries(records)) {
      const record = parseRecord(text);
      if (record !== undefined && /^[0-9a-f]{1,16}$/.test(id)) this.#deps.records.learn(BigInt(`0x${id}`), record);
    }
  }

  /** Saves new records once a second. */
  tick(nowMs: number): void {
    this.#settle();
    if (nowMs - this.#savedMs < SAVE_MS) return;
    this.#savedMs = nowMs;
    this.save().catch((error: unknown) => this.#deps.driver.fail(error));
  }

  save(): Promise<void> {
    return this.#deps.records.save();
  }

  #settle(): void {
    const { records, driver } = this.#deps;
    records.settle(driver.node.basicStatus(), (index) => this.#termAt(index));
  }

  #termAt(index: number): ReturnType<LogStore["term"]> {
    try {
      return this.#deps.log.term(index);
    } catch (error) {
      // The entry is damaged on disk.
      this.#deps.driver.fail(error);
      return "unavailable";
    }
  }
}
