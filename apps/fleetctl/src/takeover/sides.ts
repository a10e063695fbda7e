// Tells whether an interface or an address range means Docker's containers or ours. These functions are pure.
import type { DockerNetwork } from "./inventory.ts";

/** Stands for the bridges and the addresses of Keelson's containers. */
const OURS = { bridge: "rkt-project", subnet: "172.16.0.0/16" };

function parseRange(text: string): { first: number; last: number } | undefined {
  const toNumber = (address: string) => address.split(".").reduce((sum, part) => 256 * sum + Number(part), 0);
  const [, from, length = "32", to] = /^(\d+(?:\.\d+){3})(?:\/(\d+)|-([\d.]+)|:\d+)?$/.exec(text) ?? [];
  if (from === undefined) return undefined;
  const first = toNumber(from);
  return { first, last: to === undefined ? first + 2 ** (32 - Number(length)) - 1 : toNumber(to) };
}

export function isInterface(word: string, bridge: string): boolean {
  return /.[+*]$/.test(word) ? bridge.startsWith(word.slice(0, -1)) : word === bridge;
}

function isOfNetworks(word: string, networks: readonly Pick<DockerNetwork, "bridge" | "subnets">[]): boolean {
  const range = parseRange(word);
  if (range === undefined) return networks.some(({ bridge }) => isInterface(word, bridge));
  const subnets = networks.flatMap((network) => network.subnets).map(parseRange);
  return subnets.some((subnet) => subnet !== undefined && subnet.first <= range.last && range.first <= subnet.last);
}

function isOurs(word: string): boolean {
  const range = parseRange(word);
  const own = parseRange(OURS.subnet);
  if (range === undefined || own === undefined) return isInterface(word, OURS.bridge);
  return range.first <= own.first && own.last <= range.last;
}

/** Recognizes the containers of Docker, or those of Keelson, in the words of a rule or a setting. */
export interface Side {
  /** Reports whether an interface or an address range includes some of these containers. */
  readonly names: (word: string) => boolean;
  /** Reports whether it includes all of them. */
  readonly covers: (word: string) => boolean;
}

export const KEELSON: Side = {
  names: (word) => word.startsWith("rkt") || isOfNetworks(word, [{ bridge: OURS.bridge, subnets: [OURS.subnet] }]),
  covers: isOurs,
};

export function describeDocker(networks: readonly DockerNetwork[]): Side {
  const names = (word: string) => isOfNetworks(word, networks);
  return { names, covers: names };
}
