import {
  isGoValue,
  parseList,
  parseSwitch,
  type Setting,
  type SettingTable,
  settingsOfEnvironment,
  variableOfSetting,
} from "@keelson/cli";
import { type TomlValue, UpdateConfigError } from "@keelson/update";

const SECONDS = { min: 1, max: 31_536_000 } as const;

/** All settings: `updates.enabled` in TOML, `UPDATED_UPDATES_ENABLED`, `--updates-enabled`. Names and defaults follow Zincati. */
export const SETTINGS = {
  "updates.enabled": { kind: "bool", fallback: "true", help: "look for updates" },
  "updates.strategy": {
    kind: "string",
    fallback: "reboot",
    help: "reboot (or immediate), etcd-lock, best-effort, off",
  },
  "updates.allow_downgrade": {
    kind: "bool",
    fallback: "false",
    help: "also install older versions that the server offers",
  },
  "updates.repository_url": {
    kind: "string",
    fallback: "",
    help: "URL of the OSTree repository (default: <cincinnati.base_url>/repo)",
  },
  "updates.verify": {
    kind: "string",
    fallback: "full",
    help: "verify a new deployment on disk before it boots: full, or sample for slow disks",
  },
  "updates.verify_metadata": {
    kind: "bool",
    fallback: "true",
    help: "install only what the signed metadata of the stream offers; false for other Cincinnati servers",
  },
  "updates.window.start": {
    kind: "string",
    fallback: "",
    help: "start of the reboot window, [Day ]HH:MM, such as Thu 23:00",
  },
  "updates.window.length": { kind: "string", fallback: "", help: "length of the reboot window, such as 1h30m" },
  "updates.window.days": {
    kind: "list",
    fallback: "",
    help: "days of the reboot window, such as Sat,Sun; the start then has no day (default: every day)",
  },
  "updates.window.time_zone": {
    kind: "string",
    fallback: "UTC",
    help: "time zone of the window: UTC, localtime, or a name such as Europe/Berlin",
  },
  "cincinnati.base_url": {
    kind: "string",
    fallback: "",
    help: "URL of the update server; without it updates are disabled",
  },
  "agent.timing.steady_interval_secs": {
    kind: "number",
    ...SECONDS,
    fallback: "300",
    help: "seconds between two checks for updates",
  },
  "agent.timing.retry_min_secs": {
    kind: "number",
    ...SECONDS,
    fallback: "10",
    help: "seconds before the first retry after a failure; doubles with each one",
  },
  "agent.timing.retry_max_secs": {
    kind: "number",
    ...SECONDS,
    fallback: "3600",
    help: "maximum number of seconds between retries",
  },
  "agent.timing.abandon_secs": {
    kind: "number",
    ...SECONDS,
    fallback: "10800",
    help: "seconds without a retry after a release failed 12 times",
  },
  "identity.basearch": {
    kind: "string",
    fallback: "",
    help: "flavor of the versions to install: x86_64, x86_64-metal or aarch64 (default: that of the image)",
  },
  "identity.group": { kind: "string", fallback: "default", help: "group of this machine, sent to the update server" },
  "identity.node_uuid": {
    kind: "string",
    fallback: "",
    help: "id of this machine for the update server (default: derived from the machine id)",
  },
  "identity.stream": { kind: "string", fallback: "stable", help: "release stream to follow" },
  "identity.rollout_wariness": {
    kind: "number",
    min: 0,
    max: 1,
    help: "position in a gradual rollout, from 0 (first) to 1 (last); by default the server draws it for each version",
  },
  "lock.group": { kind: "string", fallback: "", help: "group of machines that share a reboot lock" },
  "lock.etcd_endpoints": {
    kind: "list",
    fallback: "http://127.0.0.1:2379",
    help: "endpoints of the etcd cluster with the reboot lock",
  },
  "lock.etcd_cafile": { kind: "string", fallback: "", help: "CA bundle that etcd's certificate must come from, PEM" },
  "lock.etcd_certfile": { kind: "string", fallback: "", help: "client certificate for etcd, PEM" },
  "lock.etcd_keyfile": { kind: "string", fallback: "", help: "client key for etcd, PEM" },
  "lock.ttl_secs": {
    kind: "number",
    ...SECONDS,
    fallback: "900",
    help: "seconds after which a machine that does not come back loses the lock",
  },
  "lock.may_lose_quorum": {
    kind: "bool",
    fallback: "false",
    help: "allow a member of a two-member etcd cluster to reboot",
  },
  "drain.fleet": {
    kind: "string",
    fallback: "budgets",
    help: "move fleet's units away before a reboot: always, never, or budgets (if one of them has MinAvailable=)",
  },
  "drain.kubeconfig": {
    kind: "string",
    fallback: "",
    help: "kubeconfig file with which the machine's node is drained before a reboot",
  },
  "drain.node": { kind: "string", fallback: "", help: "name of the node in Kubernetes (default: the host name)" },
  "drain.timeout_secs": {
    kind: "number",
    ...SECONDS,
    fallback: "600",
    help: "seconds within which a drain must end; also the longest wait after the boot for what it has evicted",
  },
  "drain.blocked_secs": {
    kind: "number",
    ...SECONDS,
    fallback: "45",
    help: "seconds for which budgets may refuse all remaining evictions before the drain is undone",
  },
  "health.deadline_secs": {
    kind: "number",
    ...SECONDS,
    fallback: "300",
    help: "seconds within which a new version must be healthy",
  },
  "health.preflight_deadline_secs": {
    kind: "number",
    ...SECONDS,
    fallback: "60",
    help: "seconds after which a failure of the running version counts as older than the update",
  },
  "health.builtin": { kind: "list", fallback: "systemd,etcd,fleetd,kubelet", help: "built-in health checks to run" },
  "health.check_directories": {
    kind: "list",
    fallback: "/usr/lib/keelson/checks.d,/etc/keelson/checks.d",
    help: "directories of health checks: executables in required.d (or the directory itself) must pass, those in wanted.d may fail",
  },
  "health.etcd_endpoint": {
    kind: "string",
    fallback: "http://127.0.0.1:2379",
    help: "endpoint of this machine's etcd member, for its health check; https uses the files of lock.etcd_*",
  },
  "health.fleet_socket": {
    kind: "string",
    fallback: "/run/fleet.sock",
    help: "socket of fleetd, for its health check",
  },
  "health.kubelet_url": {
    kind: "string",
    fallback: "http://127.0.0.1:10248/healthz",
    help: "URL of kubelet's health check",
  },
  "health.runtime_socket": {
    kind: "string",
    fallback: "/run/crio/crio.sock",
    help: "socket of kubelet's container runtime, for the check of kubelet",
  },
  "keys.directories": {
    kind: "list",
    fallback: "/usr/share/keelson/keys,/etc/keelson/keys",
    help: "directories of public keys (*.pub) that commits may be signed with",
  },
  "keys.trusted": { kind: "list", fallback: "", help: "further public keys, in base64" },
  "paths.sysroot": { kind: "string", fallback: "/run/keelson/sysroot", help: "the OSTree sysroot, mounted writable" },
  "paths.esp": { kind: "string", fallback: "/efi", help: "mount point of the EFI system partition" },
  "paths.bootlog": {
    kind: "string",
    fallback: "/dev/disk/by-partlabel/keelson-bootlog",
    help: "partition of the boot log",
  },
  "paths.cmdline": { kind: "string", fallback: "/proc/cmdline", help: "file with the kernel command line" },
  "paths.state": { kind: "string", fallback: "/var/lib/keelson/update/state.json", help: "state file of the agent" },
  "paths.socket": { kind: "string", fallback: "/run/keelson/updated.sock", help: "socket of the API" },
  "paths.status": {
    kind: "string",
    fallback: "/run/keelson/update-status.json",
    help: "file with the status, as the API reports it",
  },
  "log.level": { kind: "string", fallback: "info", help: "log level: debug, info, warn or error" },
} as const satisfies SettingTable;

