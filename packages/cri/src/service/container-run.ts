import { type FSWatcher, watch } from "node:fs";
import { open } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { pathExists } from "@keelson/host/optional";
import { isAlive, type ProcessKey, parseEnd, readText } from "@keelson/pods/sandbox";
import { runDirectory, unitName } from "../core/layout.ts";
import type { ContainerEnd } from "../core/records.ts";
import { endOf } from "../core/status.ts";
import { ContainerLog } from "./container-log.ts";
import { type Context, processOf, sendSignal } from "./context.ts";

/** Time for the last output to reach the spools. It is used up only if the sandbox was killed. */
const LAST_OUTPUT_MS = 2_000;
/** Exit code of rkt's scripts. */
const SCRIPT_FAILED = 254;
const MESSAGE_BYTES_MAX = 2_000;

/** Follows a container from its start to its end: its process, its output, and the result that its service records. */
export class ContainerRun {
  readonly log: ContainerLog;
  readonly #context: Context;
  readonly #id: string;
  readonly #directory: string;
  readonly #watcher: FSWatcher;
  readonly #ended = Promise.withResolvers<ContainerEnd>();
  #process: ProcessKey | undefined;
  #wasCreated = false;
  #isEnding = false;

  constructor(context: Context, id: string, directory: string, logPath: string) {
    this.#context = context;
    this.#id = id;
    this.#directory = directory;
    this.log = new ContainerLog(directory, logPath, context.logger);
    this.#watcher = watch(directory, { persistent: false }, (_, name) => {
      if (name === "stdout" || name === "stderr") this.log.changed();
      if (name === "status") this.#readEnd().catch((error: unknown) => this.#warn(error));
    }).on("error", (error) => this.#warn(error));
  }

  /** Resolves when the container has ended and its log is complete. */
  get ended(): Promise<ContainerEnd> {
    return this.#ended.promise;
  }

  get isEnding(): boolean {
    return this.#isEnding;
  }

  /** Whether its first process has ended, although crun has not. */
  get isOrphaned(): boolean {
    return this.#wasCreated && !this.#isEnding && this.pid === undefined;
  }

  /** Its first process, while it runs. */
  get pid(): number | undefined {
    return this.#process !== undefined && isAlive(this.#process) ? this.#process.pid : undefined;
  }

  /** Waits until crun has created the process, which is a moment after the start of the service. Returns why it has not, if so. */
  async created(timeoutMs: number): Promise<string | undefined> {
    const deadline = performance.now() + timeoutMs;
    for (let waitMs = 4; !this.#isEnding; waitMs = Math.min(1.2 * waitMs, 100)) {
      this.#process = await processOf(this.#id);
      this.#wasCreated = this.#process !== undefined;
      if (this.#wasCreated) return undefined;
      if (performance.now() > deadline) return `it was not created within ${timeoutMs} ms`;
      await delay(waitMs);
    }
    const { exitCode } = await this.ended;
    if (exitCode === 0) return undefined;
    const ofCrun = await readText(join(this.#directory, "crun.log"));
    // Without the file, the scripts have not reached crun. Otherwise an empty one means that the program itself has failed.
    if (ofCrun === undefined || exitCode === SCRIPT_FAILED) return await this.#firstErrors(ofCrun === undefined);
    return (
      ofCrun
        .replaceAll(/^\S+Z: /gm, "")
        .trim()
        .slice(0, MESSAGE_BYTES_MAX) || undefined
    );
  }

  /** Notices what no event has told: an end while crid was not running, and one that the service could not record. */
  async check(): Promise<void> {
    this.log.changed();
    if (this.#isEnding || (this.#process !== undefined && sendSignal(this.#process.pid, 0))) return;
    const found = await processOf(this.#id);
    this.#wasCreated ||= found !== undefined;
    this.#process = found !== undefined && isAlive(found) ? found : undefined;
    if (this.#process !== undefined || (await this.#readEnd())) return;
    const name = unitName(this.#id);
    const state = (await this.#context.services.show([name])).get(name)?.activeState;
    if ((state !== "inactive" && state !== "failed") || (await this.#readEnd())) return;
    // As containerd reports the containers of the last boot.
    this.finish({ exitCode: 255, atMs: Date.now(), reason: "Unknown", message: "its end was not recorded" });
  }

  /** Completes the log and resolves {@link ended}. Only the first call counts. */
  finish(end: ContainerEnd): void {
    if (this.#isEnding) return;
    this.#isEnding = true;
    this.#process = undefined;
    this.#lastOutput()
      .then(() => this.log.close())
      .catch((error: unknown) => this.#warn(error))
      .finally(() => {
        this.#watcher.close();
        this.#ended.resolve(end);
      });
  }

  async #readEnd(): Promise<boolean> {
    const end = parseEnd((await readText(join(this.#directory, "status"))) ?? "");
    if (end !== undefined) this.finish(endOf(end));
    return end !== undefined;
  }

  async #lastOutput(): Promise<void> {
    const deadline = performance.now() + LAST_OUTPUT_MS;
    for (const stream of ["stdout", "stderr"]) {
      const pipe = join(runDirectory(this.#id), stream);
      while ((await pathExists(pipe)) && !(await pathExists(`${pipe}.done`)) && performance.now() < deadline)
        await delay(5);
    }
  }

  async #firstErrors(isCertain: boolean): Promise<string | undefined> {
    await using file = await open(join(this.#directory, "stderr"));
    const { buffer, bytesRead } = await file.read(Buffer.alloc(MESSAGE_BYTES_MAX));
    const text = buffer.toString("utf8", 0, bytesRead).trim();
    if (isCertain) return text || `see journalctl --unit ${unitName(this.#id)}`;
    return text.startsWith("rkt: ") ? text : undefined;
  }

  #warn(error: unknown): void {
    this.#context.logger.warn("failed to follow a container", { id: this.#id, error });
  }
}
