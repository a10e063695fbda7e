import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { etcdEnv, fleetEnv, mtlsSettings, type NodeAddress, networkFile } from "../node-config.ts";
import type { HostLink } from "./cards.ts";

/** Machine to be configured. */
export interface ConfiguredMachine {
  readonly node: NodeAddress;
  readonly nodes: readonly NodeAddress[];
  /** MAC addresses of its two network interfaces. */
  readonly mac: { readonly peer: string; readonly host: string };
  readonly link: HostLink;
  /** Further files by fw_cfg name. */
  readonly config: Readonly<Record<string, string>> | undefined;
  /** Whether the machine gets a configuration for its first boot, as people's own machines do, instead of settings of the harness. */
  readonly isConfigured: boolean;
  /** Returns the configuration of a machine in a cluster with mTLS that has these files, too. */
  readonly mtls?: ((files: Readonly<Record<string, string>>) => Promise<string>) | undefined;
}

const ENV = "opt/keelson/";
const NETWORK = "opt/io.systemd.credentials/network.network.";

/** Writes the fw_cfg files of a machine (see image/README.md) and returns their paths by name. */
export async function writeFwCfg(directory: string, machine: ConfiguredMachine): Promise<Record<string, string>> {
  const { node, nodes, mac, link } = machine;
  const hostSide = [node.hostAddress, ...(link.kind === "tap" ? [link.network.serviceSideAddress] : [])];
  const { etcd, fleet, routes }: { etcd?: string; fleet: string; routes: string } =
    machine.mtls === undefined
      ? { etcd: etcdEnv(node, nodes), fleet: fleetEnv(node, nodes), routes: "" }
      : mtlsSettings(node, nodes);
  const own = {
    ...(etcd === undefined ? {} : { "opt/keelson/etcd.env": etcd }),
    "opt/keelson/fleet.env": fleet,
    ...machine.config,
    [`${NETWORK}10-peer`]: networkFile(mac.peer, [`${node.peerAddress}/24`]) + routes,
  };
  const host = {
    // The host may have another network at the next start.
    [`${NETWORK}11-host`]: networkFile(
      mac.host,
      hostSide.map((address) => `${address}/24`),
    ),
    "opt/keelson/debug": "1\n",
  };
  const configure = machine.mtls ?? (machine.isConfigured ? ignitionConfig : undefined);
  const passed = configure === undefined ? own : { "opt/com.coreos/config": await configure(byPath(own)) };
  const files: Record<string, string> = {};
  for (const [name, content] of Object.entries({ ...passed, ...host })) {
    const file = join(directory, name.slice(name.lastIndexOf("/") + 1));
    await writeFile(file, content, { mode: 0o600 });
    files[name] = file;
  }
  return files;
}

/** Returns settings by the paths that they have on a machine's disk. */
function byPath(settings: Readonly<Record<string, string>>): Record<string, string> {
  const pathOf = (name: string) =>
    name.startsWith(NETWORK)
      ? `/etc/systemd/network/${name.slice(NETWORK.length)}.network`
      : `/etc/keelson/${name.slice(ENV.length)}`;
  return Object.fromEntries(Object.entries(settings).map(([name, text]) => [pathOf(name), text]));
}

/** Returns a configuration that writes these files. */
function ignitionConfig(texts: Readonly<Record<string, string>>): string {
  const files = Object.entries(texts).map(([path, text]) => ({
    path,
    mode: 0o644,
    contents: { source: `data:,${encodeURIComponent(text)}` },
  }));
  return JSON.stringify({ ignition: { version: "3.4.0" }, storage: { files } });
}
