import { once } from "node:events";
import { join } from "node:path";
import { EtcdStore } from "@keelson/coordination";
import { EtcdClient, type EtcdClientOptions } from "@keelson/etcd-client";
import type { ApiAccess } from "@keelson/fleet";
import { makeDirectories } from "@keelson/host/files";
import { readOptional } from "@keelson/host/optional";
import { SystemClock, SystemRandom } from "@keelson/log/system";
import {
  type Address,
  CertificateSigner,
  FILES,
  HttpsCertificateClient,
  PlaintextPolicy,
  parseToken,
  publishFiles,
  type State,
  type Token,
  TrustAgent,
  TrustDirectory,
  TrustError,
} from "@keelson/trust";
import type { Logger } from "@keelson/types";
import { Addresses, isTaken } from "./addresses.ts";
import { RoleAccess } from "./api/access.ts";
import type { Parts } from "./api/call.ts";
import { MachineTls } from "./api-tls.ts";
import { createSources } from "./conditions/membership.ts";
import { Layout } from "./layout.ts";
import { cloneProblem, MemberReconciler } from "./member-reconciler.ts";
import { MirrorGuard } from "./mirror-guard.ts";
import { OwnMember } from "./own-member.ts";
import { releaseAfterReboot } from "./reboot-lock.ts";
import { Services } from "./services.ts";
import { setClock } from "./system.ts";
import { machineTls, OWN_MEMBER } from "./variables.ts";

const PROBED_MS = 7_000;

/** Options of {@link AdminServer.open}. */
export interface AdminServerOptions {
  readonly trustDirectory: string;
  /** File with the machine's token. It need not exist. */
  readonly joinFile: string;
  readonly name: string;
  readonly machineId: string;
  /** The address at which other machines reach this one; empty while it has none. */
  readonly host: string;
  readonly port: number;
  /** Path of the Unix socket of fleet's API. */
  readonly fleetSocket: string;
  /** etcd as fleetd's settings have it. The endpoints count only while a cluster without mTLS is adopted. */
  readonly etcd: Pick<EtcdClientOptions, "requestTimeoutMs" | "credentials"> & {
    readonly endpoints: readonly string[];
  };
  readonly logger: Logger;
}

