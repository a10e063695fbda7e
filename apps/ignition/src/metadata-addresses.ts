import { readFileSync } from "node:fs";

/** Returns the URL of each cloud's metadata service, from the list in the image. */
export function readMetadataAddresses(): Record<string, string> {
  const hosts = JSON.parse(readFileSync("/usr/lib/keelson/metadata.json", "utf8")) as Record<string, string>;
  return Object.fromEntries(Object.entries(hosts).map(([cloud, host]) => [cloud, `http://${host}`]));
}
