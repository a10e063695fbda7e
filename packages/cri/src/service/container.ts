import { mkdir, rm } from "node:fs/promises";
import { join } from "node:path";
import { toBinary } from "@bufbuild/protobuf";
import { replaceFile } from "@keelson/host/files";
import { pathExists } from "@keelson/host/optional";
import { ConsoleSocket } from "@keelson/linux/terminal";
import * as cri from "@keelson/proto/cri";
import { formatErrorChain, TIMER_MS_MAX } from "@keelson/types";
import { crunId, runDirectory, unitName } from "../core/layout.ts";
import { type ContainerEnd, type ContainerRecord, formatContainer, RECORD_FILE } from "../core/records.ts";
import { mergeResources, resourceSettings } from "../core/resources.ts";
import { containerStatus, listedContainer } from "../core/status.ts";
import { StateError } from "../errors.ts";
import { ContainerRun } from "./container-run.ts";
import { handOverTerminal } from "./container-terminal.ts";
import { type Context, STOP_MS_MAX, sendSignal } from "./context.ts";
import { killLeftovers } from "./leftovers.ts";
import type { Sandbox } from "./sandbox.ts";

/** Below kubelet's 120 s for a call. */
const START_MS_MAX = 110_000;
const { CONTAINER_CREATED, CONTAINER_RUNNING, CONTAINER_EXITED } = cri.ContainerState;

/** A container of a sandbox. It is started once. Changes other than {@link stop} run in the sandbox's turn. */
export class Container {
  readonly sandbox: Sandbox;
  readonly directory: string;
  readonly #context: Context;
  #record: ContainerRecord;
  #run: ContainerRun | undefined;
  #end: ContainerEnd | undefined;
  #starting: Promise<void> | undefined;
  #listed: { readonly state: number; readonly bytes: Uint8Array } | undefined;

  constructor(context: Context, sandbox: Sandbox, record: ContainerRecord) {
    this.#context = context;
    this.sandbox = sandbox;
    this.directory = join(sandbox.directory, "apps", record.id);
    this.#record = record;
    this.#end = record.end;
  }

  get id(): string {
    return this.#record.id;
  }

  get sandboxId(): string {
    return this.sandbox.id;
  }

  get config(): cri.ContainerConfig {
    return this.#record.config;
  }

  /** Directory of its control group. */
  get group(): string {
    return `${this.sandbox.slice}/${unitName(this.id)}`;
  }

  get state(): cri.ContainerState {
    if (this.#starting !== undefined) return CONTAINER_CREATED;
    if (this.#end !== undefined) return CONTAINER_EXITED;
    return this.#record.startedAtMs === undefined ? CONTAINER_CREATED : CONTAINER_RUNNING;
  }

  get status(): cri.ContainerStatus {
    const { state } = this;
    return containerStatus(this.#record, {
      state,
      end: state === CONTAINER_EXITED ? this.#end : undefined,
      logPath: this.#logPath,
    });
  }

  /** Its entry in a list, encoded once for each state. */
  get listed(): Uint8Array {
    const { state } = this;
    if (this.#listed?.state !== state)
      this.#listed = {
        state,
        bytes: toBinary(cri.ListContainersResponseSchema, listedContainer(this.status, this.sandboxId)),
      };
    return this.#listed.bytes;
  }

  /** Its first process, while it runs. */
  get pid(): number | undefined {
    return this.#run?.pid;
  }

  /** Its start, while that is under way. */
  get starting(): Promise<void> | undefined {
    return this.#starting;
  }

  get #logPath(): string {
    const [directory, path] = [this.sandbox.config.logDirectory, this.config.logPath];
    return directory === "" || path === "" ? "" : join(directory, path);
  }

