import { isIP } from "node:net";
import { type NetworkInterfaceInfo, networkInterfaces } from "node:os";
import { readKernelFile } from "./proc.ts";

type Interfaces = Readonly<Record<string, readonly NetworkInterfaceInfo[] | undefined>>;

/**
 * Returns the known IPv4 address of the machine while an interface has it, and otherwise that of the interface with the default route. Returns an
 * empty string when there is none.
 */
export function machineAddress(known = ""): string {
  const interfaces = networkInterfaces();
  if (Object.values(interfaces).some((addresses) => addresses?.some(({ address }) => address === known))) return known;
  return chooseAddress(readKernelFile("/proc/net/route"), interfaces);
}

/** Chooses the address from the text of /proc/net/route, in which the default route with the lowest metric is the first. */
export function chooseAddress(routes: string, interfaces: Interfaces): string {
  const name = defaultInterface(routes);
  const found = name === undefined ? Object.values(interfaces).flat() : interfaces[name];
  return found?.find((address) => address?.family === "IPv4" && !address.internal)?.address ?? "";
}

/** Returns the interface of the first default route in /proc/net/route. */
export function defaultInterface(routes: string): string | undefined {
  const rows = routes.split("\n").map((line) => line.split("\t"));
  // A VPN such as OpenVPN adds a route to 0.0.0.0/1, with another mask, and its address is of no use to other machines.
  return rows.find(([, destination, , , , , , mask]) => destination === "00000000" && mask === "00000000")?.[0];
}

/** Reports whether no interface of this machine has an IP address. The address is then either translated or outdated. */
export function isForeignAddress(host: string): boolean {
  return (
    isIP(host) !== 0 && !Object.values(networkInterfaces()).some((all) => all?.some(({ address }) => address === host))
  );
}
