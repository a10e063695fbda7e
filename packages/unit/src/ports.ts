import type { UnitName } from "@keelson/types";

/** A unit file for {@link UnitManager.load}. */
export interface UnitFile {
  /** The unit's full name: `web.service`, `web@1.service`, or a template such as `web@.service`. */
  readonly name: UnitName;
  /** Text of the file. */
  readonly content: string;
}

/** Result of a start or stop job. Source: org.freedesktop.systemd1(5), signal JobRemoved. */
export type JobResult = "done" | "canceled" | "timeout" | "failed" | "dependency" | "skipped";

/** Load state of a unit. Source: `systemctl --state=help`, "unit load states". */
export type LoadState = "stub" | "loaded" | "not-found" | "bad-setting" | "error" | "merged" | "masked";

/** Active state of a unit; the last two do not occur for services. Source: `systemctl --state=help`, "unit active states". */
export type ActiveState =
  "active" | "reloading" | "inactive" | "failed" | "activating" | "deactivating" | "maintenance" | "refreshing";

/** Status of a unit. Source: org.freedesktop.systemd1(5), Unit and Service objects. */
export interface UnitStatus {
  /** Full name of the unit. */
  readonly name: UnitName;
  /** `not-found` for a unit that is not loaded. */
  readonly loadState: LoadState;
  /** Whether the unit runs. A oneshot service without `RemainAfterExit=` is `inactive` once it is done. */
  readonly activeState: ActiveState;
  /** State specific to the unit's type, such as `running`, `exited`, `dead`, `auto-restart`, `start-pre`, `stop-sigterm`. */
  readonly subState: string;
  /** PID of the main process; undefined if none is running. */
  readonly mainPid?: number;
  /** Id of the current or last start, 32 hex digits; undefined before the first start. */
  readonly invocationId?: string;
  /** Result of the service: `success`, `exit-code`, `signal`, `timeout`, `start-limit-hit`, `protocol`, `resources`… */
  readonly result?: string;
  /** Exit code or signal number of the last main process. */
  readonly execMainStatus?: number;
  /** What the service reports about itself with `STATUS=` of sd_notify(3), such as the health of a container. */
  readonly statusText?: string;
  /** One sentence for each setting that the manager does not support. Undefined if there are none. */
  readonly warnings?: readonly string[];
  /** Variables in the unit's commands that its machine does not set, and which are therefore empty. Only in answers of fleetd. */
  readonly unsetVariables?: readonly string[];
}

/** Options of {@link UnitManager.start} and {@link UnitManager.stop}. */
export interface JobOptions {
  /**
   * Stops waiting for the job: the promise rejects with the signal's reason, but the job continues. If the signal has already
   * aborted, no job is started.
   */
  readonly signal?: AbortSignal;
}

/** Options of {@link UnitManager.journal}. */
export interface JournalOptions {
  /** Number of existing lines to return, counted from the newest; 0 to 10,000. */
  readonly lines: number;
  /** Continues with new lines until `signal` aborts or the iterator is closed. Default false. */
  readonly follow?: boolean;
  /** Leaves out the lines of earlier boots, if the manager can tell them apart. Default false. */
  readonly isCurrentBootOnly?: boolean;
  /** Leaves out earlier lines, if the manager is systemd. In milliseconds since 1970. */
  readonly sinceMs?: number;
  /** Ends the iteration, without an error. */
  readonly signal?: AbortSignal;
}

/** Options of {@link UnitManager.search}. */
export interface JournalQuery {
  /** Names of units. `*` stands for any text. */
  readonly units: readonly string[];
  /** Number of matching entries to return, counted from the newest; 0 to 10,000. */
  readonly lines: number;
  /** Leaves out earlier entries. In milliseconds since 1970. */
  readonly sinceMs?: number;
  /** Leaves out later entries. A fleetd of version 0.5.0 ignores it. */
  readonly untilMs?: number;
  /** A regular expression for the text. Without capitals it ignores case, as in journalctl. */
  readonly grep?: string;
}

/** A line of a unit's output, or of its manager about it. */
export interface JournalEntry {
  /** Milliseconds since 1970. */
  readonly atMs: number;
  /** The unit that it is from or about. */
  readonly unit: UnitName;
  /** Such as `host nginx[12]`. */
  readonly source: string;
  /** Whether the unit manager wrote it. */
  readonly isManager: boolean;
  /** Without the line end. */
  readonly text: string;
}

/**
 * A service manager for the fleet agent.
 *
 * It manages the units loaded through it, and adopts those that an earlier process loaded into the same directory. All methods can
 * be called concurrently. For a unit that is not loaded they throw `UnitNotLoadedError`, except for `content` (returns
 * undefined), `status` (returns `not-found`) and `unload` (does nothing).
 */
export interface UnitManager extends AsyncDisposable {
  /**
   * Writes unit files and makes them known to the manager. A changed file takes effect at the unit's next start and
   * does not affect running processes. If a name or file is invalid, throws and changes nothing.
   */
  load(units: readonly UnitFile[]): Promise<void>;
  /** Reports whether a path exists on the machine of the units. Absent, or undefined, if the manager cannot find that out. */
  hasPath?(path: string): Promise<boolean | undefined>;
  /**
   * Pulls the image of a unit's container and checks what its start needs, while an earlier version of the unit may still run. Absent if the
   * manager runs no containers.
   *
   * @throws UnitManagerError with the reason why the unit could not start
   */
  prepare?(unit: UnitFile, options?: JobOptions): Promise<void>;

  /** Unloads units: deletes their files and resets their failed states. Does not stop running units; stop them first. */
  unload(names: readonly UnitName[]): Promise<void>;
  /**
   * Starts a unit and waits for the job. Returns `done` for a unit that is already active. A failure of the unit is a result, not
   * an error.
   */
  start(name: UnitName, options?: JobOptions): Promise<JobResult>;
  /** Stops a unit and waits for the job. Returns `done` for an inactive unit. */
  stop(name: UnitName, options?: JobOptions): Promise<JobResult>;
  /** Returns the statuses of all loaded units except templates, sorted by name. */
  list(): Promise<UnitStatus[]>;
  /** Returns the text of a unit file as loaded, or undefined if the unit is not loaded. */
  content(name: UnitName): Promise<string | undefined>;
  /** Returns the status of a unit. `loadState` is `not-found` if the unit is not loaded. */
  status(name: UnitName): Promise<UnitStatus>;
  /** Calls `fn` after each status change of a loaded unit until disposed, but not for the current status. */
  subscribe(fn: (status: UnitStatus) => void): Disposable;
  /** Yields the lines of a unit's output, oldest first, without line ends. */
  journal(name: UnitName, options: JournalOptions): AsyncIterable<string>;
  /** Returns entries of the journal, oldest first, also of units that are no longer loaded. Absent if the manager keeps none of those. */
  search?(query: JournalQuery, signal?: AbortSignal): Promise<JournalEntry[]>;

  /** Whether units run outside of this process's sandbox, so that `systemd-run` is needed to enter them. */
  readonly isSystem?: boolean;

  /** Closes the connection. Units keep running if the manager is a separate process, such as systemd. */
  [Symbol.asyncDispose](): Promise<void>;
}