export type SettingName = keyof typeof SETTINGS;

/** Checked values by setting. */
export type Settings = ReadonlyMap<SettingName, TomlValue>;

/** The type of a setting's value. Only a setting without a default may be undefined. */
type ValueOf<Name extends SettingName> =
  | { string: string; bool: boolean; number: number; list: readonly string[] }[(typeof SETTINGS)[Name]["kind"]]
  | ((typeof SETTINGS)[Name] extends { readonly fallback: string } ? never : undefined);

const PREFIX = "UPDATED_";

/** Returns the variable of a setting: `UPDATED_CINCINNATI_BASE_URL` for `cincinnati.base_url`. */
export function variableOf(name: SettingName): string {
  return variableOfSetting(PREFIX, name);
}

/** Reads `UPDATED_*` variables. @throws UpdateConfigError for an unknown one */
export function parseEnvironment(env: Readonly<Record<string, string | undefined>>): Settings {
  const { texts, unknown } = settingsOfEnvironment(Object.keys(SETTINGS), PREFIX, env);
  if (unknown[0] !== undefined) throw new UpdateConfigError(`unknown environment variable ${unknown[0]}`);
  const settings = new Map<SettingName, TomlValue>();
  for (const [name, text] of texts) {
    if (isSetting(name)) settings.set(name, checkValue(name, fromText(name, text), variableOf(name)));
  }
  return settings;
}

