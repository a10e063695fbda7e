import { lstat } from "node:fs/promises";
import { basename, join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { abortable } from "@keelson/host/abortable";
import { type Logger, silentLogger } from "@keelson/types";
import {
  isTemplate,
  type JobOptions,
  type JobResult,
  type JournalEntry,
  type JournalOptions,
  type JournalQuery,
  parseUnit,
  parseUnitName,
  type UnitFile,
  type UnitManager,
  UnitManagerError,
  UnitManagerUnavailableError,
  UnitNotLoadedError,
  type UnitStatus,
  unitTakenError,
  unnamedVolumeTarget,
} from "@keelson/unit";
import { isBusError, NO_SUCH_UNIT } from "./errors.ts";
import { readJournal, searchJournal } from "./journalctl.ts";
import { removeLeftovers } from "./leftovers.ts";
import { namesOf, Ownership } from "./ownership.ts";
import { prerequisitesOf, pullImage } from "./prepare.ts";
import { Systemd } from "./systemd.ts";
import { UnitFiles } from "./unit-files.ts";

/** Options of {@link SystemdUnitManager}. */
export interface SystemdUnitManagerOptions {
  /** Default: the system bus, `unix:path=/run/dbus/system_bus_socket`. */
  readonly busAddress?: string;
  /** Directory of the unit files, as systemd sees it. Default `/run/fleet/units`, which is empty after a reboot. */
  readonly unitsDirectory?: string;
  /** systemd's root directory as this process sees it, such as `/proc/123/root`. Default `/`. */
  readonly root?: string;
  /** Command line of journalctl. Default `["journalctl"]`. */
  readonly journalctl?: readonly [string, ...string[]];
  readonly logger?: Logger;
}

const SYSTEM_BUS = "unix:path=/run/dbus/system_bus_socket";
const RETRY_FIRST_MS = 50;
const RETRY_MS_MAX = 2000;
/**
 * Delay from the last change to a reload that no caller waits for. Such a reload is postponed because systemd starts
 * and stops no unit while it reloads.
 */
const LATE_RELOAD_MS = 10_000;

/**
 * Manages the units of systemd over D-Bus. It connects at first use and reconnects after a lost connection. Its only state is the units directory: a new
 * manager on the directory adopts its units.
 */
export class SystemdUnitManager implements UnitManager {
  readonly #address: string;
  readonly #journalctl: readonly [string, ...string[]];
  readonly #root: string;
  readonly #log: Logger;
  readonly #files: UnitFiles;
  readonly #ownership: Ownership;
  readonly #subscribers = new Set<(status: UnitStatus) => void>();
  readonly #published = new Map<string, string>();
  readonly #changed = new Set<string>();
  readonly #closed = new AbortController();
  #systemd: Promise<Systemd> | undefined;
  #refreshing = false;
  #reloading: Promise<void> = Promise.resolve();
  #nextReload: Promise<void> | undefined;
  #lateReload: NodeJS.Timeout | undefined;
  /** Pending load or unload of each unit. Each consists of several steps on files and systemd. */
  readonly #busy = new Map<string, Promise<unknown>>();

  constructor(options: SystemdUnitManagerOptions = {}) {
    this.#address = options.busAddress ?? SYSTEM_BUS;
    this.#journalctl = options.journalctl ?? ["journalctl"];
    this.#log = options.logger ?? silentLogger;
    const { unitsDirectory = "/run/fleet/units", root = "/" } = options;
    this.#root = root;
    this.#files = new UnitFiles(unitsDirectory, root);
    this.#ownership = new Ownership(unitsDirectory, root);
  }

  async hasPath(path: string): Promise<boolean | undefined> {
    // A user's systemd has other directories, and specifiers are not expanded here.
    const isLiteral = /^\/[^%]*$/.test(path) || unnamedVolumeTarget(path) !== undefined;
    if (!this.#address.endsWith("/system_bus_socket") || !isLiteral) return undefined;
    try {
      await lstat(join(this.#root, path));
      return true;
    } catch (error) {
      // The sandbox of this process may hide the directory.
      return (error as NodeJS.ErrnoException).code === "ENOENT" && !/^\/(?:home|root|var\/home)\//.test(path)
        ? false
        : undefined;
    }
  }

  async prepare(unit: UnitFile, { signal }: JobOptions = {}): Promise<void> {
    const needed = this.isSystem ? prerequisitesOf(unit) : undefined;
    if (needed === undefined) return;
    for (const [path, problem] of needed.paths)
      if ((await this.hasPath(path)) === false) throw new UnitManagerError(problem);
    if (!(await this.#isImageInUse(unit.name, needed.fetch))) await pullImage(unit.name, needed, signal);
    if (needed.archives !== undefined) await pullImage(unit.name, { ...needed, fetch: needed.archives }, signal);
  }

  /** Reports whether another instance of the same template runs an image that is named by its digest. The image then needs no pull. */
  async #isImageInUse(unit: string, fetch: readonly string[]): Promise<boolean> {
    const { template } = parseUnitName(unit);
    if (template === undefined || !/@sha256:[0-9a-f]{64}$/.test(fetch.at(-1) ?? "")) return false;
    for (const name of await this.#files.names()) {
      if (name === unit || name === template || parseUnitName(name).template !== template) continue;
      const other = prerequisitesOf({ name, content: (await this.#files.read(name)) ?? "" });
      if (other?.fetch.at(-1) === fetch.at(-1) && (await this.status(name)).activeState === "active") return true;
    }
    return false;
  }

  async load(units: readonly UnitFile[]): Promise<void> {
    const installed = units.filter(({ name, content }) => hasInstall(name, content)).map(({ name }) => name);
    const names = units.map(({ name }) => name);
    await Promise.all(units.map((unit) => this.#checkNames(unit)));
    const hasNewLinks = names.some((name) => !this.#files.has(name));
    await this.#exclusive(names, async () => {
      const systemd = await this.#connected();
      const before = await Promise.all(
        units.map(async ({ name }) => ({ name, content: await this.#files.read(name) })),
      );
      try {
        for (const unit of units) await this.#files.write(unit);
        await systemd.linkUnitFiles(units.map(({ name }) => this.#files.path(name)));
        if (installed.length > 0) await systemd.enableUnitFiles(installed);
      } catch (error) {
        await this.#restore(systemd, before);
        throw error;
      }
    });
    const isCurrent = installed.length === 0 && (await this.#holdsNone(names)) && (await this.#findsAll(names));
    if (!isCurrent) await this.#reload();
    else if (hasNewLinks || this.#lateReload !== undefined) this.#reloadLater();
    for (const name of names) this.#onChanged(name);
  }

  async unload(names: readonly string[]): Promise<void> {
    for (const name of names) if (this.#files.has(name)) await this.#releaseForeign(name);
    await this.#unload(names, { isForeign: false });
  }

  async #unload(names: readonly string[], { isForeign }: { readonly isForeign: boolean }): Promise<void> {
    const mine = names.filter((name) => this.#files.has(name));
    if (mine.length === 0) return;
    await this.#exclusive(mine, async () => {
      const systemd = await this.#connected();
      await this.#disable(systemd, mine);
      for (const name of mine) {
        await this.#files.remove(name);
        this.#published.delete(name);
        if (isForeign || isTemplate(parseUnitName(name))) continue;
        await this.#resetFailed(systemd, name);
        await removeLeftovers(systemd, this.#root, name, await this.#files.names()).catch((error: unknown) => {
          // A unit that never started has no slice.
          this.#log.debug("leftovers of a unit were not removed", { unit: name, error });
        });
      }
      await this.#relinkInstances(systemd, mine);
    });
    if (await this.#holdsNone(mine)) this.#reloadLater();
    else await this.#reload();
  }

  async start(name: string, options: JobOptions = {}): Promise<JobResult> {
    this.#checkLoaded(name);
    const origin = await this.#releaseForeign(name);
    if (origin !== undefined) throw unitTakenError(name, name, origin);
    return await this.#job("StartUnit", name, options);
  }

  async stop(name: string, options: JobOptions = {}): Promise<JobResult> {
    this.#checkLoaded(name);
    if ((await this.#releaseForeign(name)) !== undefined) return "done";
    try {
      return await this.#job("StopUnit", name, options);
    } catch (error) {
      // systemd only keeps units in memory that are active, failed or referenced, so this one is stopped.
      if (isBusError(error, NO_SUCH_UNIT)) return "done";
      throw error;
    }
  }

  async list(): Promise<UnitStatus[]> {
    const names = await this.#files.names();
    const origins = await Promise.all(names.map((name) => this.#releaseForeign(name)));
    return await (await this.#connected()).statuses(names.filter((_, i) => origins[i] === undefined));
  }

  async content(name: string): Promise<string | undefined> {
    return await this.#files.read(name);
  }

  async status(name: string): Promise<UnitStatus> {
    const missing: UnitStatus = { name, loadState: "not-found", activeState: "inactive", subState: "dead" };
    if (!this.#files.has(name)) return missing;
    const [status] = await (await this.#connected()).statuses([name]);
    return status ?? missing;
  }

  subscribe(fn: (status: UnitStatus) => void): Disposable {
    this.#subscribers.add(fn);
    void this.#keepConnected();
    return { [Symbol.dispose]: () => void this.#subscribers.delete(fn) };
  }

  async *journal(name: string, options: JournalOptions): AsyncIterable<string> {
    this.#checkLoaded(name);
    yield* readJournal(this.#journalctl, name, options);
  }

  search(query: JournalQuery, signal?: AbortSignal): Promise<JournalEntry[]> {
    return searchJournal(this.#journalctl, query, signal);
  }

  /** Reads properties of any service, even one that is not fleet's. `properties` lists their names by interface, such as `Unit`. */
  async readService(
    name: string,
    properties: Readonly<Record<string, readonly string[]>>,
  ): Promise<Record<string, unknown>> {
    return await (await this.#connected()).readProperties(name, properties);
  }

  get isSystem(): boolean {
    return this.#address === SYSTEM_BUS && this.#root === "/";
  }

  /** Closes the connection. Units keep running. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.#closed.abort();
    this.#subscribers.clear();
    clearTimeout(this.#lateReload);
    await Promise.allSettled(this.#busy.values());
    (await this.#systemd?.catch(() => undefined))?.close();
  }

  /** Refuses a unit that would replace one of the machine's. @throws UnitManagerError */
  async #checkNames(unit: UnitFile): Promise<void> {
    for (const name of namesOf(unit)) {
      const origin = await (this.#files.has(name)
        ? this.#releaseForeign(name)
        : this.#ownership.foreignOrigin(await this.#connected(), name));
      if (origin !== undefined) throw unitTakenError(unit.name, name, origin);
    }
  }

  /**
   * Unloads the file of a unit that systemd has from elsewhere, for example because an operator has added a file of the same name to /etc. The unit
   * itself is not touched. Returns where systemd has it from; undefined for a unit of this manager.
   */
  async #releaseForeign(name: string): Promise<string | undefined> {
    const origin = await this.#ownership.foreignOrigin(await this.#connected(), name);
    if (origin === undefined || !this.#files.has(name)) return undefined;
    this.#log.warn("systemd has a unit of this name from elsewhere, which fleet leaves alone", { unit: name, origin });
    await this.#unload([name], { isForeign: true });
    return origin;
  }

  async #job(method: "StartUnit" | "StopUnit", name: string, { signal }: JobOptions): Promise<JobResult> {
    this.#checkLoaded(name);
    signal?.throwIfAborted();
    const systemd = await this.#connected();
    return await abortable(() => systemd.job(method, name), signal);
  }

  /** Restores the files that a failed load has replaced. */
  async #restore(systemd: Systemd, before: readonly { name: string; content: string | undefined }[]): Promise<void> {
    const fresh = before.filter(({ content }) => content === undefined).map(({ name }) => name);
    await systemd
      .disableUnitFiles(fresh)
      .catch((error: unknown) => this.#log.debug("failed to unlink units", { error }));
    for (const { name, content } of before) {
      if (content === undefined) await this.#files.remove(name);
      else await this.#files.write({ name, content });
    }
    await this.#reload().catch((error: unknown) => this.#log.debug("failed to reload systemd", { error }));
  }

  async #disable(systemd: Systemd, names: readonly string[]): Promise<void> {
    for (const name of names) {
      try {
        await systemd.disableUnitFiles([name]);
      } catch (error) {
        if (!isBusError(error, NO_SUCH_UNIT)) throw error; // it is already unlinked
      }
    }
  }

  /** Links the instances of a template again: disabling a template also removes the links of its loaded instances. */
  async #relinkInstances(systemd: Systemd, unloaded: readonly string[]): Promise<void> {
    const templates = new Set(unloaded.filter((name) => isTemplate(parseUnitName(name))));
    if (templates.size === 0) return;
    const instances = (await this.#files.names()).filter((name) => templates.has(parseUnitName(name).template ?? ""));
    if (instances.length === 0) return;
    await systemd.linkUnitFiles(instances.map((name) => this.#files.path(name)));
    for (const name of instances) {
      if (hasInstall(name, (await this.#files.read(name)) ?? "")) await systemd.enableUnitFiles([name]);
    }
  }

  async #resetFailed(systemd: Systemd, name: string): Promise<void> {
    try {
      await systemd.resetFailedUnit(name);
    } catch (error) {
      // systemd has removed the inactive unit from memory, so there is nothing to reset.
      if (!isBusError(error, NO_SUCH_UNIT)) throw error;
    }
  }

  /**
   * Reports whether systemd has none of these units in memory, and so reads their files at their next use. It returns
   * false for a template, whose instances may be in memory.
   */
  async #holdsNone(names: readonly string[]): Promise<boolean> {
    if (names.some((name) => isTemplate(parseUnitName(name)))) return false;
    const systemd = await this.#connected();
    const held = await Promise.all(names.map((name) => systemd.holdsUnit(name)));
    return !held.includes(true);
  }

  /**
   * Reports whether systemd finds the files of these units. It notices a new link only by the time of its directory,
   * which is coarse.
   */
  async #findsAll(names: readonly string[]): Promise<boolean> {
    const systemd = await this.#connected();
    const origins = await Promise.all(names.map((name) => systemd.originOf(name)));
    return origins.every(
      ({ loadState, fragmentPath }, i) => loadState === "loaded" && basename(fragmentPath) === names[i],
    );
  }

  /**
   * Schedules a reload after a change of links. Until then, `systemctl status` of newer systemd versions warns about
   * every unit of the machine.
   */
  #reloadLater(): void {
    clearTimeout(this.#lateReload);
    this.#lateReload = setTimeout(() => {
      this.#lateReload = undefined;
      this.#reload().catch((error: unknown) => this.#log.debug("failed to reload systemd", { error }));
    }, LATE_RELOAD_MS).unref();
  }

  /** Runs a daemon-reload. Requests during a reload share the next one. */
  #reload(): Promise<void> {
    this.#nextReload ??= this.#reloading
      .catch(() => {})
      .then(async () => {
        const systemd = await this.#connected();
        this.#nextReload = undefined; // later changes of files need another reload
        this.#reloading = systemd.reload();
        await this.#reloading;
      })
      .finally(() => {
        this.#nextReload = undefined;
      });
    return this.#nextReload;
  }

  /** Runs `work` when no other operation uses these units. An instance and its template count as one unit. */
  async #exclusive<T>(names: readonly string[], work: () => Promise<T>): Promise<T> {
    const keys = new Set(names.map((name) => parseUnitName(name).template ?? name));
    const before = [...keys].flatMap((key) => this.#busy.get(key) ?? []);
    const result = Promise.allSettled(before).then(work);
    for (const key of keys) this.#busy.set(key, result);
    try {
      return await result;
    } finally {
      for (const key of keys) if (this.#busy.get(key) === result) this.#busy.delete(key);
    }
  }

  #connected(): Promise<Systemd> {
    if (this.#closed.signal.aborted) {
      return Promise.reject(new UnitManagerUnavailableError("the unit manager was closed"));
    }
    this.#systemd ??= this.#connect();
    return this.#systemd;
  }

  async #connect(): Promise<Systemd> {
    try {
      const systemd = await Systemd.connect(this.#address, {
        onUnit: (name) => this.#onChanged(name),
        onRestart: () => void this.#refreshAll(),
      });
      systemd.ended.catch((error: unknown) => {
        this.#log.debug("connection to systemd lost", { error });
        this.#systemd = undefined;
        if (!this.#closed.signal.aborted) void this.#keepConnected();
      });
      return systemd;
    } catch (error) {
      this.#systemd = undefined; // the next call tries again
      throw error;
    }
  }

  /** Keeps a connection open for subscribers. After a reconnect it reads all statuses, since changes may have been missed. */
  async #keepConnected(): Promise<void> {
    for (let waitMs = RETRY_FIRST_MS; this.#subscribers.size > 0; waitMs = Math.min(waitMs * 2, RETRY_MS_MAX)) {
      if (this.#closed.signal.aborted) return;
      try {
        await this.#connected();
        return await this.#refreshAll();
      } catch (error) {
        this.#log.debug("failed to connect to systemd", { error });
      }
      await delay(waitMs, undefined, { signal: this.#closed.signal }).catch(() => {});
    }
  }

  async #refreshAll(): Promise<void> {
    for (const name of await this.#files.names()) this.#changed.add(name);
    await this.#refresh();
  }

  #onChanged(name: string | undefined): void {
    if (name === undefined || this.#subscribers.size === 0 || !this.#files.has(name)) return;
    if (isTemplate(parseUnitName(name))) return;
    this.#changed.add(name);
    void this.#refresh();
  }

  /** Reads the statuses of changed units in one call, and repeats while there are further changes, or after a failure. */
  async #refresh(): Promise<void> {
    if (this.#refreshing || this.#subscribers.size === 0) return;
    this.#refreshing = true;
    let names: readonly string[] = [];
    try {
      while (this.#changed.size > 0) {
        names = [...this.#changed];
        this.#changed.clear();
        for (const status of await (await this.#connected()).statuses(names)) this.#publish(status);
      }
    } catch (error) {
      this.#log.debug("failed to read unit statuses, retrying", { error });
      for (const name of names) this.#changed.add(name);
      const retry = delay(RETRY_MS_MAX, undefined, { signal: this.#closed.signal, ref: false });
      void retry.then(
        () => this.#refresh(),
        () => {}, // closed
      );
    } finally {
      this.#refreshing = false;
    }
  }

  #publish(status: UnitStatus): void {
    if (!this.#files.has(status.name)) return;
    const text = JSON.stringify(status);
    if (this.#published.get(status.name) === text) return;
    this.#published.set(status.name, text);
    for (const subscriber of this.#subscribers) subscriber(status);
  }

  #checkLoaded(name: string): void {
    if (!this.#files.has(name)) throw new UnitNotLoadedError(name);
  }
}

/** Checks name and text of a unit, and reports whether it has an [Install] section. @throws UnitNameError, UnitSyntaxError */
function hasInstall(name: string, content: string): boolean {
  const info = parseUnitName(name);
  const document = parseUnit(content);
  return !isTemplate(info) && document.nodes.some((node) => node.type === "option" && node.section === "Install");
}
