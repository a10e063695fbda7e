import { create } from "@bufbuild/protobuf";
import type { V2Api } from "@keelson/etcd-v2";
import { WatchHub } from "@keelson/mvcc";
import { membershippb } from "@keelson/proto";
import type { KvStore } from "@keelson/storage";
import { type Clock, type ClusterId, type Logger, type MemberId, type Random, sleep } from "@keelson/types";
import { AuthApi } from "./api/auth-api.ts";
import { ClusterApi } from "./api/cluster-api.ts";
import { KvApi } from "./api/kv-api.ts";
import { LeaseApi } from "./api/lease-api.ts";
import { ITSELF } from "./auth/caller.ts";
import type { JwtTokens } from "./auth/jwt-tokens.ts";
import { type RemoteCluster, type ServerConfig } from "./config.ts";
import { ConfigError, EtcdError } from "./core/errors.ts";
import { Member } from "./member/member.ts";
import type { MemberEvents } from "./member/member-events.ts";
import { loadPeerRecords } from "./peers/peer-records.ts";
import { decodePeerRequest, encodePeerJson } from "./peers/peer-requests.ts";
import { loadMember } from "./start/boot.ts";
import { replaceUnused } from "./start/unused-store.ts";
import type { PeerTransport } from "./transport/port.ts";
import { vetAtStart } from "./upkeep/agreement.ts";
import { Upkeep } from "./upkeep/upkeep.ts";
import { CLUSTER_VERSION } from "./version.ts";

/** Options of a server: its configuration, and ports for everything outside it. @internal */
export interface EtcdServerOptions {
  readonly config: ServerConfig;
  readonly clock: Clock;
  readonly random: Random;
  /** Owned by the caller, who closes it after `stop`. A function is called by `start`. */
  readonly store: KvStore | (() => Promise<KvStore>);
  readonly transport: PeerTransport;
  readonly logger: Logger;
  /** Signs and verifies tokens. By default members issue simple tokens. */
  readonly jwt?: JwtTokens | undefined;
  /** Requests the members of the existing cluster. Required to join one with an empty store. */
  readonly remote?: () => Promise<RemoteCluster>;
  /**
   * Called when the identity is read from the store, before the member contacts any other.
   * @deprecated the transport receives the identity when it is started
   */
  readonly onIdentity?: (ids: { clusterId: ClusterId; memberId: MemberId }) => void;
  readonly events?: Omit<MemberEvents, "onChanges" | "onV2Changes" | "onStateReplaced">;
}

/** The operations that a started server offers to clients. */
interface Apis {
  readonly hub: WatchHub;
  readonly kv: KvApi;
  readonly lease: LeaseApi;
  readonly cluster: ClusterApi;
  readonly auth: AuthApi;
  readonly v2: V2Api | undefined;
}

const PUBLISH_RETRY_MS = 100;

/**
 * An etcd member on ports for clock, randomness, store and transport. On simulated ones it is deterministic. `Etcd` runs it on real
 * ones and serves gRPC.
 * @internal
 */
export class EtcdServer {
  readonly #options: EtcdServerOptions;
  #member: Member | undefined;
  #upkeep: Upkeep | undefined;
  #apis: Apis | undefined;
  readonly #ready = Promise.withResolvers<void>();
  readonly #serving = Promise.withResolvers<void>();

  constructor(options: EtcdServerOptions) {
    this.#options = options;
    // Not every caller awaits these promises.
    this.#ready.promise.catch(() => undefined);
    this.#serving.promise.catch(() => undefined);
  }

  /**
   * Loads the member from the store, or creates it, and joins the cluster. Does not wait for a leader: see `ready`. The member serves no
   * data before its state has been compared with that of the others, as far as they answer within 500 ms.
   * @param clientUrls the URLs to publish, if they are not known before the client port is open
   * @throws DataDirError @throws ConfigError
   */
  async start(clientUrls: readonly string[] = this.config.advertiseClientUrls): Promise<void> {
    try {
      await this.#start(clientUrls);
      this.#serving.resolve();
    } catch (error) {
      this.#serving.reject(error);
      throw error;
    }
  }

  async #start(clientUrls: readonly string[]): Promise<void> {
    const { config, random, events } = this.#options;
    const store = typeof this.#options.store === "function" ? await this.#options.store() : this.#options.store;
    const remote = this.#options.remote ?? (() => Promise.reject(new ConfigError("no cluster to join was given")));
    await replaceUnused(store, config, remote, this.#options.logger);
    const loaded = await loadMember(store, config, remote);
    this.#options.onIdentity?.(loaded.identity);
    const hub = new WatchHub({ source: loaded.state.mvcc });
    const peerRecords = await loadPeerRecords(store, random);
    const member = new Member({ ...this.#options, store, peerRecords }, loaded, {
      ...events,
      onChanges: (changes) => hub.notify(changes),
      onV2Changes: (changes) => this.v2?.changed(changes),
      onStateReplaced: (state) => {
        hub.reset(state.mvcc);
        this.v2?.replaced(state.v2);
      },
      onFailure: (error) => {
        this.#ready.reject(error);
        events?.onFailure?.(error);
      },
    });
    this.#member = member;
    const lease = new LeaseApi(member, random);
    const cluster = new ClusterApi(member);
    const upkeep = new Upkeep(member);
    this.#upkeep = upkeep;
    member.start({
      admit: (request) => upkeep.admit(request),
      answerPeer: (_from, body) => answerPeer(body, { member, lease, cluster }),
    });
    void this.#publish(member, clientUrls);
    await vetAtStart(member);
    const v2 = config.enableV2 ? await import("@keelson/etcd-v2") : undefined;
    const [kv, auth] = [new KvApi(member), new AuthApi(member, random)];
    this.#apis = { hub, kv, lease, cluster, auth, v2: v2 && new v2.V2Api(this) };
  }

