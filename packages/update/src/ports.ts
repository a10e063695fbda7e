import type { BootFacts } from "./core/agent/model.ts";
import type { Remembered } from "./core/agent/start.ts";
import type { Denial, Target } from "./core/choose.ts";
import type { Graph } from "./core/graph-node.ts";
import type { Memory } from "./core/memory.ts";
import type { Fixes } from "./core/signed.ts";

/** Parameters of a graph request, as in Zincati. */
export interface GraphQuery {
  readonly basearch: string;
  readonly stream: string;
  readonly nodeUuid: string;
  readonly osVersion: string;
  readonly osChecksum: string;
  readonly group: string;
  /** 0 to 1; when undefined, the server derives it from the machine's id. */
  readonly rolloutWariness: number | undefined;
}

/** Client of the update server. */
export interface GraphClient {
  /** @throws ServerUnreachableError, ServerAnswerError */
  fetch(query: GraphQuery, signal: AbortSignal): Promise<Graph>;
  /** Returns what the signed metadata says about the release of the last query. Absent if the client verifies none. */
  release?(): ReleaseFacts;
}

/** Times are in seconds since 1970. */
export interface ReleaseFacts {
  readonly publishedAt: number | undefined;
  /** Expiry of the metadata. */
  readonly expires: number | undefined;
  readonly fixes: Fixes | undefined;
  /** Why the last answer of the server was not believed. */
  readonly problem: string | undefined;
}

/** Progress of a pull. */
export interface PullProgress {
  readonly objectsDone: number;
  readonly objectsTotal: number;
  readonly bytesReceived: number;
}

/** Pulls commits into the machine's repository. */
export interface Puller {
  /**
   * Pulls a commit, resuming an earlier pull. Resolves when every object is stored and verified, and the commit is signed by a trusted key and
   * contains `target.version`, so that a server cannot pass off an old commit as a new one.
   *
   * @throws PullError
   */
  pull(target: Target, options: { signal: AbortSignal; onProgress: (progress: PullProgress) => void }): Promise<void>;
}

/** Deployments of the machine. */
export interface Deployer {
  /** Deploys a commit beside the running one, without making it bootable, and returns the deployment's id. Idempotent. */
  stage(target: Target, signal: AbortSignal): Promise<string>;
  /**
   * Merges the current /etc into a deployment and returns the id of the deployment to boot. It is a new one if this deployment was already
   * finished earlier, with an older /etc.
   */
  finalize(deployment: string): Promise<string>;
  /** Removes unused deployments and objects. */
  cleanUp(): Promise<void>;
}

/** Boot entries and the boot log. */
export interface BootPort {
  facts(): Promise<BootFacts>;
  /** Makes a deployment the trial entry, which the boot loader boots until it is marked good or out of tries. Atomic and idempotent. */
  arm(deployment: string): Promise<void>;
  /** Returns the deployments that the second boot partition of a mirror would boot. */
  listLagging?(): Promise<readonly string[]>;
  /** Marks the booted entry good, so that it stays the default. Idempotent. */
  markGood(): Promise<void>;
  /** Installs the boot loader of the booted version, which is marked good. Returns whether the next boot uses a new one. */
  updateLoader?(): Promise<boolean>;
  /** Selects the previous entry for the next boot, and writes `reason` to the boot log. Idempotent. */
  goBack(reason: string): Promise<void>;
  /** Records the progress of this boot in the boot log. Callers ignore errors. */
  recordStage(stage: "userspace" | "gate" | "good", detail: string): Promise<void>;
}

/** Reason why an acquisition waits. */
export interface LockWait {
  readonly what: "lock" | "window";
  readonly note?: string;
}

/** The reboot lock of this machine. A strategy without a shared lock always grants it. */
export interface RebootLock {
  /**
   * Resolves when this machine holds a slot and its reboot window is open; at once if it already does. Rejects when aborted, and then holds no
   * slot, or when the lock can never be acquired.
   */
  acquire(options: {
    readonly ignoreWindow: boolean;
    /** Version that the machine boots next. If the machine does not come back, it is denied to all. */
    readonly version: string;
    readonly signal: AbortSignal;
    readonly onWait: (wait: LockWait) => void;
  }): Promise<void>;
  /** Recovers and renews the slot that this machine held before a reboot. Returns false when it holds none. */
  resume(signal: AbortSignal): Promise<boolean>;
  /** Releases the slot, also one from before a reboot. Idempotent. */
  release(): Promise<void>;
  /** Renews the slot right before a reboot. Rejects when the machine has lost it, or cannot find out. */
  confirm(signal: AbortSignal): Promise<void>;
  /** Registers a listener that is called when the slot is lost without `release`. */
  onLost(listener: (reason: string) => void): void;
}

