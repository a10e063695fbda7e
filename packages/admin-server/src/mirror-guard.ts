import { existsSync } from "node:fs";
import { rm, writeFile } from "node:fs/promises";
import { MIRROR_PATHS, type MirrorStatus, readMirror } from "@keelson/boot/mirror";
import type { CoordinationStore } from "@keelson/coordination";
import type { MachineFinding, Probe } from "@keelson/fleet/internal";
import { run } from "@keelson/host/command";
import { asRoot } from "@keelson/host/stream-command";
import { MIRROR_PREFIX } from "@keelson/trust";
import type { Clock, Logger } from "@keelson/types";
import { describeOutdated, isOutdated, type MirrorRecord, parseMirrorRecord, recordOf } from "./core/mirror.ts";

/** The time for which a machine that has booted from one disk waits for the cluster. */
const ASK_MS = 90_000;
const CALL_MS = 5_000;
/** Exists once the machine has started its units in this boot. */
const RELEASED = `${MIRROR_PATHS.runtime}/released`;
const ASKING = "it has booted from one disk of its mirror, and is asking the cluster whether that disk is current";

/** What the guard does to its machine. */
export interface MirrorHost {
  read(): MirrorStatus | undefined;
  /** Reports whether the machine has already started its units since it booted. */
  wasReleased(): boolean;
  release(): Promise<void>;
  /** Notes that the cluster has confirmed the running disk. */
  confirm(): Promise<void>;
  /** Makes the running disk lose against the other one at the next boot. */
  yieldToOtherDisk(): Promise<void>;
}

export interface MirrorGuardOptions {
  readonly store: Pick<CoordinationStore, "read" | "commit">;
  readonly machineId: string;
  /** Reports whether another machine has a copy of etcd. The machine's own copy is as old as its disk. */
  readonly hasPeers: () => boolean;
  /** Called when {@link MirrorGuard.standby} has changed. */
  readonly onChange: () => void;
  readonly clock: Pick<Clock, "monotonicMs">;
  readonly logger: Logger;
  readonly host?: MirrorHost;
}

const THIS_MACHINE: MirrorHost = {
  read: () => readMirror(),
  wasReleased: () => existsSync(RELEASED),
  release: () => writeFile(RELEASED, ""),
  confirm: () => rm(MIRROR_PATHS.unconfirmed, { force: true }),
  async yieldToOtherDisk() {
    await run(asRoot("mark the disk as outdated", ["osctl", "mirror", "yield"]), { timeoutMs: 600_000 });
  },
};

/**
 * Keeps a machine from running its units on an outdated half of its mirror. A disk cannot know that its partner has
 * gone on without it, so the guard records in etcd which disks are current, and asks after a boot from one disk.
 */
export class MirrorGuard implements Probe {
  readonly name = "the age of its system disk";
  readonly #options: MirrorGuardOptions;
  readonly #host: MirrorHost;
  readonly #key: string;
  readonly #giveUpMs: number;
  /** Why the machine must not run units. */
  standby: string | undefined;
  /** Why the running disk is not known to be the newest. */
  doubt: string | undefined;
  /** The record that etcd is known to have. */
  #saved = "";
  #isPaused = false;
  #isYielding = false;

  constructor(options: MirrorGuardOptions) {
    this.#options = options;
    this.#host = options.host ?? THIS_MACHINE;
    this.#key = MIRROR_PREFIX + options.machineId;
    this.#giveUpMs = options.clock.monotonicMs() + ASK_MS;
    const mirror = this.#host.read();
    if (mirror?.unconfirmed === undefined || this.#host.wasReleased()) return;
    if (mirror.epoch === 0) this.standby = describeOutdated(mirror);
    else if (options.hasPeers()) this.standby = ASKING;
    this.doubt = this.standby;
  }

  /** Whether the machine has a mirror. */
  get isNeeded(): boolean {
    return this.#host.read() !== undefined;
  }

  async look(): Promise<MachineFinding[]> {
    const mirror = this.#host.read();
    if (mirror === undefined || this.#isPaused) return [];
    const verdict = mirror.epoch === 0 ? "outdated" : await this.#compare(mirror);
    if (verdict === "outdated") return this.#hold(mirror);
    if (verdict === "current") this.doubt = undefined;
    if (this.standby === undefined) return [];
    // Without an answer the machine starts, since the whole cluster may be waiting for it.
    if (verdict === "current" || (this.standby === ASKING && this.#options.clock.monotonicMs() >= this.#giveUpMs)) {
      await this.#host.release();
      this.doubt = undefined;
      this.#setStandby(undefined);
    }
    return [];
  }

  /** Suspends the checks while the operator chooses a disk, since the disk and the record do not change together. */
  pause(): Disposable {
    this.#isPaused = true;
    return { [Symbol.dispose]: () => void (this.#isPaused = false) };
  }

  /** Returns the highest epoch that the cluster has seen. */
  async readEpoch(signal: AbortSignal): Promise<number> {
    return (await this.#readRecord(signal))?.epoch ?? 0;
  }

  /** Deletes the record, after the operator has chosen a disk. */
  async forget(signal: AbortSignal): Promise<void> {
    await this.#options.store.commit([], [{ type: "delete", key: this.#key }], signal);
    this.#saved = "";
  }

  /** Compares the mirror with its record, and updates the record unless the mirror is outdated. */
  async #compare(mirror: MirrorStatus): Promise<"current" | "outdated" | "unknown"> {
    const { store, hasPeers, logger } = this.#options;
    const value = JSON.stringify(recordOf(mirror));
    if (value === this.#saved) return "current";
    const signal = AbortSignal.timeout(CALL_MS);
    try {
      if (isOutdated(mirror, await this.#readRecord(signal))) return "outdated";
      await store.commit([], [{ type: "put", key: this.#key, value }], signal);
    } catch (error) {
      logger.debug("cannot record the state of the mirror", { error });
      return "unknown";
    }
    this.#saved = value;
    if (hasPeers()) await this.#host.confirm();
    return "current";
  }

  /** Units that are running already are left alone. Otherwise nothing new has been written, and the disk gives way. */
  #hold(mirror: MirrorStatus): MachineFinding[] {
    const message = describeOutdated(mirror);
    this.doubt = message;
    if (this.standby === undefined) return [{ type: "DiskOutdated", severity: "problem", message }];
    this.#setStandby(message);
    if (mirror.epoch !== 0 && !this.#isYielding) void this.#yield();
    return [];
  }

  async #yield(): Promise<void> {
    this.#isYielding = true;
    try {
      await this.#host.yieldToOtherDisk();
    } catch (error) {
      this.#options.logger.warn("cannot mark the disk as outdated", { error });
    } finally {
      this.#isYielding = false;
    }
  }

  #setStandby(standby: string | undefined): void {
    if (standby === this.standby) return;
    this.standby = standby;
    this.#options.onChange();
  }

  async #readRecord(signal: AbortSignal): Promise<MirrorRecord | undefined> {
    return parseMirrorRecord((await this.#options.store.read([{ key: this.#key }], signal)).entries[0]?.value);
  }
}
