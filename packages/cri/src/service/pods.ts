import { randomBytes } from "node:crypto";
import { mkdir, rm } from "node:fs/promises";
import { join } from "node:path";
import { makeDirectories, replaceFile, syncTree } from "@keelson/host/files";
import { listOptional } from "@keelson/host/optional";
import type { StoredImage } from "@keelson/images";
import { readText } from "@keelson/pods/sandbox";
import { type ContainerConfig, NamespaceMode, type PodSandboxConfig } from "@keelson/proto/cri";
import { imageOf } from "../core/container-mounts.ts";
import { RUN } from "../core/layout.ts";
import { podNamespaces } from "../core/pod-namespaces.ts";
import { formatSandbox, parseContainer, parseSandbox, RECORD_FILE } from "../core/records.ts";
import { sandboxFiles } from "../core/sandbox-files.ts";
import { findById } from "../core/select.ts";
import { ConfigError, NotFoundError, StateError } from "../errors.ts";
import { Container } from "./container.ts";
import { type Context, writeFiles } from "./context.ts";
import { createContainer } from "./create-container.ts";
import type { Images } from "./images.ts";
import { podNetwork } from "./networks.ts";
import { Sandbox } from "./sandbox.ts";

/** The names that a RuntimeClass may have as its handler. */
export const HANDLERS: readonly string[] = ["", "crun"];

/** Options of {@link Pods}. */
export interface PodsOptions {
  /** Directory of the sandboxes. */
  readonly directory: string;
  readonly networkDirectory: string;
  readonly images: Images;
}

const newId = () => randomBytes(32).toString("hex");
const nameOf = ({ metadata }: PodSandboxConfig) =>
  [metadata?.namespace, metadata?.name, metadata?.uid, metadata?.attempt].join("/");

/** All sandboxes and containers of a node. Lists are answered from memory; the files are read once, at the start. */
export class Pods {
  readonly sandboxes = new Map<string, Sandbox>();
  readonly containers = new Map<string, Container>();
  readonly #context: Context;
  readonly #options: PodsOptions;
  /** The sandboxes that are being started, by name. They are listed only afterwards. */
  readonly #starting = new Map<string, { readonly id: string; readonly done: Promise<unknown> }>();

  constructor(context: Context, options: PodsOptions) {
    this.#context = context;
    this.#options = options;
  }

