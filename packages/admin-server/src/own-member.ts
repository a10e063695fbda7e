import type { Status } from "@keelson/admin-client/calls";
import { EtcdClient } from "@keelson/etcd-client";
import { gauge } from "@keelson/fleet/internal";
import { OWN_MEMBER } from "./variables.ts";

const ANSWER_MS = 3_000;

/** Observes this machine's etcd member over one lasting connection. */
export class OwnMember implements AsyncDisposable {
  /** The share of the quota that was in use when the member last answered. */
  usedShare = 0;
  /** The size of the member in the text format of Prometheus, so that the alert on it needs no further scrape job. Empty on a worker, and while the member is down. */
  metrics = "";
  #client: EtcdClient | undefined;

  /** Returns the state of the member. Never rejects. */
  async ask(signal?: AbortSignal): Promise<{ state: Status["etcd"]; isFull?: boolean }> {
    const client = (this.#client ??= new EtcdClient({ endpoints: [OWN_MEMBER] }));
    const status = await client.cluster.status(OWN_MEMBER, { timeoutMs: ANSWER_MS, signal }).catch(() => undefined);
    if (status === undefined) {
      this.metrics = "";
      // A client whose connection has failed pauses before it reconnects, and would report a member as down that has just started.
      if (this.#client === client && signal?.aborted !== true) await this[Symbol.asyncDispose]();
      return { state: "down" };
    }
    const { dbSize, dbSizeQuota = 0, leader, memberId, isLearner, errors } = status;
    if (dbSizeQuota > 0) this.usedShare = dbSize / dbSizeQuota;
    this.metrics =
      gauge("fleet_etcd_size_bytes", "Size of the database of this server's etcd member.", [[{}, dbSize]]) +
      gauge("fleet_etcd_quota_bytes", "Size at which etcd refuses writes.", [[{}, dbSizeQuota || undefined]]);
    if (leader === 0n) return { state: "no leader" };
    const state = isLearner ? "learner" : leader === memberId ? "leader" : "follower";
    return { state, isFull: errors.some((alarm) => alarm.includes("NOSPACE")) };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const client = this.#client;
    this.#client = undefined;
    await client?.[Symbol.asyncDispose]();
  }
}
