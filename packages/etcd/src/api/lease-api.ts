import type {
  LeaseGrantRequest,
  LeaseGrantResponse,
  LeaseLeasesResponse,
  LeaseRevokeRequest,
  LeaseRevokeResponse,
  LeaseTimeToLiveRequest,
  LeaseTimeToLiveResponse,
} from "@keelson/proto";
import { type LeaseId, type Random, sleep } from "@keelson/types";
import { type Caller, ITSELF } from "../auth/caller.ts";
import { authorizeKeys, authorizeLeaseRead, authorizeLeaseWrite } from "../core/auth/authorize.ts";
import { EtcdError } from "../core/errors.ts";
import { effectiveTtlS } from "../core/lessor.ts";
import { MAX_LEASE_TTL_S } from "../core/validate.ts";
import type { Member } from "../member/member.ts";
import { decodePeerReply, encodePeerJson, type PeerReply, type PeerRequest } from "../peers/peer-requests.ts";

/** Pause before a request to the leader is repeated. It doubles while the same leader fails to serve the request. */
const [RETRY_MIN_MS, RETRY_MAX_MS] = [20, 320];

/** The operations of etcdserverpb.Lease. All methods throw EtcdError. */
export class LeaseApi {
  readonly #member: Member;
  readonly #random: Random;

  constructor(member: Member, random: Random) {
    this.#member = member;
    this.#random = random;
  }

