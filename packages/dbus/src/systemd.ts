import type { JobResult, LoadState, UnitStatus } from "@keelson/unit";
import { Variant } from "dbus-next";
import { BusConnection, type BusSignal } from "./bus.ts";
import { isBusError, NO_SUCH_UNIT } from "./errors.ts";
import { unitOfPath, unitPath } from "./names.ts";

const SYSTEMD = "org.freedesktop.systemd1";
const MANAGER_PATH = "/org/freedesktop/systemd1";
const MANAGER = "org.freedesktop.systemd1.Manager";
const UNIT = "org.freedesktop.systemd1.Unit";
const SERVICE = "org.freedesktop.systemd1.Service";
const SERVICE_PROPERTIES = ["MainPID", "Result", "ExecMainCode", "ExecMainStatus", "StatusText"];
const PROPERTIES = "org.freedesktop.DBus.Properties";
/** A bus allows each connection 512 match rules by default. Beyond this number of units, one rule covers all of them. */
const WATCHED_MAX = 400;

/** Events of systemd. */
export interface SystemdEvents {
  /** The properties of a unit whose status has been read have changed, or a job of any unit has ended. Undefined for an object that is not a unit. */
  onUnit(name: string | undefined): void;
  /** systemd was re-executed or restarted. */
  onRestart(): void;
}

/** Where systemd has a unit from. */
export interface UnitOrigin {
  readonly loadState: LoadState;
  /** The unit file, or the link to it; empty for a unit without one, such as a mount that the kernel reports. */
  readonly fragmentPath: string;
}

/** Client of systemd's manager object on a bus connection. Source: org.freedesktop.systemd1(5). */
export class Systemd {
  readonly #bus: BusConnection;
  readonly #waiting: Map<string, PromiseWithResolvers<JobResult>>;
  /** Results of jobs that ended before the reply of the call that created them. Kept only while such calls are pending. */
  readonly #early: Map<string, JobResult>;
  /** The match rules for changes of units, by their condition on the path. */
  readonly #watched = new Map<string, Promise<void>>();
  #asking = 0;

  private constructor(
    bus: BusConnection,
    waiting: Map<string, PromiseWithResolvers<JobResult>>,
    early: Map<string, JobResult>,
  ) {
    this.#bus = bus;
    this.#waiting = waiting;
    this.#early = early;
    bus.ended.catch((error: unknown) => {
      for (const waiter of waiting.values()) waiter.reject(error);
      waiting.clear();
    });
  }

  /** Connects and subscribes. */
  static async connect(address: string, events: SystemdEvents): Promise<Systemd> {
    const waiting = new Map<string, PromiseWithResolvers<JobResult>>();
    const early = new Map<string, JobResult>();
    const listener: { onSignal?: (signal: BusSignal) => void } = {};
    const bus = await BusConnection.open(address, (signal) => listener.onSignal?.(signal));
    const systemd = new Systemd(bus, waiting, early);
    listener.onSignal = (signal) => systemd.#onSignal(signal, events);
    try {
      // Subscribes first, since a job may end before the reply of the call that creates it.
      await bus.addMatch(`type='signal',sender='${SYSTEMD}',interface='${MANAGER}',member='JobRemoved'`);
      await bus.addMatch(`type='signal',sender='org.freedesktop.DBus',member='NameOwnerChanged',arg0='${SYSTEMD}'`);
      await systemd.#manager("Subscribe");
      return systemd;
    } catch (error) {
      bus.close();
      throw error;
    }
  }

  get isOpen(): boolean {
    return this.#bus.isOpen;
  }

  get ended(): Promise<never> {
    return this.#bus.ended;
  }

  close(): void {
    this.#bus.close();
  }

  /** Links unit files outside the search path until the next boot. Takes absolute paths. */
  async linkUnitFiles(paths: readonly string[]): Promise<void> {
    await this.#manager("LinkUnitFiles", "asbb", [[...paths], true, true]);
  }

  /** Enables units until the next boot. */
  async enableUnitFiles(names: readonly string[]): Promise<void> {
    await this.#manager("EnableUnitFiles", "asbb", [[...names], true, true]);
  }

  /** Unlinks and disables units. */
  async disableUnitFiles(names: readonly string[]): Promise<void> {
    await this.#manager("DisableUnitFiles", "asb", [[...names], true]);
  }

  /** Makes systemd re-read all unit files, as `systemctl daemon-reload` does. */
  async reload(): Promise<void> {
    await this.#manager("Reload");
  }

