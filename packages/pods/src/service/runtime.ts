import { randomUUID } from "node:crypto";
import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";
import { isMissing, pathExists } from "@keelson/host/optional";
import { readBootId } from "@keelson/host/proc";
import { readUserFiles } from "@keelson/images";
import { type ResolvedUser, resolveUser } from "@keelson/oci";
import { type Logger, silentLogger } from "@keelson/types";
import { type ExecRequest, execFile } from "../core/container-config.ts";
import type { GcAction } from "../core/gc.ts";
import type { PodPlan } from "../core/plan.ts";
import { podContainer } from "../core/pod-container.ts";
import type { PodRequest } from "../core/request.ts";
import { SCRIPTS } from "../core/start-files.ts";
import type { RunRecord } from "../core/state.ts";
import { containerId, serviceName } from "../core/unit-names.ts";
import { PodError } from "../errors.ts";
import type { ImageSource } from "./images.ts";
import { addTerm, type LiveContainer, readLiveContainer } from "./live-container.ts";
import { type GcSettings, isGarbage, PodCollector, runCrun } from "./pod-collector.ts";
import { PodReader, type PodStatus } from "./pod-reader.ts";
import { type PodPlace, PodStore } from "./pod-store.ts";
import { claimPorts, type PortContext } from "./ports.ts";
import { type PrepareOptions, preparePod } from "./prepare.ts";
import { hasEnded, isAlive, ownProcess, ownService } from "./process.ts";
import { podUnits, STOP_MS_MAX, startPod } from "./start-pod.ts";
import type { ServiceManager } from "./systemd.ts";
import { GENERATED_NETWORKS } from "./unit-inputs.ts";

/** Options of {@link PodRuntime.open}. */
export interface PodRuntimeOptions {
  readonly images: ImageSource;
  readonly services: ServiceManager;
  /** Default `/var/lib/rkt`. The scripts in /usr/lib/rkt support only this path. */
  readonly directory?: string;
  /** Directory of files that end with the boot. Default `/run/rkt`. */
  readonly runDirectory?: string;
  /** Default `/usr/lib/rkt/net.d`, `/run/rkt/net.d` and `/etc/rkt/net.d`. */
  readonly networkDirectories?: readonly string[];
  /** Default `/usr/lib/rkt`. */
  readonly scripts?: string;
  /** Variables for `--inherit-env`. */
  readonly environment?: Readonly<Record<string, string | undefined>>;
  readonly nowMs?: () => number;
  readonly logger?: Logger;
}

/** Manages the pods of this machine. There is no daemon: all processes use the same directories and the same systemd. */
export class PodRuntime {
  readonly pods: PodStore;
  readonly #options: PodRuntimeOptions;
  readonly #services: ServiceManager;
  readonly #log: Logger;
  readonly #runDirectory: string;
  readonly #scripts: string;
  readonly #reader: PodReader;
  readonly #collector: PodCollector;