  async grant(req: LeaseGrantRequest, caller: Caller): Promise<LeaseGrantResponse> {
    if (Number(req.TTL) > MAX_LEASE_TTL_S) throw new EtcdError("ERR_LEASE_TTL_TOO_LARGE");
    // Decided before the request enters the log, since members may differ in their election timeouts.
    const ttlS = effectiveTtlS(Number(req.TTL), this.#member.config.electionMs);
    const ID = req.ID === 0n ? this.#newId() : req.ID;
    const outcome = await this.#member.propose({ leaseGrant: { TTL: BigInt(ttlS), ID } }, caller);
    return outcome.response as LeaseGrantResponse;
  }

  async revoke(req: LeaseRevokeRequest, caller: Caller): Promise<LeaseRevokeResponse> {
    return (await this.#member.propose({ leaseRevoke: req }, caller)).response as LeaseRevokeResponse;
  }

  /** Renews a lease and returns its TTL in seconds, or 0 if the lease does not exist. */
  async renew(id: LeaseId, caller: Caller): Promise<number> {
    await this.#member.access.as(caller, (who) => {
      this.#member.view.auth.requireLogin(who);
      authorizeLeaseWrite(this.#member.view, id, who);
    });
    const reply = await this.#atLeader({ op: "lease-renew", id: String(id) });
    return reply.ttl ?? 0;
  }

  async timeToLive(req: LeaseTimeToLiveRequest, caller: Caller): Promise<LeaseTimeToLiveResponse> {
    await this.#member.access.requireLogin(caller);
    const reply = await this.#atLeader({ op: "lease-ttl", id: String(req.ID), keys: req.keys });
    const { view, term } = this.#member;
    const keys = (reply.keys ?? []).map((key) => new Uint8Array(Buffer.from(key, "base64")));
    // Checks exactly the keys of the response: others may have been attached before.
    await this.#member.access.as(caller, (who) => authorizeKeys(view, keys, who));
    return {
      $typeName: "etcdserverpb.LeaseTimeToLiveResponse",
      header: view.header(term),
      ID: req.ID,
      TTL: BigInt(reply.ttl ?? -1),
      grantedTTL: BigInt(reply.grantedTtl ?? 0),
      keys,
    };
  }

  async leases(caller: Caller): Promise<LeaseLeasesResponse> {
    await this.#member.readIndex();
    await this.#member.access.as(caller, (who) => {
      const { view } = this.#member;
      view.auth.requireLogin(who);
      for (const id of view.lessor.ids()) authorizeLeaseRead(view, id, who);
    });
    const { view, term } = this.#member;
    return {
      $typeName: "etcdserverpb.LeaseLeasesResponse",
      header: view.header(term),
      leases: view.lessor.ids().map((ID) => ({ $typeName: "etcdserverpb.LeaseStatus", ID })),
    };
  }

  /** Serves a request as the leader, for this member's clients and for other members. */
  async asLeader(request: PeerRequest): Promise<PeerReply> {
    const { lessor } = this.#member.view;
    if (!this.#member.isLeader || !lessor.primary) return { ok: false, code: "ERR_NOT_LEADER" };
    const id = BigInt(request.id);
    if (request.op === "lease-renew") return this.#renew(id);
    const lease = lessor.get(id);
    if (lease === undefined) return { ok: true, ttl: -1 };
    const keys = request.op === "lease-ttl" && request.keys ? lessor.keysOf(id) : [];
    return {
      ok: true,
      ttl: lessor.remainingS(id, this.#member.leaseNowMs()) ?? -1,
      grantedTtl: lease.ttlS,
      keys: keys.toSorted((a, b) => Buffer.compare(a, b)).map((key) => Buffer.from(key).toString("base64")),
    };
  }

  async #renew(id: LeaseId): Promise<PeerReply> {
    // After a pause (SIGSTOP, a hanging disk) another member may lead and have revoked the lease, so a quorum must confirm the leader.
    if (!this.#member.leadsSteadily) {
      await this.#member.readIndex();
      if (!this.#member.isLeader) return { ok: false, code: "ERR_NOT_LEADER" };
    }
    const renewed = this.#member.renewLease(id);
    if (renewed === "not-primary") return { ok: false, code: "ERR_NOT_LEADER" };
    if (renewed === "not-found") return { ok: true, ttl: 0 };
    if (renewed.clearCheckpoint) {
      // The next leader must not start from the time that was left before this renewal.
      await this.#member.propose({ leaseCheckpoint: { checkpoints: [{ ID: id, remainingTTL: 0n }] } }, ITSELF);
    }
    return { ok: true, ttl: renewed.ttlS };
  }

  /** Sends a request to the leader, and retries while the leader changes. */
  async #atLeader(request: PeerRequest): Promise<Extract<PeerReply, { ok: true }>> {
    const member = this.#member;
    const deadline = member.nowMs() + member.requestTimeoutMs;
    for (let pauseMs = RETRY_MIN_MS; ; ) {
      if (member.stopped) throw new EtcdError("ERR_STOPPED");
      const { leader } = member;
      try {
        const reply = await this.#ask(request, deadline);
        if (reply !== undefined) return reply;
      } catch (error) {
        if (error instanceof EtcdError && error.code !== "ERR_NOT_LEADER") throw error;
        // The leader stopped or changed; the next attempt finds the new one.
      }
      if (member.nowMs() >= deadline) throw new EtcdError(member.leader === 0n ? "ERR_NO_LEADER" : "ERR_TIMEOUT");
      if (member.leader !== leader) pauseMs = RETRY_MIN_MS;
      if (member.leader === 0n) await member.waitForLeader(deadline - member.nowMs());
      else await sleep(member.clock, pauseMs);
      pauseMs = Math.min(2 * pauseMs, RETRY_MAX_MS);
    }
  }

  async #ask(request: PeerRequest, deadlineMs: number): Promise<Extract<PeerReply, { ok: true }> | undefined> {
    const member = this.#member;
    if (member.isLeader) {
      const reply = await this.asLeader(request);
      return reply.ok ? reply : undefined;
    }
    if (member.leader === 0n) return undefined;
    // A slow leader answers the first copy of a request first, so a second copy would only add to its work.
    const reply = await member.askLeader(encodePeerJson(request), deadlineMs - member.nowMs());
    return reply && decodePeerReply(reply);
  }

  #newId(): LeaseId {
    const id = this.#random.u64() & 0x7fff_ffff_ffff_ffffn;
    return id === 0n ? 1n : id;
  }
}