  /**
   * Reports whether systemd has a unit in memory. It drops a unit that is neither active, failed nor referenced. Unlike
   * other queries, this one loads nothing.
   */
  async holdsUnit(name: string): Promise<boolean> {
    try {
      await this.#manager("GetUnit", "s", [name]);
      return true;
    } catch (error) {
      if (isBusError(error, NO_SUCH_UNIT)) return false;
      throw error;
    }
  }

  async resetFailedUnit(name: string): Promise<void> {
    await this.#manager("ResetFailedUnit", "s", [name]);
  }

  /** Stops a slice that systemd has created implicitly, unless it has processes. A unit that starts in it meanwhile keeps running. */
  async stopEmptySlice(name: string): Promise<void> {
    const [processes] = await this.#manager<[readonly unknown[]]>("GetUnitProcesses", "s", [name]);
    if (processes.length === 0 && (await this.originOf(name)).fragmentPath === "")
      await this.#manager("StopUnit", "ss", [name, "ignore-dependencies"]);
  }

  async originOf(name: string): Promise<UnitOrigin> {
    const [loadState, fragmentPath] = await this.#unitProperties(name, ["LoadState", "FragmentPath"]);
    return { loadState: loadState as LoadState, fragmentPath: fragmentPath ?? "" };
  }