/** Variables that are not set when they are empty. An empty list is a value, such as no health checks, but etcd needs an endpoint. */
const UNSET_WHEN_EMPTY: ReadonlySet<string> = new Set(
  (Object.keys(SETTINGS) as SettingName[])
    .filter((name) => SETTINGS[name].kind !== "list" || name === "lock.etcd_endpoints")
    .map(variableOf),
);

/** Removes variables without a value, which unit files and compose files often have. */
export function withoutEmpty(env: Readonly<Record<string, string | undefined>>): Record<string, string | undefined> {
  return Object.fromEntries(Object.entries(env).filter(([name, text]) => text !== "" || !UNSET_WHEN_EMPTY.has(name)));
}

/** Returns the given value of a setting, or its default. Its type is that of the table, since {@link checkValue} has accepted the value. */
export function valueOf<Name extends SettingName>(given: Settings, name: Name): ValueOf<Name> {
  const { fallback }: Setting = SETTINGS[name];
  return (given.get(name) ?? (fallback === undefined ? undefined : fromText(name, fallback))) as ValueOf<Name>;
}

/** Checks one value. @throws UpdateConfigError that names the expected type */
export function checkValue(name: SettingName, value: TomlValue, where: string): TomlValue {
  const { kind, min = 0, max = 0 }: Setting = SETTINGS[name];
  const expect = (isValid: boolean, want: string) => {
    if (isValid) return;
    throw new UpdateConfigError(`${where}: ${name} is ${JSON.stringify(value)}, but ${want} is needed`, { name });
  };
  if (kind === "string") expect(typeof value === "string", "a string");
  if (kind === "bool") expect(typeof value === "boolean", "true or false");
  if (kind === "list") {
    expect(Array.isArray(value) && value.every((item) => typeof item === "string"), "a list of strings");
  }
  if (kind === "number") {
    const want = max === SECONDS.max ? `a number of seconds of at least ${min}` : `a number from ${min} to ${max}`;
    expect(typeof value === "number" && value >= min && value <= max, want);
  }
  return value;
}

export function isSetting(name: string): name is SettingName {
  return Object.hasOwn(SETTINGS, name);
}

/** Text that cannot be converted stays a string, which {@link checkValue} rejects. */
function fromText(name: SettingName, text: string): TomlValue {
  const { kind } = SETTINGS[name];
  if (kind === "list") return parseList(text) ?? text;
  if (kind === "bool") return parseSwitch(text) ?? text;
  return kind === "number" && isGoValue(kind, text) ? Number(text) : text;
}
