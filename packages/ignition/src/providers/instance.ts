import { formatErrorChain } from "@keelson/types";
import { cloudNetworkFiles } from "../core/adapt/cloud-network.ts";
import type { Cloud } from "../core/clouds.ts";
import { hostNameOf, type Lookup, sshKeysOf, valuesOf } from "../core/instance.ts";
import type { FoundConfig } from "./found.ts";

/** A machine with a configuration can do without these, so it waits only this long for them. */
export const OPTIONAL_MS = 120_000;
const KEYS_MAX = 256;

/** Returns the text at a path of a service or disk; empty if there is none. */
export type ReadText = (lookup: Lookup) => Promise<string>;

/** Reads what a cloud knows of a machine beside its configuration. What cannot be read is left out with a message. */
export async function readInstance(
  cloud: Cloud,
  read: ReadText,
  log: (message: string) => void,
): Promise<Pick<FoundConfig, "hostname" | "sshKeys" | "files">> {
  const optional = <T>(what: string, values: Promise<readonly T[]>) =>
    values.catch((error: unknown) => {
      log(`ignoring ${what} of ${cloud.name}: ${formatErrorChain(error)}`);
      return [];
    });
  const keys = await Array.fromAsync(cloud.keys, (lookup) => optional("SSH keys", lookUp(lookup, read)));
  const sshKeys = sshKeysOf(keys.flat());
  const [name] = await optional("the host name", lookUp(cloud.hostname, read));
  const files = await optional("the network", readNetwork(cloud, read, log));
  const hostname = hostNameOf(name);
  return { ...(hostname && { hostname }), ...(sshKeys.length > 0 && { sshKeys }), ...(files.length > 0 && { files }) };
}

async function lookUp(lookup: Lookup, read: ReadText): Promise<string[]> {
  const { path, each, unless = [] } = lookup;
  for (const paths of unless) if (await isSwitchedOn(paths, read)) return [];
  const answer = await read(lookup);
  if (each === undefined) return valuesOf(answer, lookup);
  // Lines such as `0=laptop` or `0/`.
  const names = answer.match(/^[\w-]+/gm) ?? [];
  return await Array.fromAsync(names.slice(0, KEYS_MAX), (name) => read({ path: path + name + each }));
}

/** Reads the first of these paths that has a value. */
async function isSwitchedOn(paths: readonly string[], read: ReadText): Promise<boolean> {
  for (const path of paths) {
    const value = (await read({ path })).trim();
    if (value !== "") return /^(?:true|t|yes|y|1)$/i.test(value);
  }
  return false;
}

async function readNetwork({ network }: Cloud, read: ReadText, log: (message: string) => void) {
  if (network === undefined) return [];
  const { path, translate } = network;
  const text = await read({ path });
  const files =
    text === "" ? [] : cloudNetworkFiles(translate?.(text) ?? text, (problem) => log(`${path}: ${problem}`));
  return files.map((file) => ({ path: `/etc/systemd/network/${file.name}`, content: file.text }));
}
