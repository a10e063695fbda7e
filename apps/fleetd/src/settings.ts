import { type SettingTable, type SettingTexts, settingsOfEnvironment } from "@keelson/cli";
import { ConfigError } from "@keelson/fleet";

/** All settings: `--agent-ttl`, `FLEET_AGENT_TTL`, `agent_ttl` in fleet.conf. Names and defaults are fleet's (config/config.go). */
export const SETTINGS = {
  verbosity: { kind: "int", fallback: "0", min: 0, max: 10, help: "1 logs details (level debug)" },
  name: {
    kind: "string",
    fallback: "",
    help: "name of this machine in log lines, fleetctl and the web page (default: the host name)",
  },
  etcd_servers: {
    kind: "list",
    fallback: "http://127.0.0.1:2379",
    help: "etcd endpoints, comma-separated or a JSON list",
  },
  etcd_username: { kind: "string", fallback: "", help: "etcd user" },
  etcd_password: { kind: "string", fallback: "", help: "password of the etcd user" },
  etcd_keyfile: { kind: "string", fallback: "", help: "client key for etcd, PEM" },
  etcd_certfile: { kind: "string", fallback: "", help: "client certificate for etcd, PEM" },
  etcd_cafile: { kind: "string", fallback: "", help: "CA bundle that etcd's certificate must come from, PEM" },
  etcd_key_prefix: { kind: "string", fallback: "/_coreos.com/fleet/", help: "prefix of the registry's keys in etcd" },
  etcd_request_timeout: { kind: "duration", fallback: "5s", help: "timeout of a request to etcd" },
  machine_id: { kind: "string", fallback: "", help: "id of this machine (default: /etc/machine-id)" },
  public_ip: {
    kind: "string",
    fallback: "",
    help: "IP address to publish (default: that of the interface with the default route)",
  },
  metadata: { kind: "list", fallback: "", help: "metadata for MachineMetadata= of units, as k=v,k=v" },
  capacity: {
    kind: "string",
    fallback: "",
    help: "what units can reserve, as memory=8G,cpu=4 (default: nine tenths of the memory, and all CPUs)",
  },
  agent_ttl: {
    kind: "duration",
    fallback: "4s",
    min: 2_000, // the shortest lease that etcd grants with its default election timeout
    help: "lifetime of this machine's presence in etcd without a heartbeat; at least 2s",
  },
  restart_grace: {
    kind: "duration",
    fallback: "30s",
    help: "time after SIGTERM during which no other machine takes over the units",
  },
  drain_on_stop: { kind: "bool", fallback: "false", help: "stop all units on SIGTERM, as fleet did" },
  unit_manager: { kind: "string", fallback: "systemd", help: "systemd or embedded" },
  unit_manager_socket: {
    kind: "string",
    fallback: "/run/fleet/unit-manager.sock",
    help: "socket of the embedded unit manager",
  },
  units_directory: {
    kind: "string",
    fallback: "/run/fleet/units/",
    help: "directory of the unit files; fleetd keeps its state beside it",
  },
  state_directory: {
    kind: "string",
    fallback: "",
    help: "directory of the machine's key for secrets (default: /var/lib/fleet, or that of the embedded manager's socket)",
  },
  systemd_user: { kind: "bool", fallback: "false", help: "use the calling user's systemd" },
  listen: {
    kind: "list",
    fallback: "unix:///var/run/fleet.sock",
    help: "addresses of the API: unix:///path, http://host:port, https://host:port; sockets passed by systemd take precedence",
  },
  cert_file: { kind: "string", fallback: "", help: "certificate for https addresses of the API, PEM" },
  key_file: { kind: "string", fallback: "", help: "its key, PEM" },
  trusted_ca_file: {
    kind: "string",
    fallback: "",
    help: "CA bundle that certificates of clients and of other machines must come from, PEM",
  },
  client_crl_file: { kind: "string", fallback: "", help: "revocation list (CRL) for certificates of clients" },
  tls_optional: {
    kind: "bool",
    fallback: "false",
    help: "serve clients with and without TLS on each port, whatever the scheme of its address, to change over",
  },
  trust_directory: {
    kind: "string",
    fallback: "",
    help: "directory for the keys of a machine of Keelson OS in a cluster with mTLS (default: none, it cannot join one)",
  },
  join_file: { kind: "string", fallback: "", help: "file with the token for a cluster with mTLS; it need not exist" },
  advertise_url: {
    kind: "string",
    fallback: "",
    help: "URL of this API for other machines, to read journals (default: the first http or https address of --listen)",
  },
  console: {
    kind: "string",
    fallback: "",
    help: "loopback address of a read-only web page of the cluster, http://127.0.0.1:port (default: none)",
  },
  environment_file: {
    kind: "string",
    fallback: "",
    help: "file that gets COREOS_PRIVATE_IPV4 and COREOS_PUBLIC_IPV4 for units, such as /etc/environment (default: none)",
  },
  token_limit: {
    kind: "int",
    fallback: "100",
    min: 1,
    max: 65_535,
    help: "maximum number of items on a page of the API",
  },
  disable_engine: { kind: "bool", fallback: "false", help: "never schedule units on behalf of the cluster" },
  engine_reconcile_interval: { kind: "string", help: "", ignored: "the engine acts on changes and does not poll" },
  disable_watches: { kind: "string", help: "", ignored: "fleetd always watches etcd" },
  enable_grpc: { kind: "string", help: "", ignored: "machines communicate through etcd v3" },
  verify_units: { kind: "string", help: "", ignored: "fleet itself dropped signed units" },
  authorized_keys_file: { kind: "string", help: "", ignored: "fleet itself dropped signed units" },
} as const satisfies SettingTable;

