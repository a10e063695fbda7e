import { readFile } from "node:fs/promises";
import { type Digest, formatReference, type ImageReference, PlatformError } from "@keelson/oci";
import { formatErrorChain, parseJsonObject } from "@keelson/types";
import type { PullSecurity, RegistryClient } from "../registry/client.ts";
import type { Endpoint } from "../registry/endpoint.ts";
import { RegistryError } from "../registry/errors.ts";
import { StoreFullError } from "../store/errors.ts";
import { type Pace, ServerClient, SlowServerError } from "./server-client.ts";
import { ClusterSources, type ClusterTls, formatClusterRepository, PUSHED_REGISTRY } from "./sources.ts";

const PACE: Pace = { windowMs: 10_000, bytesMin: 1 << 20 };
/** For a slow server that has turned out to be the only source. */
const PATIENT_PACE: Pace = { windowMs: 60_000, bytesMin: 16 << 10 };

/** An image, and the registry or server from which to read it. */
export interface PullSource {
  readonly client: RegistryClient;
  readonly endpoint: Endpoint;
  readonly reference: ImageReference;
}

/** Options of {@link pullFromAnySource}. */
export interface ClusterPull extends Partial<PullSecurity> {
  /** The client for the image's own registry. */
  readonly client: RegistryClient;
  readonly reference: ImageReference;
  readonly servers: readonly string[];
  readonly tls?: ClusterTls | undefined;
  /** Whether the caller already has an image of this name, which a server's older copy of the tag must not replace. */
  readonly isUpdate: boolean;
  readonly signal?: AbortSignal | undefined;
  readonly onWarning?: ((text: string) => void) | undefined;
  readonly pace?: Pace;
}

/** Returns the servers that fleetd lists for an image. There are none if the file is missing or unreadable. */
export async function findServers(
  path: string | undefined,
  reference: ImageReference,
): Promise<Pick<ClusterPull, "servers" | "tls">> {
  const text = path === undefined ? "" : await readFile(path, "utf8").catch(() => "");
  const { data } = ClusterSources.safeParse(parseJsonObject(text));
  return { servers: data?.images[formatReference(reference)] ?? [], tls: data?.tls };
}

/**
 * Calls `use` with each server, and then with the registry, until one call succeeds. The registry decides what a tag means, unless it fails.
 *
 * @throws the registry's error, as without servers
 */
export async function pullFromAnySource<T extends object>(
  pull: ClusterPull,
  use: (source: PullSource) => Promise<T>,
): Promise<T> {
  const { client, reference, servers, signal, pace = PACE } = pull;
  const useRegistry = async () => {
    if (reference.registry === PUSHED_REGISTRY)
      throw new RegistryError("not-found", `no server that answers has the pushed image ${formatReference(reference)}`);
    return await client.anywhere(reference, pull, (endpoint) => use({ client, endpoint, reference }));
  };
  if (servers.length === 0) return await useRegistry();
  // Throws if this machine blocks the registry.
  client.endpoints(reference);
  const { digest, refusal } = await resolveTag(pull, pace.windowMs);
  const repository = formatClusterRepository(reference);
  const slow = new Set<string>();
  const useServers = async (origins: readonly string[], required: Pace): Promise<T | undefined> => {
    for (const origin of origins) {
      const endpoint = { origin, repository, verifyTls: true, credentialHost: "", isMirror: true };
      try {
        using server = await ServerClient.open(pull.tls, required);
        await server.awaitImage(endpoint, digest ?? reference.tag ?? "latest", signal);
        return await use({ client: server, endpoint, reference: { ...reference, digest } });
      } catch (error) {
        // Every other source would end in the same way.
        if (signal?.aborted === true || error instanceof StoreFullError || error instanceof PlatformError) throw error;
        if (error instanceof SlowServerError) slow.add(origin);
        if (!(error instanceof RegistryError && error.problem === "not-found"))
          pull.onWarning?.(`skipped the cluster's copy at ${origin}: ${formatErrorChain(error)}`);
      }
    }
    return undefined;
  };
  const copied = await useServers(digest === undefined && pull.isUpdate ? [] : servers, pace);
  if (copied !== undefined) return copied;
  try {
    if (refusal !== undefined) throw refusal;
    return await useRegistry();
  } catch (error) {
    const late = await useServers([...slow], PATIENT_PACE);
    if (late === undefined) throw error;
    return late;
  }
}

/** Returns the digest of an image, or the registry's error, or neither if the registry does not answer in time. */
async function resolveTag(pull: ClusterPull, timeoutMs: number): Promise<{ digest?: Digest; refusal?: RegistryError }> {
  const { client, reference } = pull;
  if (reference.digest !== undefined) return { digest: reference.digest };
  const late = AbortSignal.timeout(timeoutMs);
  const signal = AbortSignal.any([late, pull.signal ?? late]);
  try {
    return { digest: await client.anywhere(reference, pull, (at) => client.digestOf(reference, at, signal)) };
  } catch (error) {
    if (late.aborted) return {};
    if (error instanceof RegistryError) return { refusal: error };
    throw error;
  }
}
