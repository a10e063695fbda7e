// Tells whether an interface or an address range means Docker's containers or ours. These functions are pure.
import type { DockerNetwork } from "./inventory.ts";

type Network = Pick<DockerNetwork, "bridge" | "subnets">;

/** Recognizes the containers of Docker, or those of Keelson, in the words of a rule or a setting. */
export interface Side {
  /** Reports whether an interface or an address range includes some of these containers. */
  readonly names: (word: string) => boolean;
  /** Reports whether some interfaces and ranges together include all of them. */
  readonly covers: (words: readonly string[]) => boolean;
}

function parseRange(text: string): { first: number; last: number } | undefined {
  const toNumber = (address: string) => address.split(".").reduce((sum, part) => 256 * sum + Number(part), 0);
  const [, from, length = "32", to] = /^(\d+(?:\.\d+){3})(?:\/(\d+)|-([\d.]+)|:\d+)?$/.exec(text) ?? [];
  if (from === undefined) return undefined;
  const first = toNumber(from);
  return { first, last: to === undefined ? first + 2 ** (32 - Number(length)) - 1 : toNumber(to) };
}

/** Returns how much of a network an interface or an address range includes. */
function measure(word: string, { bridge, subnets }: Network): "all" | "some" | "none" {
  const range = parseRange(word);
  if (range === undefined) {
    const isBridge = /.[+*]$/.test(word) ? bridge.startsWith(word.slice(0, -1)) : word === bridge;
    return isBridge ? "all" : "none";
  }
  const ranges = subnets.map(parseRange).filter((subnet) => subnet !== undefined);
  if (!ranges.some(({ first, last }) => first <= range.last && range.first <= last)) return "none";
  return ranges.every(({ first, last }) => range.first <= first && last <= range.last) ? "all" : "some";
}

export function describeNetworks(networks: readonly Network[]): Side {
  return {
    names: (word) => networks.some((network) => measure(word, network) !== "none"),
    covers: (words) => networks.every((network) => words.some((word) => measure(word, network) === "all")),
  };
}

/** Stands for all bridges and addresses of Keelson's containers. */
const OURS = describeNetworks([{ bridge: "rkt-project", subnets: ["172.16.0.0/16"] }]);

export const KEELSON: Side = { ...OURS, names: (word) => word.startsWith("rkt") || OURS.names(word) };
