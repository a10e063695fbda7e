import { networkInterfaces } from "node:os";
import { defaultInterface } from "@keelson/host/address";
import { readKernelFile } from "@keelson/host/proc";

/** Finds the IPv4 address of the interface with the default route. Undefined without such a route, and on other systems than Linux. */
export function defaultHost(): string | undefined {
  const name = defaultInterface(readKernelFile("/proc/net/route"));
  const addresses = name === undefined ? [] : (networkInterfaces()[name] ?? []);
  return addresses.find(({ family }) => family === "IPv4")?.address;
}

/**
 * Returns the URLs to advertise. The default names the machine itself, where others cannot reach it: for a member that listens on all
 * addresses, upstream replaces it by the address of the default route (server/embed/config.go, UpdateDefaultClusterFromName).
 */
export function reachableUrls(
  advertised: readonly string[],
  fallback: string,
  listen: readonly string[],
  host: () => string | undefined,
): readonly string[] {
  const port = /^https?:\/\/0\.0\.0\.0:(\d+)$/.exec(listen[0] ?? "")?.[1];
  if (port === undefined || port === "0" || advertised.join(",") !== fallback) return advertised;
  const address = host();
  return address === undefined ? advertised : [`http://${address}:${port}`];
}
