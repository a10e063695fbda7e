// Compares the ports of a container with those in the Compose file. These functions are pure.
import type { DockerPort } from "./inventory.ts";
import { isLoopback } from "./ports.ts";
import type { Service } from "./situation.ts";

/** Returns the entries of `ports` that publish the same port of the machine, each with its target for that port. */
function findEntries(service: Service, { port, protocol }: DockerPort) {
  const entries: { target: number; address: string | undefined }[] = [];
  for (const item of service.peek("ports")?.items ?? []) {
    const published = item.peek("published")?.text;
    const targets = item.peek("target")?.text;
    const ownProtocol = item.peek("protocol")?.text ?? "tcp";
    if (port === undefined || !published || !targets || ownProtocol !== protocol) continue;
    const [first, last] = parseRange(published);
    const [firstTarget, lastTarget] = parseRange(targets);
    if (port < first || port > last) continue;
    // All ports of a range may lead to a single target.
    const target = Math.min(firstTarget + port - first, lastTarget);
    entries.push({ target, address: item.peek("host_ip")?.text });
  }
  return entries;
}

function parseRange(text: string): [first: number, last: number] {
  const [first, last = first] = text.split("-");
  return [Number(first), Number(last)];
}

const listNumbers = (ports: readonly DockerPort[]): number[] => [
  ...new Set(ports.map(({ port }) => port).filter((port) => port !== undefined)),
];

/** Returns the published ports that the file leads to another port of the container. */
export function listRetargetedPorts(service: Service, ports: readonly DockerPort[]): number[] {
  const isRetargeted = (port: DockerPort) => {
    const entries = findEntries(service, port);
    return entries.length > 0 && entries.every(({ target }) => target !== port.target);
  };
  return listNumbers(ports.filter(isRetargeted));
}

/** Returns the public ports that the file does not have, or has only on loopback or on a part of their addresses. */
export function listClosedPorts(service: Service, ports: readonly DockerPort[]): number[] {
  const isEverywhere = (address = "0.0.0.0") => address === "0.0.0.0" || address === "::";
  const opens = (given: string | undefined, { address }: DockerPort) =>
    isEverywhere(given) || (!isEverywhere(address) && given !== undefined && !isLoopback(given));
  const isClosed = (port: DockerPort) => !findEntries(service, port).some(({ address }) => opens(address, port));
  return listNumbers(ports.filter((port) => !isLoopback(port.address) && isClosed(port)));
}