export type SettingName = keyof typeof SETTINGS;

const NAMES = Object.keys(SETTINGS);

/**
 * Reads `key = value` lines of fleet.conf. `#` and `;` start comments, also after a value that is not quoted. Section headers are
 * ignored. Calls `warn` for a value that such a character may have cut by mistake. Source: rakyll/goini, which fleet 1.0 used.
 *
 * @throws ConfigError
 */
export function parseConfFile(text: string, path: string, warn: (warning: string) => void = () => {}): SettingTexts {
  const texts = new Map<string, string>();
  for (const [i, line] of text.split(/\r?\n/).entries()) {
    const trimmed = line.trim();
    if (trimmed === "" || /^[#;]/.test(trimmed) || /^\[.*\]$/.test(trimmed)) continue;
    const where = `${path}, line ${i + 1}`;
    const at = trimmed.indexOf("=");
    if (at === -1) throw new ConfigError(`${where}: expected key = value`);
    const key = trimmed.slice(0, at).trim().toLowerCase();
    if (!NAMES.includes(key)) throw new ConfigError(`${where}: unknown key ${JSON.stringify(key)}`);
    const given = trimmed.slice(at + 1).trim();
    const value = parseValue(given);
    texts.set(key, value);
    if (/^[^"'#;]*[^\s"'#;][#;]/.test(given)) {
      warn(
        `${where}: ${key} ends before the first "${given[value.length]}"; quote the value if it contains this character`,
      );
    }
  }
  return texts;
}

/** Reads `FLEET_*` variables. As in fleet, an empty one has no effect. @throws ConfigError for an unknown one */
export function parseEnvironment(env: Readonly<Record<string, string | undefined>>): SettingTexts {
  const { texts, unknown } = settingsOfEnvironment(NAMES, "FLEET_", { ...env, FLEET_CONFIG: undefined });
  if (unknown[0] !== undefined) throw new ConfigError(`unknown environment variable ${unknown[0]}`);
  return new Map([...texts].filter(([, text]) => text !== ""));
}

/** Parses `k=v` items with the keys that the API accepts. The last value of a key is used. @throws ConfigError */
export function parseMetadata(items: readonly string[]): Record<string, string> {
  const pairs = items.map((item): [string, string] => {
    const at = item.indexOf("=");
    const [key, value] = [item.slice(0, Math.max(at, 0)).trim(), item.slice(at + 1).trim()];
    if (!/^[A-Za-z0-9_.-]+$/.test(key) || value === "") {
      throw new ConfigError(`--metadata is not k=v,k=v: ${JSON.stringify(item)}`);
    }
    return [key, value];
  });
  return Object.fromEntries(pairs);
}

/** Removes quotes, or else a comment. */
function parseValue(text: string): string {
  const quoted = /^(?:"([^"]*)"|'([^']*)')\s*(?:[#;].*)?$/.exec(text);
  if (quoted !== null) return quoted[1] ?? quoted[2] ?? "";
  const value = text.replace(/[#;].*$/, "").trimEnd();
  return /^".*"$/.test(value) || /^'.*'$/.test(value) ? value.slice(1, -1) : value;
}