  /** Resolves once this member has published its name and client URLs, which takes a leader. */
  get ready(): Promise<void> {
    return this.#ready.promise;
  }

  /** Tries to transfer the leadership to another member, if this one leads. */
  async handOver(wanted = true): Promise<void> {
    if (wanted && this.#member !== undefined) await this.#handOver(this.#member);
  }

  async stop(): Promise<void> {
    this.#serving.reject(new EtcdError("ERR_STOPPED"));
    const member = this.#member;
    if (member === undefined) return;
    this.#upkeep?.[Symbol.dispose]();
    await member.stop();
    this.#ready.reject(new EtcdError("ERR_STOPPED"));
  }

  /** Resolves when the member can serve clients. Rejects if it failed to start, or was stopped before. */
  get serving(): Promise<void> {
    return this.#serving.promise;
  }

  /** Whether the member can serve clients. The getters below throw until then. */
  get isStarted(): boolean {
    return this.#apis !== undefined;
  }

  get clusterId(): ClusterId {
    return this.#member?.state.clusterId ?? 0n;
  }

  get id(): MemberId {
    return this.member.id;
  }

  get member(): Member {
    return started(this.#member);
  }

  get hub(): WatchHub {
    return started(this.#apis).hub;
  }

  get kv(): KvApi {
    return started(this.#apis).kv;
  }

  get lease(): LeaseApi {
    return started(this.#apis).lease;
  }

  get cluster(): ClusterApi {
    return started(this.#apis).cluster;
  }

  /** The v2 API; undefined unless `enableV2` is set. */
  get v2(): V2Api | undefined {
    return this.#apis?.v2;
  }

  get auth(): AuthApi {
    return started(this.#apis).auth;
  }

  get config(): ServerConfig {
    return this.#options.config;
  }

  get clock(): Clock {
    return this.#options.clock;
  }

  /** Publishes this member's name and client URLs, and retries until that succeeds. */
  async #publish(member: Member, clientUrls: readonly string[]): Promise<void> {
    const { name } = this.#options.config;
    const memberAttributes = create(membershippb.AttributesSchema, { name, clientUrls: [...clientUrls] });
    while (!member.stopped) {
      const known = member.view.members.get(member.id);
      try {
        // A joining member finds itself in the state once it has received a snapshot or the log.
        if (known !== undefined && (await member.waitForLeader(member.requestTimeoutMs))) {
          await member.propose({ clusterMemberAttrSet: { memberID: member.id, memberAttributes } }, ITSELF);
          if (member.view.clusterVersion === "") {
            await member.propose({ clusterVersionSet: { ver: CLUSTER_VERSION } }, ITSELF);
          }
          return this.#ready.resolve();
        }
      } catch (error) {
        if (member.stopped) return;
        this.#options.logger.warn("failed to publish local member to cluster", { error });
      }
      await sleep(this.#options.clock, PUBLISH_RETRY_MS);
    }
  }

  async #handOver(member: Member): Promise<void> {
    if (!member.isLeader) return;
    const target = longestConnected(member);
    if (target === undefined) return;
    try {
      await member.transferLeadership(target);
      this.#options.logger.info("leadership transferred", { from: member.id, to: target });
    } catch (error) {
      this.#options.logger.warn("leadership transfer failed", { to: target, error });
    }
  }
}

/** Answers a request of another member. */
async function answerPeer(
  body: Uint8Array,
  { member, lease, cluster }: { member: Member; lease: LeaseApi; cluster: ClusterApi },
): Promise<Uint8Array> {
  const request = decodePeerRequest(body);
  if (request.op === "digest") {
    const { view, diskMs } = member;
    member.peerGate.learn(request.records ?? {});
    return encodePeerJson({ ok: true, digest: view.digests.at(Number(request.id)), diskMs });
  }
  return encodePeerJson(
    await (request.op === "promote" ? cluster.promoteAsLeader(BigInt(request.id)) : lease.asLeader(request)),
  );
}

/** Returns the voter with the longest connection, which is the least likely to stop next (upstream: longestConnected). */
function longestConnected(member: Member): MemberId | undefined {
  let best: MemberId | undefined;
  let bestMs = -1;
  for (const { id } of member.view.members.voters()) {
    const ms = id === member.id ? undefined : member.transport.connectedForMs(id);
    if (ms === undefined || ms <= bestMs) continue;
    best = id;
    bestMs = ms;
  }
  return best;
}

function started<T>(part: T | undefined): T {
  if (part === undefined) throw new EtcdError("ERR_STOPPED", { reason: "not started" });
  return part;
}
