// What fleetd and rkt agree on. Every fleetd with services loads this file, so it imports no code for pulls.
import type { ImageReference } from "@keelson/oci";
import * as z from "zod";

/** The file in which fleetd publishes the {@link ClusterSources} of its machine. */
export const CLUSTER_SOURCES_FILE = "/run/fleet/image-sources.json";

/** A server that is still downloading an image answers with status 429, and reports the bytes that it has received in this header. */
export const PROGRESS_HEADER = "keelson-received-bytes";

/** The files with which a machine connects to the servers. */
export interface ClusterTls {
  readonly caFile?: string | undefined;
  readonly certFile?: string | undefined;
  readonly keyFile?: string | undefined;
}

/** Where a machine finds the cluster's copies of its images. */
export interface ClusterSources {
  readonly tls?: ClusterTls | undefined;
  /** The URLs of servers in the order in which to try them, by the full name of an image. */
  readonly images: Readonly<Record<string, readonly string[]>>;
}

export const ClusterSources: z.ZodType<ClusterSources> = z.object({
  tls: z.object({ caFile: z.string(), certFile: z.string(), keyFile: z.string() }).partial().optional(),
  images: z.record(z.string(), z.array(z.string())),
});

/** Returns the repository under which servers offer an image. A repository cannot contain a colon, so `host:5000/app` becomes `host-5000/app`. */
export function formatClusterRepository({ registry, repository }: ImageReference): string {
  return `${registry.replaceAll(/[[\]:]+/g, "-").replaceAll(/^-|-$/g, "")}/${repository}`;
}

/** The registry in the names of images that were pushed into the cluster. No such host exists: only the cluster's servers have these images. */
export const PUSHED_REGISTRY = "fleet.internal";

export const isPushed = (image: string): boolean => image.startsWith(`${PUSHED_REGISTRY}/`);
