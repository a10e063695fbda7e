import { readFile, realpath } from "node:fs/promises";
import { isIPv4 } from "node:net";
import { setTimeout as delay } from "node:timers/promises";
import { machineAddress } from "@keelson/host/address";
import { replaceFile } from "@keelson/host/files";
import { ifMissing } from "@keelson/host/optional";
import type { Logger } from "@keelson/types";
import { parseEnvironmentFile } from "@keelson/unit";
import type { Config } from "./config.ts";

/** IPv4 addresses of a machine; empty when it has none. */
export interface MachineAddresses {
  /** The address for the other machines of the cluster. */
  readonly private: string;
  /** The address of the interface with the default route. */
  readonly public: string;
}

/** Time at boot for which fleetd waits for a first address, since units read the file when they start. */
const ADDRESS_WAIT_MS = 20_000;
const ADDRESS_POLL_MS = 100;
const MARK = "# Written by fleetd. To replace the next line, change it or set the variable elsewhere in this file: ";

/**
 * Returns the text of /etc/environment with the variables in which Container Linux gave units the addresses of their machine. Lines of an operator stay,
 * and a variable that one of them sets is left out. The comment above a line repeats it, so that a changed line is an operator's.
 *
 * @throws UnitSyntaxError
 */
export function withAddresses(text: string, addresses: MachineAddresses): string {
  const lines = text.replace(/\n$/, "").split("\n");
  const kept = lines.filter((line, i) => !line.startsWith(MARK) && lines[i - 1] !== MARK + line);
  const own = kept.length === 1 && kept[0] === "" ? "" : kept.map((line) => `${line}\n`).join("");
  const taken = new Set(parseEnvironmentFile(own).map(([name]) => name));
  const variables = { COREOS_PRIVATE_IPV4: addresses.private, COREOS_PUBLIC_IPV4: addresses.public };
  const written = Object.entries(variables)
    .filter(([name, address]) => address !== "" && !taken.has(name))
    .map(([name, address]) => `${MARK}${name}=${address}\n${name}=${address}\n`);
  return own + written.join("");
}

/** Writes the addresses to the file, unless it has them. */
export async function writeAddresses(path: string, addresses: MachineAddresses): Promise<void> {
  // The file may be a link. A missing one is created.
  const file = await realpath(path).catch(ifMissing(path));
  const before = await readFile(file, "utf8").catch(ifMissing(""));
  const after = withAddresses(before, addresses);
  if (after !== before) await replaceFile(file, after);
}

/** Writes the machine's addresses to the file of the settings, if they name one. */
export async function publishAddresses(
  { environmentFile, machine }: Pick<Config, "environmentFile" | "machine">,
  logger: Logger,
): Promise<void> {
  if (environmentFile === undefined) return;
  const route = machineAddress();
  const known = isIPv4(machine.publicIp) ? machine.publicIp : route;
  try {
    await writeAddresses(environmentFile, { private: known, public: route || known });
  } catch (error) {
    logger.error("units do not find the machine's addresses in the environment file", { environmentFile, error });
  }
}

/** Returns the settings with the address that the machine gets at boot, if units are to find it in a file. Ends early when `signal` aborts. */
export async function withFirstAddress(config: Config, signal: AbortSignal): Promise<Config> {
  if (config.environmentFile === undefined) return config;
  const endMs = performance.now() + ADDRESS_WAIT_MS;
  let { publicIp } = config.machine;
  while (publicIp === "" && performance.now() < endMs && !signal.aborted) {
    await delay(ADDRESS_POLL_MS);
    publicIp = machineAddress();
  }
  return { ...config, machine: { ...config.machine, publicIp } };
}
