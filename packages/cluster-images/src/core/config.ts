import type { ImageConfig as OciConfig } from "@keelson/oci";
import { COLLECTIONS, type ImageConfig, PORTS_MAX } from "@keelson/service-records/schemas";

/** Returns what a deploy needs from the configuration of an image. */
export function describeConfig({ run }: OciConfig): ImageConfig {
  const ports = run.exposedPorts.filter(({ protocol }) => protocol === "tcp").map(({ port }) => port);
  return {
    user: run.user,
    dataDirectory: run.env.findLast((one) => one.startsWith("PGDATA="))?.slice("PGDATA=".length),
    volumes: run.volumes.map((path) => path.replace(/\/+$/, "")).filter((path) => path !== ""),
    ports: ports.length === 0 ? undefined : ports.slice(0, PORTS_MAX),
  };
}

/** Returns the same, or undefined if it exceeds the limits of a record. No server could read such a record again. */
export const describeForRecord = (config: OciConfig): ImageConfig | undefined =>
  COLLECTIONS.pushed.shape.imageConfig.safeParse(describeConfig(config)).data;
