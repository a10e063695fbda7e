import { join } from "node:path";
import { ETCD_PORT, httpsUrl, TOOLS, variablesOf } from "@keelson/admin-client/places";
import { FILES, type State } from "@keelson/trust";
import type { MemberStart } from "./core/member.ts";
import { ETCD_SOCKET, type Layout, PEER_PORT, peerUrl } from "./layout.ts";

export const OWN_MEMBER = `unix://${ETCD_SOCKET}`;

/** Returns the settings of the machine's etcd member. They take precedence over the operator's. */
export function memberVariables(
  layout: Layout,
  { name, id, tlsMode }: State,
  host: string,
  start: MemberStart,
  { peers, hasMoved }: { readonly peers: string | undefined; readonly hasMoved: boolean },
): Record<string, string> {
  const mtls = { ETCD_TRUST_DIRECTORY: layout.member, ETCD_LOCAL_SOCKET: ETCD_SOCKET };
  // While clients need no certificate, the member listens only where it did before.
  if (tlsMode !== undefined && tlsMode.phase !== "required") return mtls;
  return {
    ...mtls,
    ETCD_NAME: name,
    ETCD_LISTEN_CLIENT_URLS: httpsUrl("0.0.0.0", ETCD_PORT),
    ETCD_ADVERTISE_CLIENT_URLS: httpsUrl(host, ETCD_PORT),
    ETCD_LISTEN_PEER_URLS: httpsUrl("0.0.0.0", PEER_PORT),
    // A member with data ignores these URLs, but refuses to start if they are exactly those of another member, whose address this machine may have now.
    ETCD_INITIAL_ADVERTISE_PEER_URLS: [host, ...(hasMoved ? ["localhost"] : [])].map(peerUrl).join(","),
    // It tries these URLs when those of its data do not answer.
    ETCD_INITIAL_CLUSTER: peers ?? (start.kind === "joined" ? start.initialCluster : `${name}=${peerUrl(host)}`),
    ETCD_INITIAL_CLUSTER_STATE: start.kind === "first" ? "new" : "existing",
    ETCD_INITIAL_CLUSTER_TOKEN: id,
  };
}

/** Returns the client URLs of the servers other than this machine. */
export function otherMembers({ servers }: State, host: string): string[] {
  return servers
    .filter((server) => server.host !== host)
    .map((server) => httpsUrl(server.host, ETCD_PORT))
    .sort();
}

/** Returns the files with which programs that run as root prove to be this machine. */
function machineFiles({ trust }: Layout) {
  return { ca: join(trust, FILES.caBundle), cert: join(trust, FILES.machine), key: join(trust, FILES.machine) };
}

/** Returns the same as the options of a TLS client. */
export function machineTls(layout: Layout) {
  const { ca: caFile, cert: certFile, key: keyFile } = machineFiles(layout);
  return { caFile, certFile, keyFile };
}

/** Returns the settings with which the reboot coordinator, etcdctl and locksmithctl reach etcd. */
export function clientVariables(
  layout: Layout,
  state: State,
  host: string,
  coordinator: "updated" | "locksmithd",
): Record<string, string> {
  const isServer = state.role === "server";
  const endpoints = isServer ? [OWN_MEMBER] : otherMembers(state, host);
  const files = machineFiles(layout);
  const updated = {
    prefix: "UPDATED_LOCK_ETCD_",
    endpoint: "ENDPOINTS",
    files: { ca: "CAFILE", cert: "CERTFILE", key: "KEYFILE" },
  };
  const tools = {
    ...variablesOf(TOOLS.etcdctl, endpoints, files),
    ...variablesOf(TOOLS.locksmithctl, endpoints, files),
  };
  if (coordinator === "locksmithd")
    return { ...tools, ...variablesOf({ ...TOOLS.locksmithctl, prefix: "LOCKSMITHD_" }, endpoints, files) };
  return {
    ...tools,
    ...variablesOf(updated, endpoints, files),
    ...(isServer ? { UPDATED_HEALTH_ETCD_ENDPOINT: OWN_MEMBER } : { UPDATED_HEALTH_BUILTIN: "systemd,fleetd" }),
  };
}

/** Formats an environment file. @throws Error for a value that would be more than a value, such as an address from another machine */
export function formatVariables(variables: Readonly<Record<string, string>>): string {
  const lines = Object.entries(variables).map(([name, value]) => {
    if (/[^\w./:,=@+[\]-]/.test(value)) throw new Error(`${name} cannot be ${JSON.stringify(value)}`);
    return `${name}=${value}\n`;
  });
  return `# Written by fleetd.\n${lines.join("")}`;
}
