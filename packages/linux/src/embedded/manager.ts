import { existsSync } from "node:fs";
import { hostname as osHostname } from "node:os";
import { join, resolve } from "node:path";
import { abortable } from "@keelson/host/abortable";
import { SystemClock } from "@keelson/log/system";
import { type Clock, formatErrorChain, type Logger, silentLogger } from "@keelson/types";
import {
  isTemplate,
  type JobOptions,
  type JobResult,
  type JournalEntry,
  type JournalOptions,
  type JournalQuery,
  parseUnit,
  parseUnitName,
  type SpecifierHost,
  type UnitFile,
  type UnitManager,
  UnitManagerError,
  UnitManagerUnavailableError,
  UnitNotLoadedError,
  type UnitStatus,
  unitTakenError,
} from "@keelson/unit";
import { BadSettingError, parseService, type ServiceConfig } from "../core/service-config.ts";
import { unsupportedSettings } from "../core/supported.ts";
import { fileStem } from "./file-stem.ts";
import { dropInvalid } from "./invalid-settings.ts";
import { formatJournalLine, JournalFile, type JournalLine, pruneJournals, searchJournals } from "./journal-file.ts";
import { killLeftovers, makeDirectories } from "./leftovers.ts";
import { lockDirectory } from "./lock.ts";
import { installNotifyShim } from "./notify.ts";
import { hostSpecifiers } from "./specifiers.ts";
import { Stops } from "./stops.ts";
import { type RuntimeEnvironment, UnitRuntime } from "./unit-runtime.ts";
import { UnitStore } from "./unit-store.ts";

/** Options of {@link EmbeddedUnitManager.open}. */
export interface EmbeddedUnitManagerOptions {
  /** Directory for unit files, journals and run-time state, created if missing. Only one manager can use it at a time. */
  readonly directory: string;
  readonly clock?: Clock;
  readonly logger?: Logger;
  /** %H and the journal's host name. Default: the host's. */
  readonly hostname?: string;
  /** %m. Default: the host's, from /etc/machine-id. */
  readonly machineId?: string;
  /** Source of PATH, LANG and the variables of PassEnvironment=. Default: this process's environment. */
  readonly environment?: Readonly<Record<string, string | undefined>>;
}

/** Number of lines that are buffered for a slow reader of a journal. Further ones are dropped. */
const JOURNAL_BACKLOG_MAX = 10_000;

interface LoadedUnit {
  readonly content: string;
  /** Undefined for a template, which cannot run, and for bad settings. */
  readonly config?: ServiceConfig;
  readonly problem?: BadSettingError;
  /** Warnings of a unit with a problem. A misspelled setting is often its cause. */
  readonly warnings?: readonly string[];
}

interface WaitingStart {
  readonly name: string;
  readonly canceled: PromiseWithResolvers<JobResult>;
}

/** Units that a machine without systemd has as well: the kernel, an init system or the cluster's own programs provide them. */
const PROVIDED = /\.(?:target|slice|mount|device)$|^(?:systemd-.+|dbus\.(?:service|socket)|(?:etcd|fleetd)\.service)$/;
/** Why a name in {@link PROVIDED} is refused, as systemd's manager refuses it on a machine that has the unit. */
const PROVIDER = "a program of the cluster or of the host";

/**
 * Runs units as child processes, on machines without systemd. It supports only services; the README lists the settings. Disposing it stops all units,
 * like the shutdown of a machine.
 */
