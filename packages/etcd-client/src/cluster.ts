import type { DescMessage, DescMethodUnary, MessageInitShape, MessageShape } from "@bufbuild/protobuf";
import {
  AlarmRequest_AlarmAction,
  AlarmType,
  Cluster,
  KV,
  Maintenance,
  type Member,
  type SnapshotResponse,
  type StatusResponse,
} from "@keelson/proto";
import type { Clock, MemberId } from "@keelson/types";
import type { Caller } from "./caller.ts";
import { revisionOf } from "./convert.ts";
import type { Endpoint } from "./endpoint.ts";
import { EtcdError } from "./errors.ts";
import { withJson } from "./json.ts";
import type { CallLimits, ClusterMember, EndpointHealth, MemberStatus } from "./types.ts";

/** Makes membership and maintenance calls. Those about one member take its endpoint. */
export class ClusterClient {
  readonly #caller: Caller;
  readonly #clock: Clock;

  /** @internal */
  constructor(caller: Caller, clock: Clock) {
    this.#caller = caller;
    this.#clock = clock;
  }

  /**
   * Returns the members as the cluster has agreed on them, or with `linearizable: false` as the answering member knows
   * them.
   */
  async memberList(options: CallLimits & { readonly linearizable?: boolean } = {}): Promise<readonly ClusterMember[]> {
    const request = { linearizable: options.linearizable !== false };
    return (await this.#caller.unary("read", Cluster.method.memberList, request, options)).members.map(toMember);
  }

  /** Adds a member. Returns it and the new member list. */
  async memberAdd(
    peerUrls: readonly string[],
    options: CallLimits & { readonly isLearner?: boolean } = {},
  ): Promise<{ member: ClusterMember; members: readonly ClusterMember[] }> {
    const request = { peerURLs: [...peerUrls], isLearner: options.isLearner === true };
    const reply = await this.#caller.unary("write", Cluster.method.memberAdd, request, options);
    if (reply.member === undefined) throw new EtcdError("ERR_RPC", "the reply to MemberAdd names no member");
    return { member: toMember(reply.member), members: reply.members.map(toMember) };
  }

  /** Removes a member, which then stops itself, and returns the others. Refused while the cluster could lose its quorum by it. */
  async memberRemove(id: MemberId, limits: CallLimits = {}): Promise<readonly ClusterMember[]> {
    const reply = await this.#caller.unary("write", Cluster.method.memberRemove, { ID: id }, limits);
    return reply.members.map(toMember);
  }

  /** Replaces the peer URLs of a member. Its client URLs are those that it publishes itself. */
  async memberUpdate(id: MemberId, peerUrls: readonly string[], limits: CallLimits = {}): Promise<void> {
    const request = { ID: id, peerURLs: [...peerUrls] };
    await this.#caller.unary("write", Cluster.method.memberUpdate, request, limits);
  }

  /** Gives a learner a vote, and returns the members. Fails until the learner has nearly all of the leader's log. */
  async memberPromote(id: MemberId, limits: CallLimits = {}): Promise<readonly ClusterMember[]> {
    const reply = await this.#caller.unary("write", Cluster.method.memberPromote, { ID: id }, limits);
    return reply.members.map(toMember);
  }

  /** The client's endpoints, as configured or as of the last {@link sync}. */
  get endpoints(): readonly string[] {
    return this.#caller.pool.all.map((e) => e.url);
  }

  /**
   * Replaces the endpoints by the client URLs of all started voting members, as clientv3's Sync does. If none of them can
   * be reached, the endpoints stay as they are: members often advertise `localhost`. Returns the endpoints.
   */
  async sync(limits: CallLimits = {}): Promise<readonly string[]> {
    const members = await this.memberList(limits);
    const urls = members.filter((m) => m.name !== "" && !m.isLearner).flatMap((m) => m.clientUrls);
    const { pool, requestTimeoutMs } = this.#caller;
    if (urls.length > 0 && (await pool.reaches(urls))) pool.replace(urls, requestTimeoutMs);
    return this.endpoints;
  }

  /** Replaces the endpoints, as clientv3's SetEndpoints does. Watches and leases continue. @throws {EtcdError} ERR_INVALID_ENDPOINT */
  setEndpoints(endpoints: readonly string[]): void {
    if (endpoints.length === 0) throw new EtcdError("ERR_INVALID_ENDPOINT", "no etcd endpoint is given");
    this.#caller.pool.replace(endpoints, this.#caller.requestTimeoutMs);
  }

  /** Returns the status that one member reports. Works without a leader. */
  async status(endpoint: string, limits: CallLimits = {}): Promise<MemberStatus> {
    return toStatus(endpoint, await this.at(endpoint, Maintenance.method.status, {}, limits));
  }

  /** Reports whether a member answers a linearizable read, as `etcdctl endpoint health` does. Never rejects. */
  async health(endpoint: string, limits: CallLimits = {}): Promise<EndpointHealth> {
    const startMs = this.#clock.monotonicMs();
    const took = () => this.#clock.monotonicMs() - startMs;
    try {
      await this.at(endpoint, KV.method.range, { key: new TextEncoder().encode("health") }, limits);
      return { endpoint, healthy: true, tookMs: took(), error: undefined };
    } catch (error) {
      // Permissions are checked after consensus, so the cluster is healthy if it denies the read.
      const denied = error instanceof EtcdError && error.code === "ERR_PERMISSION_DENIED";
      return { endpoint, healthy: denied, tookMs: took(), error: denied ? undefined : (error as Error) };
    }
  }

  /** Transfers the leadership to another voting member. `endpoint` must be that of the leader. */
  async moveLeader(endpoint: string, target: MemberId, limits: CallLimits = {}): Promise<void> {
    await this.at(endpoint, Maintenance.method.moveLeader, { targetID: target }, limits);
  }

  /**
   * Has a member return free space of its database to the file system. An upstream member serves nothing meanwhile; Keelson's needs no
   * defragmentation and does nothing.
   */
  async defragment(endpoint: string, limits: CallLimits = {}): Promise<void> {
    await this.at(endpoint, Maintenance.method.defragment, {}, limits);
  }

  /** Returns the active alarms, by member. */
  async alarms(
    limits: CallLimits = {},
  ): Promise<readonly { memberId: MemberId; alarm: "NONE" | "NOSPACE" | "CORRUPT" }[]> {
    const request = { action: AlarmRequest_AlarmAction.GET, alarm: AlarmType.NONE };
    const reply = await this.#caller.unary("read", Maintenance.method.alarm, request, limits);
    const name = (alarm: number) =>
      alarm === AlarmType.NOSPACE ? "NOSPACE" : alarm === AlarmType.CORRUPT ? "CORRUPT" : "NONE";
    return reply.alarms.map((a) => withJson({ memberId: a.memberID, alarm: name(a.alarm) }));
  }

  /** Makes one unary call to one endpoint, without failover. @throws {EtcdError} */
  async at<I extends DescMessage, O extends DescMessage>(
    url: string,
    method: DescMethodUnary<I, O>,
    request: MessageInitShape<I>,
    limits: CallLimits = {},
  ): Promise<MessageShape<O>> {
    return await this.#caller.at(this.endpoint(url), limits, ({ channel }, options) =>
      channel.unary(method, request, options),
    );
  }