  /** Returns the file from which a generator has made the unit file, such as `/etc/fstab`; an empty string for other units. */
  async sourcePathOf(name: string): Promise<string> {
    return (await this.#unitProperties(name, ["SourcePath"]))[0] ?? "";
  }

  /** Returns the time of a unit's current start in milliseconds since 1970; undefined when it does not run. */
  async startedMs(name: string): Promise<number | undefined> {
    const [activeState, started] = await this.#unitProperties(name, ["ActiveState", "InactiveExitTimestamp"]);
    return activeState === "inactive" || activeState === "failed" ? undefined : Number(started) / 1000;
  }

  /** Reads properties of a unit. `properties` lists their names by interface, such as `Unit`. */
  async readProperties(
    name: string,
    properties: Readonly<Record<string, readonly string[]>>,
  ): Promise<Record<string, unknown>> {
    const pairs = Object.entries(properties).flatMap(([kind, keys]) =>
      keys.map(async (key) => [key, await this.#property(unitPath(name), `${SYSTEMD}.${kind}`, key)] as const),
    );
    return Object.fromEntries(await Promise.all(pairs));
  }

  /** Returns the directories of unit files, the one with the highest priority first. */
  async unitPath(): Promise<string[]> {
    const paths = await this.#property(MANAGER_PATH, MANAGER, "UnitPath");
    return Array.isArray(paths) ? paths.map(String) : [];
  }

  /** Starts or stops a unit, replaces conflicting jobs, and waits for the job's result. */
  async job(method: "StartUnit" | "StopUnit", name: string): Promise<JobResult> {
    this.#asking++;
    let path: string;
    try {
      [path] = await this.#manager<[string]>(method, "ss", [name, "replace"]);
    } finally {
      this.#asking--;
    }
    const early = this.#early.get(path);
    if (this.#asking === 0) this.#early.clear(); // not earlier, since two calls may share a job
    if (early !== undefined) return early;
    const waiter = this.#waiting.getOrInsertComputed(path, () => Promise.withResolvers<JobResult>());
    return await waiter.promise;
  }

  /** Returns the statuses of units in the order of `names`. Unknown units have the load state `not-found`. */
  async statuses(names: readonly string[], attempts = 3): Promise<UnitStatus[]> {
    if (names.length === 0) return [];
    await Promise.all(names.map((name) => this.#watch(name)));
    const [rows] = await this.#manager<[readonly (readonly unknown[])[]]>("ListUnitsByNames", "as", [[...names]]);
    const byName = new Map(rows.map((row) => [String(row[0]), row] as const));
    return await Promise.all(
      names.map(async (name) => {
        const row = byName.get(name);
        const status: UnitStatus = {
          name,
          loadState: (row?.[2] ?? "not-found") as LoadState,
          activeState: (row?.[3] ?? "inactive") as UnitStatus["activeState"],
          subState: typeof row?.[4] === "string" ? row[4] : "dead",
          ...(row === undefined ? {} : await this.#details(name)),
        };
        if (attempts === 1 || !(await this.#hasStartedSince(status))) return status;
        return (await this.statuses([name], attempts - 1))[0] ?? status;
      }),
    );
  }

  /** Subscribes to the changes of one unit. After each reload, systemd announces all units of the machine, which is expensive to decode. */
  #watch(name: string): Promise<void> {
    const path =
      this.#watched.size < WATCHED_MAX ? `path='${unitPath(name)}'` : `path_namespace='${MANAGER_PATH}/unit'`;
    const rule = `type='signal',sender='${SYSTEMD}',interface='${PROPERTIES}',member='PropertiesChanged',${path}`;
    return this.#watched.getOrInsertComputed(path, () =>
      this.#bus.addMatch(rule).catch((error: unknown) => {
        this.#watched.delete(path);
        throw error;
      }),
    );
  }

  /** The details are read after the state. Those of a new invocation with the earlier state would report it as ended. */
  async #hasStartedSince({ name, activeState, subState, invocationId }: UnitStatus): Promise<boolean> {
    const hasEnded = activeState === "failed" || activeState === "inactive" || subState.startsWith("auto-restart");
    if (!hasEnded || invocationId === undefined) return false;
    return (await this.#property(unitPath(name), UNIT, "SubState")) !== subState;
  }

  async #details(name: string): Promise<Partial<UnitStatus>> {
    const get = (interface_: string, property: string) => this.#property(unitPath(name), interface_, property);
    const isService = name.endsWith(".service");
    const [invocation, mainPid, result, code, status, text] = await Promise.all([
      get(UNIT, "InvocationID"),
      ...(isService ? SERVICE_PROPERTIES.map((p) => get(SERVICE, p)) : []),
    ]);
    const id = isBytes(invocation) ? Buffer.from(invocation).toString("hex") : "";
    return {
      ...(id === "" ? {} : { invocationId: id }),
      ...(typeof mainPid === "number" && mainPid > 0 ? { mainPid } : {}),
      ...(typeof result === "string" ? { result } : {}),
      ...(typeof status === "number" && code !== 0 ? { execMainStatus: status } : {}),
      ...(typeof text === "string" && text !== "" ? { statusText: text } : {}),
    };
  }

  async #unitProperties(name: string, properties: readonly string[]): Promise<string[]> {
    const values = properties.map((property) => this.#property(unitPath(name), UNIT, property));
    return (await Promise.all(values)).map(String);
  }

  async #property(path: string, interface_: string, name: string): Promise<unknown> {
    const [value] = await this.#bus.call<[unknown]>({
      destination: SYSTEMD,
      path,
      interface: PROPERTIES,
      member: "Get",
      signature: "ss",
      body: [interface_, name],
    });
    return value instanceof Variant ? value.value : undefined;
  }

  async #manager<T extends readonly unknown[]>(
    member: string,
    signature = "",
    body: readonly unknown[] = [],
  ): Promise<T> {
    return await this.#bus.call<T>({
      destination: SYSTEMD,
      path: MANAGER_PATH,
      interface: MANAGER,
      member,
      signature,
      body,
    });
  }

  #onSignal(signal: BusSignal, events: SystemdEvents): void {
    if (signal.interface === PROPERTIES) return events.onUnit(unitOfPath(signal.path));
    if (signal.member === "NameOwnerChanged" && signal.body[0] === SYSTEMD && signal.body[2] !== "") {
      // After a re-execution systemd keeps its jobs and subscribers, after a crash it does not.
      void this.#manager("Subscribe").catch(() => {});
      return events.onRestart();
    }
    // UnitNew and UnitRemoved are ignored: reading the status of an inactive unit loads and unloads it, and so causes both.
    if (signal.interface !== MANAGER || signal.member !== "JobRemoved") return;
    this.#onJobRemoved(String(signal.body[1]), String(signal.body[3]));
    events.onUnit(String(signal.body[2]));
  }

  #onJobRemoved(path: string, text: string): void {
    const result = jobResult(text);
    const waiter = this.#waiting.get(path);
    if (waiter !== undefined) {
      this.#waiting.delete(path);
      waiter.resolve(result);
    } else if (this.#asking > 0) this.#early.set(path, result);
  }
}

/** Converts a job result. systemd has more kinds of failures: invalid, assert, unsupported, collected, once. */
function jobResult(text: string): JobResult {
  switch (text) {
    case "done":
    case "canceled":
    case "timeout":
    case "dependency":
    case "skipped":
      return text;
    default:
      return "failed";
  }
}

function isBytes(value: unknown): value is readonly number[] | Uint8Array {
  return value instanceof Uint8Array || (Array.isArray(value) && value.every((byte) => typeof byte === "number"));
}
