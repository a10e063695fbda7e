import { join } from "node:path";
import { EtcdStore } from "@keelson/coordination";
import { EtcdClient, type EtcdClientOptions } from "@keelson/etcd-client";
import type { ApiAccess } from "@keelson/fleet";
import { makeDirectories } from "@keelson/host/files";
import { SystemClock, SystemRandom } from "@keelson/log/system";
import {
  CertificateSigner,
  FILES,
  HttpsAsker,
  type Memory,
  PlainDoor,
  parseToken,
  publishFiles,
  type Token,
  TrustAgent,
  TrustDirectory,
} from "@keelson/trust";
import type { Logger } from "@keelson/types";
import { ClosedAccess } from "./api/access.ts";
import type { Parts } from "./api/call.ts";
import { MachineTls } from "./api-tls.ts";
import { Keeper } from "./keeper.ts";
import { Layout } from "./layout.ts";
import { releaseAfterReboot } from "./reboot-lock.ts";
import { Services, textOf } from "./services.ts";
import { setClock } from "./system.ts";
import { machineTls, OWN_MEMBER } from "./variables.ts";

/** Options of {@link ClosedMachine.open}. */
export interface ClosedMachineOptions {
  readonly trustDirectory: string;
  /** File with the machine's token. It need not exist. */
  readonly joinFile: string;
  readonly name: string;
  readonly machineId: string;
  /** The address at which other machines reach this one; empty while it has none. */
  readonly host: string;
  readonly port: number;
  /** etcd as fleetd's settings have it. The endpoints count only while an open cluster is adopted. */
  readonly etcd: Pick<EtcdClientOptions, "requestTimeoutMs" | "credentials"> & {
    readonly endpoints: readonly string[];
  };
  readonly logger: Logger;
}

/** What fleetd needs on a machine of a closed cluster: a client of etcd, TLS and the rules of its API. Keeps certificate and etcd member meanwhile. */
export class ClosedMachine implements AsyncDisposable {
  readonly etcd: EtcdClient;
  readonly tls: MachineTls;
  readonly access: ApiAccess;
  /** Resolves with the reason when fleetd has to start again. */
  readonly restart: Promise<string>;
  readonly #parts: Parts;
  readonly #events: EventTarget;
  readonly #stop = new AbortController();

  private constructor(parts: Omit<Parts, "restart">, events: EventTarget) {
    const restart = Promise.withResolvers<string>();
    const { agent, etcd, keeper, door, logger } = parts;
    this.#parts = { ...parts, restart: restart.resolve };
    this.#events = events;
    this.etcd = etcd;
    this.tls = new MachineTls(agent.machine.memory, door, logger);
    this.access = new ClosedAccess(this.#parts);
    this.restart = restart.promise;
    const wasRemoved = this.memory.isRemoved;
    events.addEventListener("publish", () => this.tls.use(this.memory));
    events.addEventListener("disconnected", () => void agent.dispatch({ type: "away" }).then(() => agent.reread()));
    this.onChange(() =>
      this.memory.isRemoved && !wasRemoved ? restart.resolve("the machine was removed") : keeper.wake(),
    );
    keeper.wake();
    void releaseAfterReboot(this.#parts, this.#stop.signal);
  }

  /** @throws TrustError if the token or the machine's files cannot be used */
  static async open(options: ClosedMachineOptions): Promise<ClosedMachine> {
    const { name, machineId, host, port, logger } = options;
    const layout = new Layout(options.trustDirectory);
    const events = new EventTarget();
    const emit = (type: string) => void events.dispatchEvent(new Event(type));
    const onEvent = ({ type }: { readonly type: string }) => emit(type);
    const etcd = new EtcdClient({ ...options.etcd, endpoints: [OWN_MEMBER], tls: machineTls(layout), logger, onEvent });
    const disk = new TrustDirectory(layout.trust, async (memory) => {
      if (memory.role === "voter") await publishFiles(layout.member, memory, 0o640);
      emit("publish");
    });
    await makeDirectories(layout.member, 0o750);
    const ports = { store: new EtcdStore(etcd), signer: new CertificateSigner(), clock: new SystemClock(), logger };
    const deps = {
      ...ports,
      disk,
      setClock,
      asker: new HttpsAsker(),
      random: new SystemRandom(),
      onStep: () => emit("step"),
    };
    // An adopted machine serves clients without TLS before it has a certificate.
    const saved = await disk.load();
    if (saved?.door !== undefined) await publishFiles(layout.trust, saved, 0o600);
    const token = await readToken([options.joinFile, layout.ownToken]);
    const agent = await TrustAgent.start(deps, name, {
      token,
      machineId,
      hosts: hostsOf(host, name),
      address: { host, port },
    });
    const services = await Services.open(layout, agent.machine.memory.id);
    const keeper = new Keeper({ agent, etcd, services, openEndpoints: options.etcd.endpoints, logger });
    if (agent.machine.memory.door?.phase === "adopting") etcd.cluster.setEndpoints(options.etcd.endpoints);
    const door = new PlainDoor(join(layout.trust, FILES.door), logger);
    return new ClosedMachine({ ...ports, agent, etcd, layout, services, keeper, door, machineId }, events);
  }

  /** What the machine knows of itself. It has private keys. */
  get memory(): Memory {
    return this.#parts.agent.machine.memory;
  }

  /** The files with which a client proves to be this machine. */
  get files(): ReturnType<typeof machineTls> {
    return machineTls(this.#parts.layout);
  }

  /** Calls a listener whenever the memory may have changed. */
  onChange(listener: () => void): void {
    this.#events.addEventListener("step", listener);
  }

  /** Takes another address: the machine gets a certificate for it, and its member tells the others. */
  moveTo(host: string): void {
    const { agent } = this.#parts;
    const { address } = agent.machine.settings;
    if (host === address.host) return;
    void agent.dispatch({ type: "moved", hosts: hostsOf(host, this.memory.name), address: { ...address, host } });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#stop.abort();
    await this.#parts.keeper[Symbol.asyncDispose]();
    await this.#parts.agent[Symbol.asyncDispose]();
    this.etcd.close();
  }
}

async function readToken(paths: readonly string[]): Promise<Token | undefined> {
  for (const path of paths.filter((one) => one !== "")) {
    const text = await textOf(path);
    if (text !== undefined) return parseToken(text.replace(/^\s*#.*$/gm, ""));
  }
  return undefined;
}

/** Returns what a voter's certificate names. Loopback is for tunnels and forwarded ports. */
function hostsOf(host: string, name: string): string[] {
  return [host, name, "127.0.0.1", "localhost"].filter((one) => /^[\w.:-]+$/.test(one));
}
