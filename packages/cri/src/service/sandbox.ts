import { mkdir, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { toBinary } from "@bufbuild/protobuf";
import { run } from "@keelson/host/command";
import { listOptional, pathExists } from "@keelson/host/optional";
import { addressesOf, isAlive, POD_FILES, type ProcessKey, readText } from "@keelson/pods/sandbox";
import {
  ListPodSandboxResponseSchema,
  type PodSandboxConfig,
  PodSandboxState,
  type PodSandboxStatus,
} from "@keelson/proto/cri";
import { runDirectory, SCRIPTS, sliceDirectory, sliceOf, unitName } from "../core/layout.ts";
import { RECORD_FILE, type SandboxRecord } from "../core/records.ts";
import { sandboxUnit } from "../core/sandbox-files.ts";
import { listedSandbox, sandboxStatus } from "../core/status.ts";
import { StateError } from "../errors.ts";
import { type Context, ENVIRONMENT, processOf, STOP_MS_MAX, sendSignal } from "./context.ts";

/** Where `rt-net` keeps the results of plugins. */
const NETWORK_STATE = "/run/rkt/net";
/** Time for which a plugin may fail to free the network of a sandbox that was ready. */
const FREE_MS_MAX = 600_000;

/** The namespaces of a pod, and the service that keeps them. One that is no longer ready stays so. */
export class Sandbox {
  readonly record: SandboxRecord;
  readonly directory: string;
  /** Directory of the control group of its pod. */
  readonly slice: string;
  readonly #context: Context;
  #process: ProcessKey | undefined;
  #ips: readonly string[] = [];
  #isStopped = false;
  #giveUpAtMs: number | undefined;
  #listed: Uint8Array | undefined;
  #last: Promise<unknown> = Promise.resolve();

  constructor(context: Context, directory: string, record: SandboxRecord) {
    this.#context = context;
    this.directory = directory;
    this.record = record;
    this.slice = sliceDirectory(sliceOf(record.config.linux?.cgroupParent ?? ""));
  }

  get id(): string {
    return this.record.id;
  }

  get sandboxId(): string {
    return this.record.id;
  }

  get config(): PodSandboxConfig {
    return this.record.config;
  }

  get state(): PodSandboxState {
    return this.#process === undefined ? PodSandboxState.SANDBOX_NOTREADY : PodSandboxState.SANDBOX_READY;
  }

  get status(): PodSandboxStatus {
    return sandboxStatus(this.record, this.state, this.#ips);
  }

  /** Its entry in a list, encoded once: kubelet asks for the list more than once a second. */
  get listed(): Uint8Array {
    this.#listed ??= toBinary(ListPodSandboxResponseSchema, listedSandbox(this.status));
    return this.#listed;
  }

  /** Returns the process that has its namespaces. @throws StateError when it is not ready */
  pid(): number {
    if (this.#process !== undefined && isAlive(this.#process)) return this.#process.pid;
    this.#setProcess(undefined);
    throw new StateError(`the sandbox ${this.id} is not ready`);
  }

  /** Runs changes of the sandbox and its containers one at a time. */
  inTurn<T>(change: () => Promise<T>): Promise<T> {
    const turn = this.#last.then(change);
    this.#last = turn.catch(() => {});
    return turn;
  }

  /** Starts the service and waits for the network. @throws PodError with the end of its log */
  async start(): Promise<void> {
    const directory = runDirectory(this.id);
    // The root of a user namespace must reach these.
    for (const path of ["root/dev", "shm"]) await mkdir(join(directory, path), { recursive: true, mode: 0o755 });
    await writeFile(join(directory, "root/pause"), "");
    await this.#context.services.start(sandboxUnit(this.id, this.directory, this.config)).catch((error: unknown) => {
      this.#giveUpAtMs = 0;
      throw error;
    });
    await this.load();
    this.pid();
  }

  /** Finds out whether its service runs. */
  async load(): Promise<void> {
    const state = join(NETWORK_STATE, this.id);
    const [network] = await listOptional(state);
    this.#ips = network === undefined ? [] : addressesOf((await readText(join(state, network))) ?? "");
    const found = (await pathExists(join(runDirectory(this.id), "ready"))) ? await processOf(this.id) : undefined;
    this.#setProcess(found !== undefined && isAlive(found) ? found : undefined);
  }

  /** Notices the end of its process. */
  check(): void {
    if (this.#process !== undefined && !sendSignal(this.#process.pid, 0)) this.#setProcess(undefined);
  }

  /** Ends the service and frees the network. @throws StateError when a plugin fails; the next call tries again */
  async stop(): Promise<void> {
    if (this.#isStopped) return;
    this.#setProcess(undefined);
    await this.#context.services.stop([unitName(this.id)], false, STOP_MS_MAX);
    if ((await readText(join(this.directory, POD_FILES.freeNetworks))) === "") await this.#freeNetwork();
    this.#ips = [];
    this.#isStopped = true;
  }

  /** It gives up in the end: with a plugin that is gone or a wrong configuration, kubelet could neither replace nor delete the pod. */
  async #freeNetwork(): Promise<void> {
    const options = { env: ENVIRONMENT, check: false, timeoutMs: STOP_MS_MAX };
    const { exitCode, stderr } = await run([`${SCRIPTS}/sandbox`, "clean", this.directory], options);
    if (exitCode === 0) return;
    this.#giveUpAtMs ??= performance.now() + FREE_MS_MAX;
    if (performance.now() < this.#giveUpAtMs)
      throw new StateError(`the network of the sandbox ${this.id} cannot be freed: ${stderr.trim()}`);
    this.#context.logger.warn("gave up freeing the network of a sandbox", { id: this.id, stderr });
    await rm(join(NETWORK_STATE, this.id), { recursive: true, force: true });
  }

  /** Removes the files of a sandbox that is stopped. */
  async remove(): Promise<void> {
    await rm(runDirectory(this.id), { recursive: true, force: true });
    await rm(join(this.directory, RECORD_FILE), { force: true });
    await rm(this.directory, { recursive: true, force: true });
  }

  #setProcess(found: ProcessKey | undefined): void {
    this.#process = found;
    this.#listed = undefined;
  }
}
