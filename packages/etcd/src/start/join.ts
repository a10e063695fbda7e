import { setTimeout as pause } from "node:timers/promises";
import { parseHostUrl } from "@keelson/host/host-url";
import { HttpClient, readBody } from "@keelson/host/http";
import { TlsClient } from "@keelson/tls";
import { hexId } from "@keelson/types";
import type { RemoteCluster, ServerConfig } from "../config.ts";
import { ConfigError } from "../core/errors.ts";
import type { MemberInfo } from "../core/membership.ts";
import { IS_UPSTREAM, isSecure, type PeerConnect, socketPathOf } from "../transport/dial.ts";
import { sameUrls } from "../transport/peer-urls.ts";

const TIMEOUT_MS = 5_000;
const NEW_TIMEOUT_MS = 1_000;
/** Timeout for resolving the names in peer URLs, as upstream. */
const RESOLVE_TIMEOUT_MS = 30_000;
/** Time that the other members have to answer after the first answer. */
const MORE_ANSWERS_MS = 300;
const BODY_BYTES_MAX = 1 << 20;

/** Returns the response to `GET /members` on a peer URL, which joining members request. */
export function membersJson(clusterId: bigint, members: readonly MemberInfo[]): string {
  return JSON.stringify({ clusterId: hexId(clusterId), members: members.map((m) => ({ ...m, id: hexId(m.id) })) });
}

/**
 * Requests the list of members from all others of `initialCluster` in parallel, and returns the most recent one.
 * @throws ConfigError if no member answers
 */
export async function fetchRemoteCluster(config: ServerConfig, connect?: PeerConnect): Promise<RemoteCluster> {
  const others = [...config.initialCluster].filter(([name]) => name !== config.name).flatMap(([, urls]) => urls);
  // The first members of a new cluster get no answer, and should not wait long for one.
  const timeoutMs = config.initialClusterState === "new" ? NEW_TIMEOUT_MS : TIMEOUT_MS;
  const answers: RemoteCluster[] = [];
  const failures: string[] = [];
  const upstream: string[] = [];
  const first = Promise.withResolvers<void>();
  const ask = async (url: string) => {
    try {
      const answer = parse(await fetchMembers(url, timeoutMs, connect));
      if (answer === undefined) return void upstream.push(url);
      answers.push(answer);
      first.resolve();
    } catch (error) {
      failures.push(`${url}: ${error instanceof Error ? error.message : String(error)}`);
    }
  };
  // A host that is down must not delay the answers of the others.
  const late = first.promise.then(() => pause(MORE_ANSWERS_MS, undefined, { ref: false }));
  await Promise.race([Promise.all(others.map(ask)), late]);
  const known = ({ members }: RemoteCluster) => members.filter(isBootstrapped).length;
  const best = answers.toSorted((a, b) => known(b) - known(a))[0];
  if (best !== undefined) return best;
  if (upstream[0] !== undefined) {
    throw new ConfigError(
      `${upstream[0]} ${IS_UPSTREAM}. Run "etcdctl member remove" for the member that you added, since it counts for the ` +
        'quorum. "etcdutl migrate-from --help" explains how to move the cluster',
    );
  }
  throw new ConfigError(
    `cannot fetch cluster info from peer urls: could not retrieve cluster information from the given URLs (${failures.join("; ") || "none given"})`,
  );
}

/** Returns the member with these peer URLs. Host names are resolved if no member has the same text. */
export async function findByUrls<M extends Pick<MemberInfo, "peerUrls">>(
  members: readonly M[],
  peerUrls: readonly string[],
): Promise<M | undefined> {
  const found = Promise.withResolvers<M | undefined>();
  const done = new AbortController();
  const signal = AbortSignal.any([done.signal, AbortSignal.timeout(RESOLVE_TIMEOUT_MS)]);
  const compare = async (m: M) => {
    if (await sameUrls(m.peerUrls, peerUrls, { signal })) found.resolve(m);
  };
  // Does not wait for names of other members that do not resolve.
  Promise.all(members.map(compare)).then(() => found.resolve(undefined), found.reject);
  return found.promise.finally(() => done.abort());
}

/** Reports whether a member has run before, and so has published its URLs (upstream: server/etcdserver/cluster_util.go isMemberBootstrapped). */
export function isBootstrapped({ clientUrls }: Pick<MemberInfo, "clientUrls">): boolean {
  return clientUrls.length > 0;
}

interface MembersJson {
  readonly clusterId: string;
  readonly members: readonly (Omit<MemberInfo, "id"> & { readonly id: string })[];
}

/** Decodes {@link membersJson}. Returns undefined for the response of upstream's etcd, which is a list. */
function parse(text: string): RemoteCluster | undefined {
  const raw = JSON.parse(text) as MembersJson | readonly unknown[];
  if (!("clusterId" in raw)) return undefined;
  const id = (hex: string) => BigInt(`0x${hex}`);
  return { clusterId: id(raw.clusterId), members: raw.members.map((m) => ({ ...m, id: id(m.id) })) };
}

async function fetchMembers(peerUrl: string, timeoutMs: number, connect: PeerConnect): Promise<string> {
  const socketPath = socketPathOf(peerUrl);
  const path = "/members";
  const parsed = parseHostUrl(peerUrl);
  const url = socketPath === undefined ? new URL(path, parsed?.url) : { socketPath, path, isSecure: isSecure(peerUrl) };
  const connectTls = connect ?? new TlsClient().connect;
  using client = new HttpClient({ env: {}, keepAlive: false, idleMs: timeoutMs, connectTls });
  try {
    const response = await client.send({ url, host: parsed?.host });
    const body = await readBody(response, BODY_BYTES_MAX);
    if (response.status !== 200) throw new Error(`HTTP ${response.status}`);
    return body.toString();
  } catch (error) {
    // The caller names the URL.
    throw (error as Error).cause ?? error;
  }
}