  /** Takes over the sandboxes and containers of an earlier crid. */
  async load(): Promise<void> {
    await makeDirectories(this.#options.directory, 0o711);
    // crun would create rkt's with a mode that keeps user namespaces out.
    for (const path of [RUN, "/run/rkt"]) await mkdir(path, { recursive: true, mode: 0o711 });
    await this.#forEachRecord(this.#options.directory, async (text, directory) => {
      const sandbox = new Sandbox(this.#context, directory, parseSandbox(text));
      await sandbox.load();
      this.sandboxes.set(sandbox.id, sandbox);
      await this.#forEachRecord(join(directory, "apps"), async (record) => {
        const container = new Container(this.#context, sandbox, parseContainer(record));
        await container.load();
        this.containers.set(container.id, container);
      });
    });
  }

  /** A directory without a record was being created or removed, and nothing of it runs. One with an unknown record is left alone. */
  async #forEachRecord(parent: string, use: (text: string, directory: string) => Promise<void>): Promise<void> {
    for (const name of await listOptional(parent)) {
      const directory = join(parent, name);
      try {
        const text = await readText(join(directory, RECORD_FILE));
        await (text === undefined ? rm(directory, { recursive: true, force: true }) : use(text, directory));
      } catch (error) {
        this.#context.logger.error("failed to read a sandbox or container", { directory, error });
      }
    }
  }

  /** Notices ends that no event has told. */
  async check(): Promise<void> {
    for (const sandbox of this.sandboxes.values()) sandbox.check();
    for (const container of this.containers.values()) await container.check();
  }

  /** @throws NotFoundError */
  sandbox(id: string): Sandbox {
    const found = findById(this.sandboxes, id);
    if (found === undefined) throw new NotFoundError(`the sandbox ${JSON.stringify(id)} was not found`);
    return found;
  }

  /** @throws NotFoundError */
  container(id: string): Container {
    const found = findById(this.containers, id);
    if (found === undefined) throw new NotFoundError(`the container ${JSON.stringify(id)} was not found`);
    return found;
  }

  containersOf(sandbox: Sandbox): Container[] {
    return [...this.containers.values()].filter((container) => container.sandbox === sandbox);
  }

  /** Creates and starts a sandbox. After an error it is removed. */
  async runSandbox(config: PodSandboxConfig | undefined, handler: string): Promise<Sandbox> {
    if (config?.metadata === undefined) throw new ConfigError("the sandbox has no metadata");
    if (!HANDLERS.includes(handler))
      throw new ConfigError(`there is no runtime handler ${JSON.stringify(handler)}: crid has crun`);
    const name = nameOf(config);
    if (this.#starting.has(name) || this.sandboxes.values().some((each) => nameOf(each.config) === name))
      throw new StateError(`the sandbox ${name} exists already`);
    const id = newId();
    const done = this.#createSandbox(id, config, handler).then((sandbox) => this.#startSandbox(sandbox));
    this.#starting.set(name, { id, done });
    return await done.finally(() => this.#starting.delete(name));
  }

  /** Waits for the start of a sandbox or container, if one is under way. */
  async started(id: string): Promise<void> {
    const ofSandbox = this.#starting.values().find((each) => each.id === id)?.done;
    await (ofSandbox ?? this.containers.get(id)?.starting)?.catch(() => {});
  }

  async #startSandbox(sandbox: Sandbox): Promise<Sandbox> {
    try {
      await sandbox.start().finally(() => this.sandboxes.set(sandbox.id, sandbox));
      return sandbox;
    } catch (error) {
      await this.removeSandbox(sandbox).catch((cause: unknown) => {
        this.#context.logger.warn("failed to remove a sandbox that did not start", { id: sandbox.id, error: cause });
      });
      throw error;
    }
  }

  async #createSandbox(id: string, config: PodSandboxConfig, handler: string): Promise<Sandbox> {
    const directory = join(this.#options.directory, id);
    const files = sandboxFiles({
      id,
      directory,
      config,
      machine: this.#context.machine,
      network: podNamespaces(config).hasNetwork ? await podNetwork(this.#options.networkDirectory) : undefined,
      resolvConf: (await readText("/etc/resolv.conf")) ?? "",
      hosts: (await readText("/etc/hosts")) ?? "127.0.0.1 localhost\n",
    });
    const record = { version: 1, id, createdAtMs: Date.now(), handler, config } as const;
    try {
      await writeFiles(directory, files);
      // After a power cut, the plugins need these files to free the pod's address.
      await syncTree(directory);
      await replaceFile(join(directory, RECORD_FILE), formatSandbox(record), { mode: 0o600 });
    } catch (error) {
      await rm(directory, { recursive: true, force: true });
      throw error;
    }
    return new Sandbox(this.#context, directory, record);
  }

  /** Kills the containers of a sandbox and stops it. */
  async stopSandbox(sandbox: Sandbox): Promise<void> {
    await sandbox.inTurn(async () => {
      await Promise.all(this.containersOf(sandbox).map((container) => container.stop(0)));
      await sandbox.stop();
    });
  }

  async removeSandbox(sandbox: Sandbox): Promise<void> {
    await this.stopSandbox(sandbox);
    for (const container of this.containersOf(sandbox)) await this.removeContainer(container);
    await sandbox.inTurn(() => sandbox.remove());
    this.sandboxes.delete(sandbox.id);
  }

  async createContainer(sandbox: Sandbox, config: ContainerConfig | undefined): Promise<Container> {
    const metadata = config?.metadata;
    if (config === undefined || metadata === undefined) throw new ConfigError("the container has no metadata");
    const image = await this.#image(config.image?.image ?? "");
    const volumeImages = new Map<string, StoredImage>();
    for (const name of config.mounts.flatMap((mount) => imageOf(mount) ?? []))
      volumeImages.set(name, await this.#image(name));
    return await sandbox.inTurn(async () => {
      const isSame = ({ config: { metadata: other } }: Container) =>
        other?.name === metadata.name && other.attempt === metadata.attempt;
      if (this.containersOf(sandbox).some(isSame))
        throw new StateError(`the container ${metadata.name} exists already with attempt ${metadata.attempt}`);
      const request = {
        id: newId(),
        config,
        sandbox,
        image,
        volumeImages,
        targetPid: this.#targetPid(sandbox, config),
      };
      const container = new Container(this.#context, sandbox, await createContainer(this.#context, request));
      this.containers.set(container.id, container);
      return container;
    });
  }

  /** @throws NotFoundError */
  async #image(name: string): Promise<StoredImage> {
    const image = await this.#options.images.find(name);
    if (image === undefined) throw new NotFoundError(`the image ${JSON.stringify(name)} was not found: pull it first`);
    return image;
  }

  async startContainer(container: Container): Promise<void> {
    await container.sandbox.inTurn(async () => {
      this.container(container.id);
      // The id of a process that has ended may be another's by now.
      this.#targetPid(container.sandbox, container.config);
      await container.start();
    });
  }

  async removeContainer(container: Container): Promise<void> {
    await container.sandbox.inTurn(async () => {
      await container.remove();
      this.containers.delete(container.id);
    });
  }

  /** Returns the process of the container whose processes an ephemeral one sees. @throws StateError when that does not run in the same pod */
  #targetPid(sandbox: Sandbox, config: ContainerConfig): number | undefined {
    const options = config.linux?.securityContext?.namespaceOptions;
    if (options?.pid !== NamespaceMode.TARGET) return undefined;
    const target = findById(this.containers, options.targetId);
    const pid = target?.sandbox === sandbox ? target.pid : undefined;
    if (pid === undefined)
      throw new StateError(`the target ${JSON.stringify(options.targetId)} does not run in this pod`);
    return pid;
  }
}