/**
 * Denied versions that the machines share. When a machine acquires the lock for a version and does not come back, locksmith denies that
 * version before it reassigns the slot.
 */
export interface RolloutBoard {
  /** Returns all denials by a linearizable read: the next holder of the lock sees those that the previous one published. */
  denials(signal: AbortSignal): Promise<readonly Denial[]>;
  /** Publishes a denial, which is committed when this resolves. Idempotent. */
  deny(denial: Denial): Promise<void>;
}

/** Result of a health check. */
export interface CheckResult {
  readonly name: string;
  readonly outcome: "passed" | "failed" | "timed-out" | "skipped";
  /** Whether the gate fails with this check. */
  readonly isRequired: boolean;
  readonly tookMs: number;
  /** The reason, or the last lines of output. */
  readonly detail: string;
}

/** Result of the health gate. */
export interface GateReport {
  readonly isGreen: boolean;
  /** Failed required checks, such as `fleetd: …; systemd: …`; empty when the gate has passed. */
  readonly reason: string;
  /** Names of what has failed in required checks, also if it is excused: a check, or a part of one, such as `systemd/ssh.service`. */
  readonly failures?: readonly string[];
  readonly results: readonly CheckResult[];
}

/** Checks the health of the machine. */
export interface HealthGate {
  /** Runs the checks and repeats required ones until they pass or the deadline expires. Rejects only when aborted. */
  run(options: {
    readonly deadlineMs: number;
    readonly isTrial: boolean;
    /** Names in {@link GateReport.failures} that do not fail the gate. */
    readonly excused?: readonly string[];
    readonly signal: AbortSignal;
  }): Promise<GateReport>;
}

/** Reboots the machine. */
export interface Rebooter {
  /** Requests a reboot, and resolves when systemd has accepted it. @throws UpdatePortError */
  reboot(reason: string): Promise<void>;
}

/** Storage of the agent's memory. */
export interface StateStore {
  /** Returns the saved memory. Invalid content is returned as `unreadable`, not thrown. */
  load(): Promise<Remembered>;
  /** Saves the memory durably. @throws StateFileError */
  save(memory: Memory): Promise<void>;
}

/** A unit or a pod that has to leave the machine before a reboot. */
export interface Workload {
  readonly name: string;
  /** Tells it from a later one of the same name. */
  readonly uid?: string;
  /** The budget that keeps it on the machine at the moment. */
  readonly blocker?: string | undefined;
  /** What {@link Drainer.missing} needs to tell whether it runs again; undefined if it does not run now. */
  readonly claim?: string | undefined;
}

/** A scheduler's part before a reboot and after the boot. Every call can be repeated. */
export interface Drainer {
  readonly name: string;
  /** Returns what has to leave, and changes nothing. Undefined when this machine need not be drained. A blocker keeps the drain from starting. */
  inspect(signal: AbortSignal): Promise<readonly Workload[] | undefined>;
  /** Cordons the machine, and evicts what the budgets allow. Returns what is still there. `left` is the previous result in this drain. */
  evict(signal: AbortSignal, left?: readonly Workload[]): Promise<readonly Workload[]>;
  /** Returns why the machine cannot take work yet. */
  whyNotReady(signal: AbortSignal): Promise<string | undefined>;
  /** Removes the cordon of `evict`, and no other. */
  uncordon(signal: AbortSignal): Promise<void>;
  /** Returns the names of the claims that do not run again yet. */
  missing(claims: readonly string[], signal: AbortSignal): Promise<readonly string[]>;
}

/** Claims of the evicted workloads, by the name of each drainer that may have cordoned the machine. */
export type DrainRecord = Readonly<Record<string, readonly string[]>>;

/** Durable storage of the drain that is under way. */
export interface DrainStore {
  load(): Promise<DrainRecord | undefined>;
  /** Undefined deletes the record. */
  save(record: DrainRecord | undefined): Promise<void>;
}
