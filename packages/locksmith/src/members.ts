import { lookup } from "node:dns/promises";
import { networkInterfaces } from "node:os";
import { StoreUnavailableError } from "@keelson/coordination";
import { type ClusterMember, type EtcdClient, parseEndpoint } from "@keelson/etcd-client";
import { probeTcp } from "@keelson/host/tcp";
import { fullHexId, type MemberId } from "@keelson/types";
import type { MemberHealth } from "./core/quorum.ts";
import type { QuorumSource } from "./locker.ts";

/** Options of {@link EtcdMembers}. */
export interface EtcdMembersOptions {
  /** Client of the cluster, for its member list. */
  readonly client: EtcdClient;
  /** Connects to a single member; closed after use. */
  readonly connect: (endpoints: readonly string[]) => EtcdClient;
  /** Name of the member on this machine, if there is one. */
  readonly selfName?: string | undefined;
  /** Client URL of the member on this machine, if there is one, such as `http://127.0.0.1:2379`. */
  readonly selfEndpoint?: string | undefined;
  /** Endpoints of the cluster. Without `selfEndpoint`, the first one on this machine replaces it. */
  readonly endpoints?: readonly string[] | undefined;
}

/** As for `etcdctl endpoint health`. It includes the TLS handshake. */
const PROBE_MS = 5_000;

/**
 * Checks every member of an etcd cluster by a linearizable read. Members that this machine does not reach at their client URLs
 * only have to accept connections from peers.
 */
export class EtcdMembers implements QuorumSource {
  readonly #options: EtcdMembersOptions;
  /** Last known member of this machine, for the time while it restarts. */
  #lastSelf: string | undefined;

  constructor(options: EtcdMembersOptions) {
    this.#options = options;
  }

  async look(signal?: AbortSignal): Promise<{ members: MemberHealth[]; self: string | undefined }> {
    const [list, atEndpoint] = await Promise.all([this.#list(signal), this.#atOwnEndpoint(signal)]);
    const members = await Promise.all(list.map((member) => this.#probe(member, signal)));
    const byName = members.find(({ name }) => name !== "" && name === this.#options.selfName);
    // At the endpoint of a gateway or a load balancer several members answer, and none of them need be on this machine.
    const [self, last] = atEndpoint.length > 1 ? [] : [atEndpoint[0], this.#lastSelf];
    this.#lastSelf = self ?? byName?.id ?? (await byPeerUrl(list)) ?? last;
    return { members, self: this.#lastSelf };
  }

  async #list(signal?: AbortSignal): Promise<readonly ClusterMember[]> {
    try {
      return await this.#options.client.cluster.memberList({ signal });
    } catch (cause) {
      signal?.throwIfAborted();
      throw new StoreUnavailableError("cannot read etcd's list of members", false, cause);
    }
  }

  async #probe(member: ClusterMember, signal?: AbortSignal): Promise<MemberHealth> {
    return {
      id: idOf(member),
      name: member.name,
      isVoter: !member.isLearner,
      isHealthy: await this.#isHealthy(member, signal),
    };
  }

  async #isHealthy({ id, clientUrls, peerUrls }: ClusterMember, signal?: AbortSignal): Promise<boolean> {
    if (clientUrls.length === 0) return false;
    using client = this.#client(clientUrls);
    const answers = await Promise.all(clientUrls.map((url) => ask(client.etcd, url, id, signal)));
    if (answers.some((answer) => answer !== undefined)) return answers.includes(true);
    // Such as `http://localhost:2379`, etcd's default. The URLs for peers lead to the member itself.
    return (await Promise.all(peerUrls.map((url) => probeTcp(url, PROBE_MS, signal)))).includes("open");
  }

  /** Returns the ids of the members that answer two connections to the endpoint on this machine. */
  async #atOwnEndpoint(signal?: AbortSignal): Promise<readonly string[]> {
    const endpoint = this.#options.selfEndpoint ?? (await firstOwn(this.#options.endpoints ?? []));
    if (endpoint === undefined) return [];
    const ask = async (): Promise<string[]> => {
      using client = this.#client([endpoint]);
      const status = client.etcd.cluster.status(endpoint, { timeoutMs: PROBE_MS, signal });
      return await status.then(
        ({ memberId }) => [fullHexId(memberId)],
        () => [],
      );
    };
    return [...new Set((await Promise.all([ask(), ask()])).flat())];
  }

  #client(urls: readonly string[]): { readonly etcd: EtcdClient } & Disposable {
    const etcd = this.#options.connect(urls);
    return { etcd, [Symbol.dispose]: () => etcd.close() };
  }
}

/**
 * Asks the member at a URL whether it is healthy. Returns undefined when this machine does not reach the expected member there: another
 * one answers, the server does not accept this client, or a firewall is between them.
 */
async function ask(
  { cluster }: EtcdClient,
  url: string,
  id: MemberId,
  signal?: AbortSignal,
): Promise<boolean | undefined> {
  const limits = { timeoutMs: PROBE_MS, signal };
  const health = cluster.health(url, limits);
  try {
    const { memberId } = await cluster.status(url, limits);
    return memberId === id ? (await health).healthy : undefined;
  } catch (error) {
    if ((await health).healthy) return true;
    const answer = await probeTcp(url, PROBE_MS, signal);
    const hangs = answer === "open" && (error as { code?: unknown }).code === "ERR_DEADLINE_EXCEEDED";
    const isStopped = answer === "refused" && !(await isOwnUrl(url));
    return hangs || isStopped ? false : undefined;
  }
}

function idOf({ id }: ClusterMember): string {
  return fullHexId(id);
}

async function firstOwn(endpoints: readonly string[]): Promise<string | undefined> {
  for (const endpoint of endpoints) if (await isOwnUrl(endpoint)) return endpoint;
  return undefined;
}

/** Returns the id of the only member whose peer URL leads to this machine. */
async function byPeerUrl(list: readonly ClusterMember[]): Promise<string | undefined> {
  const isOwn = await Promise.all(list.map(async ({ peerUrls }) => (await firstOwn(peerUrls)) !== undefined));
  const [own, ...others] = list.filter((_, i) => isOwn[i]);
  return own === undefined || others.length > 0 ? undefined : idOf(own);
}

/** Reports whether a URL of an etcd member leads to this machine and to no other. */
async function isOwnUrl(url: string): Promise<boolean> {
  const { target } = parseEndpoint(url);
  if (target.startsWith("unix:")) return true;
  const host = target.slice(0, target.lastIndexOf(":")).replace(/^\[|\]$/g, "");
  const found = await lookup(host, { all: true }).catch(() => []);
  return found.length > 0 && found.every(({ address }) => isOwnAddress(address));
}

function isOwnAddress(address: string): boolean {
  if (/^127\.|^::1?$|^0\.0\.0\.0$/.test(address)) return true;
  return Object.values(networkInterfaces()).some((all) => all?.some((own) => own.address === address));
}