export class EmbeddedUnitManager implements UnitManager {
  readonly #directory: string;
  readonly #hostname: string;
  readonly #log: Logger;
  readonly #clock: Clock;
  readonly #specifiers: SpecifierHost;
  readonly #store: UnitStore;
  readonly #lock: Disposable;
  readonly #environment: RuntimeEnvironment;
  readonly #units = new Map<string, LoadedUnit>();
  /** Includes units that were unloaded while running. */
  readonly #runtimes = new Map<string, UnitRuntime>();
  readonly #journals = new Map<string, JournalFile>();
  readonly #subscribers = new Set<(status: UnitStatus) => void>();
  readonly #published = new Map<string, string>();
  /** Starts that first wait for other units. */
  readonly #waiting = new Set<WaitingStart>();
  readonly #stops = new Stops({
    running: () =>
      [...this.#runtimes].flatMap(([name, runtime]) => {
        const config = this.#units.get(name)?.config;
        return config === undefined || runtime.isIdle ? [] : [[name, config] as const];
      }),
    stop: async (name) => {
      this.#cancelStarts(name);
      return (await this.#runtimes.get(name)?.job("stop")) ?? "done";
    },
  });
  /** Aborted when all units have stopped. */
  readonly #ended = new AbortController();
  #closing = false;

  private constructor(options: EmbeddedUnitManagerOptions, lock: Disposable) {
    this.#directory = resolve(options.directory);
    this.#hostname = options.hostname ?? osHostname();
    this.#log = options.logger ?? silentLogger;
    this.#clock = options.clock ?? new SystemClock();
    this.#lock = lock;
    this.#specifiers = {
      ...hostSpecifiers(),
      hostname: this.#hostname,
      ...(options.machineId === undefined ? {} : { machineId: options.machineId }),
      runtimeDirectory: join(this.#directory, "run"),
      stateDirectory: join(this.#directory, "state"),
    };
    this.#store = new UnitStore(join(this.#directory, "units"));
    this.#environment = {
      directory: this.#directory,
      clock: this.#clock,
      hostEnvironment: options.environment ?? process.env,
      onChange: (name) => {
        this.#onChange(name);
        this.#stops.onChange(name, this.#runtimes.get(name)?.isUp === true);
      },
    };
  }

  /**
   * Opens a directory: locks it, kills processes that a killed manager has left, and loads its unit files.
   *
   * @throws DirectoryLockedError when another manager uses it
   */
  static async open(options: EmbeddedUnitManagerOptions): Promise<EmbeddedUnitManager> {
    const directory = resolve(options.directory);
    makeDirectories(directory);
    const lock = lockDirectory(directory);
    try {
      const killed = await killLeftovers(directory);
      installNotifyShim(join(directory, "bin"));
      const manager = new EmbeddedUnitManager(options, lock);
      if (killed > 0) manager.#log.debug("ended processes of a killed unit manager", { killed });
      for (const unit of manager.#store.readAll()) manager.#adopt(unit);
      return manager;
    } catch (error) {
      lock[Symbol.dispose]();
      throw error;
    }
  }

  async load(units: readonly UnitFile[]): Promise<void> {
    this.#checkOpen();
    // A unit that an earlier version has loaded keeps its name.
    const taken = units.find(({ name }) => name.endsWith(".service") && PROVIDED.test(name) && !this.#units.has(name));
    if (taken !== undefined) throw unitTakenError(taken.name, taken.name, PROVIDER);
    const parsed = units.map((unit) => [unit, this.#parse(unit)] as const);
    for (const [unit, loaded] of parsed) {
      this.#store.write(unit);
      this.#install(unit.name, loaded);
      this.#onChange(unit.name);
    }
  }

  async unload(names: readonly string[]): Promise<void> {
    this.#checkOpen();
    for (const name of names) {
      if (!this.#units.delete(name)) continue;
      this.#store.remove(name);
      this.#published.delete(name);
      this.#cancelStarts(name);
      this.#onChange(name);
    }
  }

  async start(name: string, options: JobOptions = {}): Promise<JobResult> {
    this.#checkOpen();
    return await abortable(() => this.#start(name, new Set()), options.signal);
  }

  async stop(name: string, options: JobOptions = {}): Promise<JobResult> {
    this.#checkOpen();
    this.#loaded(name);
    return await abortable(() => this.#stop(name), options.signal);
  }

  async list(): Promise<UnitStatus[]> {
    const names = [...this.#units.keys()].filter((name) => !isTemplate(parseUnitName(name)));
    return names.toSorted().map((name) => this.#status(name));
  }

  async content(name: string): Promise<string | undefined> {
    return this.#units.get(name)?.content;
  }

  async status(name: string): Promise<UnitStatus> {
    return this.#status(name);
  }

  subscribe(fn: (status: UnitStatus) => void): Disposable {
    this.#subscribers.add(fn);
    return { [Symbol.dispose]: () => void this.#subscribers.delete(fn) };
  }

  async search(query: JournalQuery): Promise<JournalEntry[]> {
    return searchJournals(join(this.#directory, "journal"), this.#hostname, query);
  }

  async *journal(name: string, options: JournalOptions): AsyncIterable<string> {
    this.#loaded(name);
    const file = this.#journal(name);
    const waiting: JournalLine[] = [];
    let wake = Promise.withResolvers<void>();
    using _journal = { [Symbol.dispose]: () => this.#releaseJournal(name) };
    // Listens before it reads, without an await between them, so that no line is missed.
    using _listening = file.listen((line) => {
      if (waiting.length < JOURNAL_BACKLOG_MAX) waiting.push(line);
      wake.resolve();
    });
    const kept = options.lines > 0 ? file.read(Math.min(options.lines, 10_000)) : [];
    for (const line of kept) yield formatJournalLine(line, this.#hostname);
    if (options.follow !== true) return;
    const end = AbortSignal.any([this.#ended.signal, ...(options.signal === undefined ? [] : [options.signal])]);
    const stop = () => wake.resolve();
    end.addEventListener("abort", stop, { once: true });
    try {
      while (options.signal?.aborted !== true) {
        for (let line = waiting.shift(); line !== undefined; line = waiting.shift())
          yield formatJournalLine(line, this.#hostname);
        if (end.aborted) return;
        await wake.promise;
        wake = Promise.withResolvers<void>();
      }
    } finally {
      end.removeEventListener("abort", stop);
    }
  }

  /** Stops all units and releases the directory. */
  async [Symbol.asyncDispose](): Promise<void> {
    if (this.#closing) return;
    this.#closing = true;
    for (const { name } of this.#waiting) this.#cancelStarts(name);
    await this.#stops.stop(...this.#runtimes.keys());
    for (const [name, runtime] of this.#runtimes) this.#forget(name, runtime);
    for (const journal of this.#journals.values()) journal.close();
    this.#ended.abort();
    this.#subscribers.clear();
    this.#lock[Symbol.dispose]();
  }

  async #start(name: string, chain: ReadonlySet<string>): Promise<JobResult> {
    const { config, problem } = this.#loaded(name);
    if (config === undefined) {
      if (problem !== undefined)
        throw new UnitManagerError(`unit ${name} cannot be started`, { name }, { cause: problem });
      throw new UnitManagerError(`unit ${name} is a template; start an instance of it`, { name });
    }
    const isNew = (other: string) =>
      this.#units.get(other)?.config !== undefined && !chain.has(other) && other !== name;
    this.#checkRequirements(name, config);
    const pulled = [...config.requires, ...config.wants].filter(isNew);
    if (config.conflicts.length > 0 || pulled.length > 0) {
      const start: WaitingStart = { name, canceled: Promise.withResolvers() };
      this.#waiting.add(start);
      try {
        const others = this.#prepare(start, config, pulled, new Set([...chain, name]));
        const result = await Promise.race([others, start.canceled.promise]);
        if (result !== "done") return result;
        if (!this.#waiting.has(start)) return "canceled";
      } finally {
        this.#waiting.delete(start);
      }
    }
    this.#stops.cancel(name);
    // The unit may have been loaded again while it waited.
    return await this.#runtime(name, this.#units.get(name)?.config ?? config).job("start");
  }

  /** Stops the units that conflict with a unit, and starts those that it needs. Waits for the ones that are ordered before it. */
  async #prepare(
    start: WaitingStart,
    config: ServiceConfig,
    pulled: readonly string[],
    chain: ReadonlySet<string>,
  ): Promise<JobResult> {
    for (const other of config.conflicts) await this.#stop(other);
    if (!this.#waiting.has(start)) return "canceled";
    // Units without an ordering start concurrently. Wanted units may fail.
    const jobs = new Map(pulled.map((other) => [other, this.#start(other, chain)] as const));
    for (const [other, job] of jobs) {
      job.catch((error: unknown) => this.#log.debug("failed to start wanted unit", { unit: other, error }));
    }
    for (const [other, job] of jobs) {
      const ordered =
        config.after.includes(other) || this.#units.get(other)?.config?.before.includes(start.name) === true;
      if (!ordered) continue;
      const isRequired = config.requires.includes(other);
      const result = await job.catch((error: unknown) => {
        if (isRequired) throw error;
        return "failed" as const;
      });
      if (result !== "done" && result !== "skipped" && isRequired) return "dependency";
    }
    return "done";
  }

  async #stop(name: string): Promise<JobResult> {
    this.#cancelStarts(name);
    return await this.#stops.stop(name);
  }

  /** Cancels the starts of a unit that still wait for other units. */
  #cancelStarts(name: string): void {
    for (const start of this.#waiting) {
      if (start.name !== name) continue;
      this.#waiting.delete(start);
      start.canceled.resolve("canceled");
    }
  }

  /** Refuses a start whose required units cannot be started, with systemd's text for a missing one. @throws UnitManagerError */
  #checkRequirements(name: string, config: ServiceConfig): void {
    const [missing] = this.#missing(config);
    if (missing !== undefined) throw new UnitManagerError(`Unit ${missing} not found.`, { name, missing });
    for (const other of config.requires) {
      const cause = this.#units.get(other)?.problem;
      if (cause !== undefined)
        throw new UnitManagerError(`the required unit ${other} cannot be started`, { name }, { cause });
    }
  }

  #adopt(unit: UnitFile): void {
    try {
      this.#install(unit.name, this.#parse(unit));
    } catch (error) {
      this.#log.debug("ignored invalid unit file", { unit: unit.name, error: formatErrorChain(error) });
    }
  }

  /** @throws UnitNameError, UnitSyntaxError, UnitManagerError */
  #parse(unit: UnitFile): LoadedUnit {
    const info = parseUnitName(unit.name);
    const document = parseUnit(unit.content);
    if (info.type !== "service") {
      throw new UnitManagerError(
        `unit ${unit.name} cannot be loaded: the embedded unit manager runs services only, not .${info.type} units`,
        { name: unit.name },
      );
    }
    if (isTemplate(info)) return { content: unit.content };
    const valid = dropInvalid(document);
    try {
      const config = parseService(unit.name, valid.document, this.#specifiers);
      return { content: unit.content, config: { ...config, warnings: [...valid.warnings, ...config.warnings] } };
    } catch (problem) {
      if (!(problem instanceof BadSettingError)) throw problem;
      return { content: unit.content, problem, warnings: [...valid.warnings, ...unsupportedSettings(document)] };
    }
  }

  #install(name: string, unit: LoadedUnit): void {
    this.#units.set(name, unit);
    const runtime = this.#runtimes.get(name);
    if (unit.config !== undefined) runtime?.configure(unit.config);
    for (const warning of unit.config?.warnings ?? [])
      this.#log.debug("unit setting without effect", { unit: name, warning });
  }

  #runtime(name: string, config: ServiceConfig): UnitRuntime {
    const known = this.#runtimes.get(name);
    if (known !== undefined) return known;
    const runtime = new UnitRuntime(config, this.#journal(name), this.#environment);
    this.#runtimes.set(name, runtime);
    for (const warning of config.warnings) this.#journal(name).note(`${name}: ${warning}`);
    return runtime;
  }

  #journal(name: string): JournalFile {
    return this.#journals.getOrInsertComputed(name, () => {
      const directory = join(this.#directory, "journal");
      const path = join(directory, `${fileStem(name)}.log`);
      if (!existsSync(path)) pruneJournals(directory, [...this.#units.keys(), ...this.#journals.keys()]);
      return new JournalFile(path, () => this.#clock.wallMs());
    });
  }

  #loaded(name: string): LoadedUnit {
    const unit = this.#units.get(name);
    if (unit === undefined) throw new UnitNotLoadedError(name);
    return unit;
  }

  #status(name: string): UnitStatus {
    const unit = this.#units.get(name);
    const running = this.#runtimes.get(name)?.status ?? {
      activeState: "inactive",
      subState: "dead",
      result: "success",
    };
    const warnings =
      unit?.problem === undefined
        ? this.#warnings(unit?.config)
        : [formatErrorChain(unit.problem), ...(unit.warnings ?? [])];
    return {
      name,
      loadState: unit === undefined ? "not-found" : unit.problem === undefined ? "loaded" : "bad-setting",
      ...running,
      ...(warnings.length > 0 ? { warnings } : {}),
    };
  }

  #warnings(config: ServiceConfig | undefined): readonly string[] {
    if (config === undefined) return [];
    return [
      ...config.warnings,
      ...this.#missing(config).map((other) => `the required unit ${other} is not loaded here`),
    ];
  }

  /** Returns the required units that neither this manager nor the machine has. */
  #missing({ requires }: ServiceConfig): string[] {
    return requires.filter((other) => !this.#units.has(other) && !PROVIDED.test(other));
  }

  #onChange(name: string): void {
    const runtime = this.#runtimes.get(name);
    runtime?.forgetIfIdle();
    if (!this.#units.has(name)) {
      if (runtime === undefined) this.#releaseJournal(name);
      else if (runtime.isIdle) this.#forget(name, runtime);
      // As under systemd, a unit without a file is not restarted.
      else if (runtime.status.subState === "auto-restart") void runtime.job("stop");
      return;
    }
    const status = this.#status(name);
    const text = JSON.stringify(status);
    if (this.#published.get(name) === text) return;
    this.#published.set(name, text);
    for (const subscriber of this.#subscribers) subscriber(status);
  }

  #forget(name: string, runtime: UnitRuntime): void {
    runtime.forgetIfIdle();
    runtime.close();
    this.#runtimes.delete(name);
    this.#releaseJournal(name);
  }

  /** Closes the journal of an unloaded unit, unless a reader follows it: the unit may be loaded again. */
  #releaseJournal(name: string): void {
    const journal = this.#journals.get(name);
    if (journal === undefined || journal.isFollowed || this.#units.has(name) || this.#runtimes.has(name)) return;
    journal.close();
    this.#journals.delete(name);
  }

  #checkOpen(): void {
    if (this.#closing) throw new UnitManagerUnavailableError("the unit manager is shutting down");
  }
}
