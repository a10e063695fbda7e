// The ports that a unit file opens on the machine of a replica, as opposed to those of the ingress.
import type { ContainerFacts, PublishedPort } from "@keelson/service-records/schemas";

/** Reads a word of a container's command line, such as `--port=80-tcp:8000`. */
export function parsePortWord(raw: string): Required<PublishedPort> | undefined {
  const found = /^"?--port=(?<target>[^:]*-(?<protocol>\w+)):(?:0\.0\.0\.0:)?(?<address>[^"]+)/.exec(raw)?.groups;
  if (found?.["target"] === undefined) return undefined;
  return { port: `${found["address"]}/${found["protocol"]}`, target: found["target"] };
}

export const formatPortWord = ({ port, target }: Required<PublishedPort>): string =>
  `--port=${target}:${port.replace(/\/\w+$/, "")}`;

/** Adds the container's port to each of the ports that a unit requires. */
export function listPublished(ports: readonly string[] = [], container?: ContainerFacts): PublishedPort[] {
  const words = container?.words.map(({ raw }) => parsePortWord(raw)) ?? [];
  return ports.map((port) => words.find((word) => word?.port === port) ?? { port });
}

/** Reports whether publishing a port admits nobody for whom none of the `open` ports is reachable. */
export function isAlreadyOpen({ port }: PublishedPort, open: readonly PublishedPort[]): boolean {
  if (/^(?:127\.|\[::1\])/.test(port)) return true;
  const onAllAddresses = port.replace(/.*:/, "");
  return open.some((one) => one.port === port || one.port === onAllAddresses);
}