  /** Where crun sends its terminal. The socket exists only during its start. */
  get #terminalSocket(): string {
    return join(runDirectory(this.id), "terminal");
  }

  /** Returns what follows the container. @throws StateError when it does not run */
  running(): ContainerRun {
    if (this.#run === undefined || this.#run.isEnding || this.state !== CONTAINER_RUNNING)
      throw new StateError(`the container ${this.id} is not running`);
    return this.#run;
  }

  /** Continues the log in a new file, also while its last lines are written. @throws StateError when it does not run */
  reopenLog(): void {
    if (this.#run === undefined || this.state !== CONTAINER_RUNNING)
      throw new StateError(`the container ${this.id} is not running`);
    this.#run.log.open();
  }

  /** Takes over from an earlier crid. */
  async load(): Promise<void> {
    if (this.state !== CONTAINER_RUNNING) return;
    // The earlier one was killed before it had passed the terminal on. The container would run without input and output.
    if (await pathExists(this.#terminalSocket))
      await this.#context.services.stop([unitName(this.id)], true, STOP_MS_MAX);
    const run = this.#follow();
    await run.check();
    if (run.isEnding) await run.ended;
  }

  /** Notices an end that no event has told. */
  async check(): Promise<void> {
    if (this.state !== CONTAINER_RUNNING) return;
    await this.#run?.check();
    await this.#sweep();
  }

  /** Kills what a container among the processes of the node has left after the end of its first one. */
  async #sweep(): Promise<void> {
    const modes = [this.config, this.sandbox.config].map(({ linux }) => linux?.securityContext?.namespaceOptions?.pid);
    if (modes.includes(cri.NamespaceMode.NODE) && this.#run?.isOrphaned === true) await killLeftovers(this.group);
  }

  /** Starts the container, and waits for its process. @throws StateError; the container has then exited, with the reason */
  async start(): Promise<void> {
    if (this.state !== CONTAINER_CREATED) throw new StateError(`the container ${this.id} has been started before`);
    this.sandbox.pid();
    this.#starting = this.#start();
    await this.#starting.finally(() => {
      this.#starting = undefined;
    });
  }

  async #start(): Promise<void> {
    await this.#save({ startedAtMs: Date.now() });
    let message: string | undefined;
    try {
      await mkdir(runDirectory(this.id), { recursive: true, mode: 0o700 });
      const run = this.#follow();
      run.log.open();
      const { unit } = this.#record;
      using socket = this.config.tty ? new ConsoleSocket(this.#terminalSocket) : undefined;
      await this.#context.services.start({
        ...unit,
        settings: [...unit.settings, ...resourceSettings(this.config.linux?.resources)],
      });
      const created = run.created(START_MS_MAX);
      const pty = await socket?.receive(created);
      if (pty !== undefined) await handOverTerminal(this.directory, pty);
      message = await created;
    } catch (error) {
      message = formatErrorChain(error);
    }
    if (message === undefined) return;
    const end = { exitCode: 128, atMs: Date.now(), reason: "StartError", message };
    this.#end = end;
    await this.#context.services.stop([unitName(this.id)], true, STOP_MS_MAX).finally(() => this.#run?.finish(end));
    await this.#save({ end });
    throw new StateError(`the container ${this.id} did not start: ${message}`);
  }

  /** Sends the container its stop signal, and SIGKILL after `graceMs`. Resolves when it has ended. */
  async stop(graceMs: number): Promise<void> {
    await this.#starting?.catch(() => {});
    const run = this.#run;
    if (run === undefined) return;
    const signal = (number: number | "SIGKILL") => {
      const { pid } = run;
      return pid !== undefined && sendSignal(pid, number);
    };
    const isGraceful = graceMs > 0 && signal(this.#record.stopSignal);
    const timer = setTimeout(() => signal("SIGKILL"), isGraceful ? Math.min(graceMs, TIMER_MS_MAX) : 0);
    const sweeper = setInterval(() => void this.#sweep(), 100);
    await run.ended;
    clearTimeout(timer);
    clearInterval(sweeper);
  }

  /** Changes the limits, at once if the container runs. */
  async resize(update: cri.LinuxContainerResources): Promise<void> {
    const { config } = this;
    const resources = mergeResources(config.linux?.resources, update);
    const settings = resourceSettings(resources);
    if (this.state === CONTAINER_RUNNING) await this.#context.services.setProperties(unitName(this.id), settings);
    const linux = { $typeName: "runtime.v1.LinuxContainerConfig", ...config.linux, resources } as const;
    await this.#save({ config: { ...config, linux } });
  }

  /** Kills the container and removes its files. Its log belongs to kubelet. */
  async remove(): Promise<void> {
    await this.stop(0);
    // `rt-stop` may still be running.
    if (this.#record.startedAtMs !== undefined)
      await this.#context.services.stop([unitName(this.id)], false, STOP_MS_MAX);
    await rm(join(this.directory, RECORD_FILE), { force: true });
    for (const path of [runDirectory(this.id), `/run/rkt/rootfs/${crunId(this.id)}`, this.directory])
      await rm(path, { recursive: true, force: true });
  }

  #follow(): ContainerRun {
    const run = new ContainerRun(this.#context, this.id, this.directory, this.#logPath);
    this.#run = run;
    void run.ended.then((end) => {
      this.#end ??= end;
      this.#run = undefined;
    });
    return run;
  }

  async #save(change: Partial<ContainerRecord>): Promise<void> {
    const record = { ...this.#record, ...change };
    await replaceFile(join(this.directory, RECORD_FILE), formatContainer(record), { mode: 0o600 });
    this.#record = record;
  }
}