/** What fleetd needs on a machine of a cluster with mTLS: a client of etcd, TLS and the rules of its API. Keeps certificate and etcd member meanwhile. */
export class AdminServer implements AsyncDisposable {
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
    const { agent, etcd, reconciler, plaintext, logger } = parts;
    this.#parts = { ...parts, restart: restart.resolve };
    this.#events = events;
    this.etcd = etcd;
    this.tls = new MachineTls(agent.machine.state, plaintext, logger);
    this.access = new RoleAccess(this.#parts);
    this.restart = restart.promise;
    const wasRemoved = this.state.isRemoved;
    events.addEventListener("publish", () => this.tls.use(agent.enforced));
    events.addEventListener("disconnected", () => void agent.dispatch({ type: "away" }).then(() => agent.reread()));
    this.onChange(() =>
      this.state.isRemoved && !wasRemoved ? restart.resolve("the machine was removed") : reconciler.wakeIfChanged(),
    );
    reconciler.wake();
    void releaseAfterReboot(this.#parts, this.#stop.signal);
  }

  /** @throws TrustError if the token or the machine's files cannot be used */
  static async open(options: AdminServerOptions): Promise<AdminServer> {
    const { name, machineId, host, port, fleetSocket, logger } = options;
    const layout = new Layout(options.trustDirectory);
    const events = new EventTarget();
    const emit = (type: string) => void events.dispatchEvent(new Event(type));
    const onEvent = ({ type }: { readonly type: string }) => emit(type);
    const etcd = new EtcdClient({ ...options.etcd, endpoints: [OWN_MEMBER], tls: machineTls(layout), logger, onEvent });
    const disk = new TrustDirectory(layout.trust, async (state) => {
      if (state.role === "server") await publishFiles(layout.member, state, 0o640);
      emit("publish");
    });
    await makeDirectories(layout.member, 0o750);
    const ports = { store: new EtcdStore(etcd), signer: new CertificateSigner(), clock: new SystemClock(), logger };
    const late: { agent?: TrustAgent } = {};
    const deps = {
      ...ports,
      disk,
      setClock,
      certificateClient: new HttpsCertificateClient(),
      random: new SystemRandom(),
      probe: (address: Address, state: State, signal: AbortSignal) =>
        isTaken(address, state, late.agent?.machine.settings.address.host ?? host, signal),
      onRecords: () => emit("publish"),
      onStep: () => emit("step"),
    };
    // An adopted machine serves clients without TLS before it has a certificate.
    const saved = await disk.load();
    if (saved?.tlsMode !== undefined) await publishFiles(layout.trust, saved, 0o600);
    const { token, problem: tokenProblem } = await readToken(
      [options.joinFile, layout.ownToken],
      saved?.own !== undefined,
    );
    const addresses = await Addresses.open(layout);
    const agent = await TrustAgent.start(deps, name, {
      token,
      machineId,
      hosts: addresses.hostsOf(host, name),
      address: { host, port },
    });
    late.agent = agent;
    // A clone must not register in fleet before it knows that it is one.
    if (saved?.own !== undefined && saved.own.hosts[0] !== host) await untilProbed(agent, events);
    const services = await Services.open(layout, agent.machine.state.id);
    const reconciler = new MemberReconciler({ agent, etcd, services, plainEndpoints: options.etcd.endpoints, logger });
    if (agent.machine.state.tlsMode?.phase === "adopting") etcd.cluster.setEndpoints(options.etcd.endpoints);
    const plaintext = new PlaintextPolicy(join(layout.trust, FILES.tlsMode), logger);
    const hasPeers = () => agent.machine.state.role === "worker" || agent.machine.state.servers.length > 1;
    const parts = {
      ...ports,
      mirrorGuard: new MirrorGuard({ ...ports, machineId, hasPeers, onChange: () => emit("step") }),
      agent,
      etcd,
      layout,
      services,
      member: new OwnMember(),
      reconciler,
      addresses,
      tokenProblem,
      plaintext,
      machineId,
      fleetSocket,
    };
    return new AdminServer(parts, events);
  }

  /** The size of its etcd member, in the text format of Prometheus. */
  get metrics(): string {
    return this.#parts.member.metrics;
  }

  /** What the machine knows of itself. It has private keys. */
  get state(): State {
    return this.#parts.agent.machine.state;
  }

  /** The keys of the CAs, if this is a server, and the ids of removed machines. */
  get membership(): { readonly caKeys: string[]; readonly removed: string[]; readonly present: string[] } {
    const keys = [...(this.#parts.agent.machine.view?.keys.values() ?? [])];
    return {
      caKeys: this.state.caKeys.map(({ key }) => key),
      present: keys.flatMap(({ revokedMs, machineId }) => (revokedMs === undefined ? (machineId ?? []) : [])),
      removed: keys.flatMap(({ revokedMs, machineId }) => (revokedMs === undefined ? [] : (machineId ?? []))),
    };
  }

  /** The file that tells the services that etcd has continued with this member alone. */
  get quorumLossFile(): string {
    return this.#parts.layout.quorumLoss;
  }

  /** Why fleet's agent and engine must not run here. */
  get standby(): string | undefined {
    return cloneProblem(this.#parts.agent.machine) ?? this.#parts.mirrorGuard.standby;
  }

  /** The files with which a client proves to be this machine. */
  get files(): ReturnType<typeof machineTls> {
    return machineTls(this.#parts.layout);
  }

  /** Returns the checks of this machine's membership, and the list of the cluster's machines. */
  createConditionSources(): ReturnType<typeof createSources> {
    return createSources(this.#parts, this.tls);
  }

  /** Calls a listener whenever the state may have changed. */
  onChange(listener: () => void): void {
    this.#events.addEventListener("step", listener);
  }

  /** Takes another address: the machine gets a certificate for it, and its member tells the others. */
  moveTo(host: string): void {
    const { agent, addresses } = this.#parts;
    if (host !== agent.machine.settings.address.host) void addresses.moveTo(agent, host);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#stop.abort();
    await this.#parts.member[Symbol.asyncDispose]();
    await this.#parts.reconciler[Symbol.asyncDispose]();
    await this.#parts.agent[Symbol.asyncDispose]();
    this.etcd.close();
  }
}

/** Waits for the result of the probe with which a machine starts at another address, but not for a disk that takes no writes. */
async function untilProbed(agent: TrustAgent, events: EventTarget): Promise<void> {
  const signal = AbortSignal.timeout(PROBED_MS);
  try {
    while (agent.machine.op === 0 || agent.machine.work === "probe") await once(events, "step", { signal });
  } catch (error) {
    if (!signal.aborted) throw error;
  }
}

/** Reads the machine's token. A machine that has joined needs none, so a damaged one is only reported. @throws TrustError */
async function readToken(paths: readonly string[], hasJoined: boolean): Promise<{ token?: Token; problem?: string }> {
  for (const path of paths.filter((one) => one !== "")) {
    const text = await readOptional(path);
    if (text === undefined) continue;
    try {
      return { token: parseToken(text.replace(/^\s*#.*$/gm, "")) };
    } catch (error) {
      if (!hasJoined || !(error instanceof TrustError)) throw error;
      return { problem: `${path}: ${error.message}` };
    }
  }
  return {};
}
