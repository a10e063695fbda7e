import type { MessageInitShape } from "@bufbuild/protobuf";
import type { Channel } from "@keelson/grpc";
import * as cri from "@keelson/proto/cri";
import { eventually } from "@keelson/testkit";

export const runtime = cri.RuntimeService.method;
export const images = cri.ImageService.method;
export const { CONTAINER_EXITED, CONTAINER_RUNNING } = cri.ContainerState;

type SandboxConfig = Omit<MessageInitShape<typeof cri.PodSandboxConfigSchema>, "$typeName">;
type ContainerConfig = Omit<MessageInitShape<typeof cri.ContainerConfigSchema>, "$typeName">;

/** A machine with crid. */
export interface CriMachine {
  readonly channel: Channel;
  /** Image of the containers, with busybox. */
  readonly image: string;
  readFile(path: string): Promise<string>;
}

/** Makes the calls of a kubelet. */
export class CriClient {
  readonly call: Channel["unary"];
  readonly #machine: CriMachine;
  #count = 0;

  constructor(machine: CriMachine) {
    this.#machine = machine;
    this.call = machine.channel.unary.bind(machine.channel);
  }

  /** Waits until crid answers, as after a restart. */
  async ready(): Promise<void> {
    await eventually(() => this.call(runtime.version, {}), { what: "crid" });
  }

  async sandbox(config: SandboxConfig = {}): Promise<string> {
    const name = `pod-${++this.#count}`;
    const whole = {
      metadata: { name, namespace: "test", uid: name },
      hostname: name,
      logDirectory: "/var/lib/rkt/logs",
      ...config,
    };
    return (await this.call(runtime.runPodSandbox, { config: whole })).podSandboxId;
  }

  /** Creates a container that runs a script, with processes of its own. */
  async create(podSandboxId: string, script: string, config: ContainerConfig = {}): Promise<string> {
    const name = `c-${++this.#count}`;
    const linux = { securityContext: { namespaceOptions: { pid: cri.NamespaceMode.CONTAINER } } };
    const whole = {
      metadata: { name },
      image: { image: this.#machine.image },
      command: ["sh", "-c", script],
      logPath: `${name}.log`,
      linux,
      ...config,
    };
    return (await this.call(runtime.createContainer, { podSandboxId, config: whole })).containerId;
  }

  async run(podSandboxId: string, script: string, config: ContainerConfig = {}): Promise<string> {
    const containerId = await this.create(podSandboxId, script, config);
    await this.call(runtime.startContainer, { containerId });
    return containerId;
  }

  async status(containerId: string): Promise<cri.ContainerStatus> {
    const { status } = await this.call(runtime.containerStatus, { containerId });
    if (status === undefined) throw new Error(`${containerId} has no status`);
    return status;
  }

  async ended(containerId: string): Promise<cri.ContainerStatus> {
    const check = async () => {
      const status = await this.status(containerId);
      return status.state === CONTAINER_EXITED && status;
    };
    return await eventually(check, { what: `the end of ${containerId}`, timeoutMs: 100_000 });
  }

  /** Returns the lines of a container's log without their times, such as `stdout F text`. */
  async log(containerId: string): Promise<string[]> {
    const text = await this.#machine.readFile((await this.status(containerId)).logPath);
    return text
      .split("\n")
      .slice(0, -1)
      .map((line) => line.replace(/^\S+Z /, ""));
  }

  /** Runs a script in a container, and returns all of its output. */
  async exec(containerId: string, script: string, timeout = 0n): Promise<string> {
    const { stdout, stderr } = await this.call(runtime.execSync, { containerId, cmd: ["sh", "-c", script], timeout });
    return Buffer.concat([stdout, stderr]).toString().trimEnd();
  }
}