  /**
   * Streams the snapshot of one member: a database that `etcdutl` restores, whose last 32 bytes are the SHA-256 of all
   * bytes before them. There is no timeout; the caller's signal ends it.
   * @throws {EtcdError}
   */
  async *snapshot(url: string, options: { readonly signal?: AbortSignal } = {}): AsyncGenerator<SnapshotResponse> {
    yield* this.#caller.stream(Maintenance.method.snapshot, {}, options, this.endpoint(url));
  }

  /** Returns the connection to one of the client's endpoints. @throws {EtcdError} ERR_INVALID_ENDPOINT @internal */
  endpoint(url: string): Endpoint {
    const found = this.#caller.pool.all.find((e) => e.url === url);
    if (found === undefined) {
      throw new EtcdError("ERR_INVALID_ENDPOINT", `${url} is none of this client's endpoints`, { details: { url } });
    }
    return found;
  }
}

function toMember(m: Member): ClusterMember {
  const { ID: id, name, peerURLs: peerUrls, clientURLs: clientUrls, isLearner } = m;
  return withJson({ id, name, peerUrls, clientUrls, isLearner });
}

function toStatus(endpoint: string, r: StatusResponse): MemberStatus {
  return withJson({
    endpoint,
    memberId: r.header?.memberId ?? 0n,
    clusterId: r.header?.clusterId ?? 0n,
    version: r.version,
    dbSize: Number(r.dbSize),
    dbSizeInUse: Number(r.dbSizeInUse),
    dbSizeQuota: Number(r.dbSizeQuota),
    leader: r.leader,
    revision: revisionOf(r.header),
    raftTerm: Number(r.raftTerm),
    raftIndex: Number(r.raftIndex),
    raftAppliedIndex: Number(r.raftAppliedIndex),
    isLearner: r.isLearner,
    errors: r.errors,
  });
}
