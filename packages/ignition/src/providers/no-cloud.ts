import { isJsonObject } from "@keelson/types";
import { parse } from "yaml";
import { cloudNetworkFiles } from "../core/adapt/cloud-network.ts";
import { labelled, readDisk } from "./disks.ts";
import type { FoundConfig } from "./found.ts";
import { chooseConfig } from "./user-data.ts";

const FILES = ["user-data", "vendor-data", "meta-data", "network-config"] as const;
const PROXMOX = " (Proxmox takes it with --cicustom vendor=STORAGE:snippets/FILE)";

/**
 * Reads the disk of Proxmox, libvirt and cloud-init's NoCloud. It may have no more than a host name and a network: Proxmox writes them, and a `#cloud-config` of its own, into the
 * first files. The configuration of the user is then in `vendor-data`.
 */
export async function fromNoCloud(
  root: string,
  label: string,
  log: (message: string) => void,
): Promise<FoundConfig | undefined> {
  const disk = `the disk ${label}`;
  const found = await readDisk(labelled(root, label), FILES);
  if (found === undefined) return undefined;
  const text = (name: (typeof FILES)[number]) => new TextDecoder().decode(found.get(name));
  /** A fault in these files must not cost the machine its configuration. */
  const read = <T>(name: (typeof FILES)[number], use: (text: string) => T): T | undefined => {
    try {
      return use(text(name));
    } catch (error) {
      log(`ignoring ${name} on ${disk}: ${error instanceof Error ? error.message : String(error)}`);
      return undefined;
    }
  };
  const hostname = read("meta-data", hostnameOf);
  const network = read("network-config", (content) =>
    cloudNetworkFiles(content, (problem) => log(`network-config on ${disk}: ${problem}`)),
  );
  const files = (network ?? []).map((file) => ({ path: `/etc/systemd/network/${file.name}`, content: file.text }));
  const candidates = (["user-data", "vendor-data"] as const).map(
    (name) => [`${name} on ${disk}`, found.get(name)] as const,
  );
  const config = chooseConfig(candidates, log, PROXMOX);
  if (config === undefined && hostname === undefined && files.length === 0) return undefined;
  return {
    from: disk,
    ...config,
    hostname,
    ...(files.length === 0 ? {} : { files }),
  };
}

function hostnameOf(text: string): string | undefined {
  const values: unknown = parse(text);
  const name = isJsonObject(values) ? values["local-hostname"] : undefined;
  return typeof name === "string" && name !== "" ? name : undefined;
}