  private constructor(options: PodRuntimeOptions) {
    this.#options = options;
    this.pods = new PodStore(options.directory ?? "/var/lib/rkt");
    this.#services = options.services;
    this.#log = options.logger ?? silentLogger;
    this.#runDirectory = options.runDirectory ?? "/run/rkt";
    this.#scripts = options.scripts ?? SCRIPTS;
    this.#reader = new PodReader(this.pods, options.services, this.#runDirectory);
    this.#collector = new PodCollector({
      pods: this.pods,
      reader: this.#reader,
      services: options.services,
      runDirectory: this.#runDirectory,
      scripts: this.#scripts,
      logger: this.#log,
    });
  }

  static async open(options: PodRuntimeOptions): Promise<PodRuntime> {
    const runtime = new PodRuntime(options);
    await runtime.pods.open();
    await mkdir(join(runtime.#runDirectory, "mnt"), { recursive: true, mode: 0o711 });
    return runtime;
  }

  /** Prepares a pod; see {@link preparePod}. */
  async prepare(request: PodRequest, options: PrepareOptions = {}): Promise<PodPlan> {
    await this.#checkMachine();
    if (options.unit !== undefined) await this.#freeName(options.unit.name);
    const context = {
      pods: this.pods,
      runDirectory: this.#runDirectory,
      images: this.#options.images,
      networkDirectories: this.#options.networkDirectories ?? [
        "/usr/lib/rkt/net.d",
        GENERATED_NETWORKS,
        "/etc/rkt/net.d",
      ],
      scripts: this.#scripts,
      environment: this.#options.environment ?? {},
      claimPorts: async (plan: PodPlan, unit: string, start: () => Promise<void>) =>
        await claimPorts(this.#ports(), plan, unit, start),
      logger: this.#log,
    };
    return await preparePod(context, request, options);
  }

  /** Takes the name of a unit's pod from one of `rkt run` that has exited, such as a trial before the unit was written. */
  async #freeName(name: string): Promise<void> {
    const uuid = await this.pods.named(name);
    const place = uuid === undefined ? undefined : await this.pods.find(uuid);
    if (place === undefined || (await this.pods.runRecord(place))?.mode === "unit") return;
    const { state } = await this.status(place.uuid);
    if (state === "exited") await this.pods.releaseName(name, place.uuid);
  }

  /** Checks once a boot that the machine has what pods need. */
  async #checkMachine(): Promise<void> {
    const mark = join(this.#runDirectory, "checked");
    if (await pathExists(mark)) return;
    await this.#services.check?.();
    await writeFile(mark, "");
  }

  /**
   * Moves a prepared pod to `run` and records how it is run. The caller then runs it.
   *
   * @throws PodError when it is not in `prepared`, since a pod runs only once, or when another pod publishes one of its ports
   */
  async claim(uuid: string, record: RunRecord): Promise<{ plan: PodPlan; directory: string }> {
    const place = await this.pods.find(uuid);
    if (place?.phase !== "prepared")
      throw new PodError(
        `pod ${uuid} is not prepared: ${place === undefined ? "it does not exist" : await this.#stateWord(place)}; a pod runs once`,
      );
    const plan = await this.pods.plan(place);
    const isStarted = await claimPorts(this.#ports(), plan, undefined, async () => await this.#start(place, record));
    if (!isStarted) throw new PodError(`pod ${uuid} was started by another process`);
    return { plan, directory: this.pods.path("run", uuid) };
  }

  #ports(): PortContext {
    return {
      pods: this.pods,
      lock: join(this.#runDirectory, "ports.lock"),
      holdsPorts: async (place) => await this.#reader.holdsPorts(place),
    };
  }

  /** Moves a prepared pod to `run` with this record. Returns false when another process was faster. */
  async #start(place: PodPlace, record: RunRecord): Promise<boolean> {
    try {
      await this.pods.writeRunRecord(place.directory, record);
    } catch (error) {
      if (isMissing(error)) return false;
      throw error;
    }
    if (!(await this.pods.move(place.uuid, "prepared", "run"))) return false;
    // The slower process may have replaced the record before the move. Without this one, the pod would look as if it had exited.
    const now = { ...place, directory: this.pods.path("run", place.uuid) };
    if (!isDeepStrictEqual(await this.pods.runRecord(now), record))
      await this.pods.writeRunRecord(now.directory, record);
    return true;
  }

  /** Runs a prepared pod as transient services; see {@link startPod}. When `signal` ends the start, the pod is stopped. */
  async runPrepared(uuid: string, signal?: AbortSignal): Promise<PodPlan> {
    const place = await this.pods.find(uuid);
    const apps = place === undefined ? [] : (await this.pods.plan(place)).apps;
    const services = Object.fromEntries(apps.map(({ name }) => [name, serviceName(uuid, name)]));
    const caller = ownService(this.#options.environment ?? {});
    const record: RunRecord = {
      mode: "units",
      services,
      bootId: readBootId(),
      startedAtMs: this.#nowMs(),
      ...(caller === undefined ? {} : { startedBy: caller.name }),
    };
    const { plan, directory } = await this.claim(uuid, { ...record, process: ownProcess() });
    let state: "running" | "ended" = "ended";
    try {
      state = await startPod(this.#services, plan, directory, signal);
    } finally {
      // Without the process, apps that never started do not count as starting.
      if (state === "ended") await this.pods.writeRunRecord(directory, record);
    }
    return plan;
  }

  /** Returns all pods, including damaged ones. */
  async list(): Promise<PodStatus[]> {
    return await this.#reader.list();
  }

  /** Returns a pod. @throws PodError when it does not exist */
  async status(text: string): Promise<PodStatus> {
    return await this.#reader.status(text);
  }

  /** Returns a pod's plan. */
  async plan(text: string): Promise<PodPlan> {
    return await this.pods.plan(await this.pods.resolve(text));
  }

  /** Returns the images and layers of all pods, which garbage collection of images must keep. */
  async imagesInUse(): Promise<{ readonly id: string; readonly diffIds: readonly string[] }[]> {
    return await this.pods.imagesInUse();
  }

  /** Returns the directory of a pod. */
  async place(text: string): Promise<PodPlace> {
    return await this.pods.resolve(text);
  }

  /** Returns the cgroup of a running app below /sys/fs/cgroup, and crun's name for it. @throws PodError when it is not running */
  async runningApp(
    text: string,
    appName?: string,
  ): Promise<{ uuid: string; app: string; containerId: string; cgroup: string; directory: string }> {
    const pod = await this.status(text);
    const names = pod.apps.map(({ name }) => name);
    const app =
      appName === undefined && names.length === 1 ? pod.apps[0] : pod.apps.find(({ name }) => name === appName);
    if (app === undefined)
      throw new PodError(`pod ${pod.uuid} has the apps ${names.join(", ")}: choose one with --app=NAME`);
    if (!app.isRunning) throw new PodError(`app ${app.name} of pod ${pod.uuid} does not run: the pod is ${pod.state}`);
    const id = containerId(pod.uuid, app.name);
    // A service is active a moment before crun has created its container.
    if (app.pid !== undefined && !(await pathExists(join(this.#runDirectory, "crun", id, "status")))) {
      await sleep(50);
      return await this.runningApp(pod.uuid, app.name);
    }
    const service = pod.run?.services[app.name];
    const facts = service === undefined ? undefined : (await this.#services.show([service])).get(service);
    return {
      uuid: pod.uuid,
      app: app.name,
      containerId: id,
      cgroup: facts?.controlGroup ?? "",
      directory: join(this.pods.path("run", pod.uuid), "apps", app.name),
    };
  }

  /** Returns the IDs of a user of an app's image. @throws UserLookupError when the image does not have it */
  async findUser(text: string, appName: string, user: string): Promise<ResolvedUser> {
    const { apps } = await this.plan(text);
    const layers = apps.find(({ name }) => name === appName)?.layers ?? [];
    return resolveUser(user, readUserFiles(layers.map(({ path }) => path)));
  }

  /** Returns the first process of a pod's only app, and the user as which it was started. @throws PodError when it is not running */
  async findProcess(text: string): Promise<Pick<LiveContainer, "pid" | "user">> {
    return await readLiveContainer(this.#runDirectory, (await this.runningApp(text)).containerId);
  }

  /** Writes the file for `crun exec --process` of a command in an app, and returns its path. `rt-enter` removes it. */
  async writeExecFile(uuid: string, appName: string, given: ExecRequest): Promise<string> {
    const env = given.isTerminal ? await addTerm(this.#runDirectory, containerId(uuid, appName), given.env) : given.env;
    const request = { ...given, env };
    const plan = await this.plan(uuid);
    const app = plan.apps.find(({ name }) => name === appName);
    if (app === undefined) throw new PodError(`pod ${uuid} has no app ${appName}`);
    const path = join(this.#runDirectory, `exec.${randomUUID()}.json`);
    await writeFile(path, execFile(podContainer(plan, app, this.pods.path("run", uuid)), request), { mode: 0o600 });
    return path;
  }

  /** Stops a pod, if it is running. */
  async stop(text: string, options: { readonly isForced?: boolean } = {}): Promise<"stopped" | "was not running"> {
    const place = await this.pods.resolve(text);
    const pod = await this.status(place.uuid);
    if (pod.state === "preparing") throw new PodError(`pod ${pod.uuid} is being prepared`);
    if (pod.state !== "running") return "was not running";
    const plan = await this.pods.plan(place);
    const patienceMs = Math.max(0, ...plan.apps.map(({ stop }) => stop.timeoutMs)) + STOP_MS_MAX;
    const names = pod.run?.mode === "units" ? podUnits(plan) : Object.values(pod.run?.services ?? {});
    if (pod.run?.mode === "foreground") await this.#stopForeground(plan, pod.run, options.isForced === true);
    else await this.#services.stop(names, options.isForced === true, patienceMs);
    return "stopped";
  }

  async #stopForeground(plan: PodPlan, record: RunRecord, isForced: boolean): Promise<void> {
    const [service] = Object.values(record.services);
    if (service !== undefined) {
      const state = (await this.#services.show([service])).get(service)?.activeState;
      // In ExecStop= of this service, systemd waits for this command, and another job for the service would cancel its restart.
      if (state !== "deactivating") return await this.#services.stop([service], isForced, STOP_MS_MAX);
    }
    const { process: key } = record;
    const [app] = plan.apps;
    if (key === undefined || app === undefined) return;
    // The process can be a shell above crun, which records the end of the app and frees the network. If it were killed, the container would run on.
    const container = containerId(plan.uuid, app.name);
    const kill = (signal: NodeJS.Signals) => {
      if (isAlive(key)) process.kill(key.pid, signal);
    };
    if (!isForced) {
      const isSent = await runCrun(this.#runDirectory, "kill", container, String(app.stop.signal));
      // The container does not exist yet.
      if (!isSent) kill("SIGTERM");
      if (await hasEnded(key, app.stop.timeoutMs)) return;
    }
    const deadline = performance.now() + STOP_MS_MAX;
    do await runCrun(this.#runDirectory, "kill", container, "KILL");
    while (!(await hasEnded(key, 1000)) && performance.now() < deadline);
    kill("SIGKILL");
  }

  /** Removes a pod immediately. @throws PodError when it is running or being prepared */
  async remove(text: string): Promise<string> {
    const place = await this.pods.resolve(text);
    const { state } = await this.status(place.uuid);
    if (state === "running" || state === "preparing")
      throw new PodError(`pod ${place.uuid} is ${state}: stop it first (rkt stop ${place.uuid.slice(0, 8)})`);
    if (!isGarbage(place)) {
      const to = place.phase === "run" ? "exited-garbage" : "garbage";
      const isMoved = await this.pods.move(place.uuid, place.phase, to);
      // Another process was faster, and may have started the pod.
      if (!isMoved && (await this.pods.find(place.uuid)) !== undefined) return await this.remove(place.uuid);
    }
    await this.#collector.delete(place.uuid);
    return place.uuid;
  }

  /**
   * Removes the pods of earlier runs of a service whose command is `rkt run`, so that a service that restarts often keeps only one pod.
   */
  async forgetEarlierRuns(service: string, except?: string): Promise<void> {
    for (const pod of await this.list()) {
      const { run: record, uuid, state } = pod;
      const isOfService = record?.mode === "foreground" && Object.values(record.services).includes(service);
      if ((!isOfService && record?.startedBy !== service) || uuid === except || state !== "exited") continue;
      // `rkt gc` may remove it at the same time, and the next run tries again.
      await this.remove(pod.uuid).catch((error: unknown) => {
        this.#log.warn("failed to remove the pod of an earlier run", { uuid: pod.uuid, error });
      });
    }
  }

  /** Marks exited pods as garbage and deletes those marked before the grace period. Returns the actions taken. */
  async collect(settings: GcSettings): Promise<GcAction[]> {
    return await this.#collector.collect(settings, this.#nowMs());
  }

  async #stateWord(place: PodPlace): Promise<string> {
    return `it is ${(await this.status(place.uuid)).state}`;
  }

  #nowMs(): number {
    return (this.#options.nowMs ?? Date.now)();
  }
}
