import { createHash } from "node:crypto";
import { readdirSync, readFileSync } from "node:fs";
import { hostname } from "node:os";
import { join } from "node:path";
import { decodeText } from "@keelson/cli";
import { defaultJitterMs, parseRebootWindow, type RebootWindow, timeZone } from "@keelson/locksmith";
import type { LogLevel } from "@keelson/types";
import { type Policy, parseToml, type TomlValue, UpdateConfigError } from "@keelson/update";
import { FLEET_DRAINS } from "@keelson/update/drain";
import { coreosSettings } from "./coreos.ts";
import { checkValue, isSetting, parseEnvironment, type SettingName, type Settings, valueOf } from "./settings.ts";
import { type LockTls, tlsOf } from "./tls.ts";
import { adviseOnZincati } from "./zincati.ts";

/** Directories with settings `*.toml`. Files apply in the order of their names; one in a later directory replaces one of the same name. */
export const CONFIG_DIRECTORIES = ["/usr/lib/keelson/update.d", "/etc/keelson/update.d", "/run/keelson/update.d"];

const FILE_BYTES_MAX = 256 * 1024;
const STRATEGIES = ["reboot", "etcd-lock", "best-effort", "off"] as const;
const BUILTIN = ["systemd", "etcd", "fleetd", "kubelet"] as const;
const VERIFY = ["full", "sample"] as const;
const LEVELS = ["debug", "info", "warn", "error"] as const;

/** Checked settings of `updated`. */
export interface Config {
  readonly policy: Policy;
  readonly strategy: (typeof STRATEGIES)[number];
  readonly window: RebootWindow | undefined;
  /** Part of the window over which the machines spread their reboots. */
  readonly jitterSpanMs: number;
  readonly allowDowngrade: boolean;
  readonly verify: (typeof VERIFY)[number];
  readonly verifiesMetadata: boolean;
  readonly baseUrl: string;
  readonly repositoryUrl: string;
  readonly identity: {
    readonly basearch: string;
    readonly stream: string;
    readonly nodeUuid: string;
    readonly group: string;
    readonly rolloutWariness: number | undefined;
  };
  readonly lock: {
    readonly id: string;
    readonly machine: string;
    readonly group: string;
    readonly endpoints: readonly string[];
    readonly tls: LockTls | undefined;
    readonly ttlMs: number;
    readonly mayLoseQuorum: boolean;
  };
  readonly drain: {
    readonly fleet: (typeof FLEET_DRAINS)[number];
    readonly kubeconfig: string;
    readonly node: string;
    readonly timeoutMs: number;
    readonly blockedMs: number;
  };
  readonly health: {
    readonly builtin: readonly (typeof BUILTIN)[number][];
    readonly directories: readonly string[];
    readonly etcdEndpoint: string;
    readonly fleetSocket: string;
    readonly kubeletUrl: string;
    readonly runtimeSocket: string;
  };
  readonly keyDirectories: readonly string[];
  readonly trustedKeys: readonly string[];
  readonly paths: Readonly<Record<"sysroot" | "esp" | "bootlog" | "cmdline" | "state" | "socket" | "status", string>>;
  readonly logLevel: LogLevel;
  /** Warnings, such as a missing update server. */
  readonly warnings: readonly string[];
}

/** Identity of the machine. */
export interface MachineFacts {
  readonly machineId: string;
  readonly hostname: string;
}

/** Reads the identity of this machine. @throws UpdateConfigError without a machine id */
export function machineFacts(): MachineFacts {
  try {
    return { machineId: readFileSync("/etc/machine-id", "utf8").trim(), hostname: hostname() };
  } catch (cause) {
    throw new UpdateConfigError("cannot read /etc/machine-id", {}, { cause });
  }
}

/**
 * Loads the settings from the environment, files, `update.conf` of CoreOS and defaults, in this order of precedence. With `coreosFiles`, the
 * first directory has the defaults of the image.
 *
 * @throws UpdateConfigError
 */
export function loadConfig(
  env: Readonly<Record<string, string | undefined>>,
  machine: MachineFacts,
  directories: readonly string[] = CONFIG_DIRECTORIES,
  coreosFiles: readonly string[] = [],
): Config {
  const variables = parseEnvironment(env);
  const coreos = coreosSettings(coreosFiles, new Map([...readDropIns(directories.slice(1)), ...variables]));
  const given: Settings = new Map([...readDropIns(directories), ...variables, ...coreos.settings]);
  const get = <Name extends SettingName>(name: Name) => valueOf(given, name);
  const baseUrl = httpUrl(get("cincinnati.base_url"), "cincinnati.base_url");
  const asked = get("updates.strategy");
  const strategy = oneOf(asked === "immediate" ? "reboot" : asked, "updates.strategy", STRATEGIES);
  const window = windowOf(given);
  if (machine.machineId === "")
    throw new UpdateConfigError("/etc/machine-id is empty: the machine has no identity yet");
  return {
    strategy,
    baseUrl,
    repositoryUrl: httpUrl(get("updates.repository_url"), "updates.repository_url") || `${baseUrl}/repo`,
    window,
    jitterSpanMs: defaultJitterMs(strategy, window),
    allowDowngrade: get("updates.allow_downgrade"),
    verify: oneOf(get("updates.verify"), "updates.verify", VERIFY),
    verifiesMetadata: get("updates.verify_metadata"),
    policy: {
      isEnabled: get("updates.enabled") && baseUrl !== "",
      machine: machine.hostname,
      steadyMs: 1_000 * get("agent.timing.steady_interval_secs"),
      retryMinMs: 1_000 * get("agent.timing.retry_min_secs"),
      retryMaxMs: 1_000 * get("agent.timing.retry_max_secs"),
      failuresMax: 12,
      abandonMs: 1_000 * get("agent.timing.abandon_secs"),
      gateDeadlineMs: 1_000 * get("health.deadline_secs"),
      preflightDeadlineMs: 1_000 * get("health.preflight_deadline_secs"),
      needsLock: strategy === "etcd-lock",
    },
    identity: {
      basearch:
        get("identity.basearch") ||
        (process.arch === "x64" ? "x86_64" : process.arch === "arm64" ? "aarch64" : process.arch),
      stream: get("identity.stream"),
      nodeUuid: get("identity.node_uuid") || nodeUuid(machine.machineId),
      group: get("identity.group"),
      rolloutWariness: get("identity.rollout_wariness"),
    },
    lock: lockOf(given, machine),
    drain: drainOf(given, machine),
    health: {
      builtin: get("health.builtin").map((name) => oneOf(name, "health.builtin", BUILTIN)),
      directories: get("health.check_directories"),
      etcdEndpoint: get("health.etcd_endpoint"),
      fleetSocket: get("health.fleet_socket"),
      kubeletUrl: get("health.kubelet_url"),
      runtimeSocket: get("health.runtime_socket"),
    },
    keyDirectories: get("keys.directories"),
    trustedKeys: get("keys.trusted"),
    paths: {
      sysroot: get("paths.sysroot"),
      esp: get("paths.esp"),
      bootlog: get("paths.bootlog"),
      cmdline: get("paths.cmdline"),
      state: get("paths.state"),
      socket: get("paths.socket"),
      status: get("paths.status"),
    },
    logLevel: oneOf(get("log.level"), "log.level", LEVELS),
    warnings: [
      ...coreos.warnings,
      ...directories.flatMap((directory) =>
        namesIn(directory, /\.(?:ya?ml|conf|json)$/).map(
          (name) => `${join(directory, name)} is ignored: only *.toml is read`,
        ),
      ),
      ...(get("updates.enabled") && baseUrl === ""
        ? ["no update server is set (cincinnati.base_url), so updates are disabled"]
        : []),
    ],
  };
}

/** Reads the settings from files. @throws UpdateConfigError naming file and line */
export function readDropIns(directories: readonly string[]): Settings {
  const files = new Map<string, string>();
  for (const directory of directories) {
    for (const name of namesIn(directory)) files.set(name, join(directory, name));
  }
  const settings = new Map<SettingName, TomlValue>();
  for (const [, path] of [...files].toSorted(([a], [b]) => (a < b ? -1 : 1))) {
    const values = parseFile(path);
    const advice = [...values].flatMap(([name, value]) => adviseOnZincati(name, value) ?? []);
    if (advice.length > 0) throw new UpdateConfigError(`${path}: ${advice.join("\n")}`);
    for (const [name, value] of values) {
      if (!isSetting(name)) throw new UpdateConfigError(`${path}: unknown setting ${name}; see updated --help`);
      settings.set(name, checkValue(name, value, path));
    }
  }
  return settings;
}

function namesIn(directory: string, ending = /\.toml$/): string[] {
  try {
    return readdirSync(directory).filter((name) => ending.test(name));
  } catch (cause) {
    if ((cause as NodeJS.ErrnoException).code === "ENOENT") return [];
    throw new UpdateConfigError(`cannot read ${directory}`, { directory }, { cause });
  }
}

function parseFile(path: string): Map<string, TomlValue> {
  try {
    const bytes = readFileSync(path);
    if (bytes.length > FILE_BYTES_MAX) throw new Error(`it is larger than ${FILE_BYTES_MAX} bytes`);
    return parseToml(decodeText(bytes, path), path);
  } catch (cause) {
    throw new UpdateConfigError(`cannot use ${path}`, { path }, { cause });
  }
}

/** Derives a stable id for the update server, which does not reveal the machine id. */
function nodeUuid(machineId: string): string {
  return createHash("sha256").update(`keelson-update ${machineId}`).digest("hex").slice(0, 32);
}

function httpUrl(given: string, name: SettingName): string {
  const value = given.trim();
  if (value === "") return "";
  const url = URL.parse(value);
  if (url !== null && (url.protocol === "http:" || url.protocol === "https:") && url.search === "" && url.hash === "") {
    return value.replace(/\/+$/, "");
  }
  const shown = value.replace(/\/\/.*@/s, "//…@");
  const hint = shown === value ? "" : "; escape special characters of the password, such as # by %23";
  throw new UpdateConfigError(`${name} is not an http or https address: ${JSON.stringify(shown)}${hint}`, { name });
}

function lockOf(given: Settings, { machineId, hostname: machine }: MachineFacts): Config["lock"] {
  const file = (name: "cafile" | "certfile" | "keyfile") => valueOf(given, `lock.etcd_${name}`);
  return {
    id: machineId,
    machine,
    group: valueOf(given, "lock.group"),
    endpoints: valueOf(given, "lock.etcd_endpoints"),
    tls: tlsOf(file("cafile"), file("certfile"), file("keyfile")),
    ttlMs: 1_000 * valueOf(given, "lock.ttl_secs"),
    mayLoseQuorum: valueOf(given, "lock.may_lose_quorum"),
  };
}

function drainOf(given: Settings, machine: MachineFacts): Config["drain"] {
  return {
    fleet: oneOf(valueOf(given, "drain.fleet"), "drain.fleet", FLEET_DRAINS),
    kubeconfig: valueOf(given, "drain.kubeconfig"),
    // As kubelet names the node.
    node: valueOf(given, "drain.node") || machine.hostname.toLowerCase(),
    timeoutMs: 1_000 * valueOf(given, "drain.timeout_secs"),
    blockedMs: 1_000 * valueOf(given, "drain.blocked_secs"),
  };
}

function windowOf(given: Settings): RebootWindow | undefined {
  const start = valueOf(given, "updates.window.start");
  const length = valueOf(given, "updates.window.length");
  const days = valueOf(given, "updates.window.days");
  if (start === "" && length === "" && days.length === 0) return undefined;
  if (start === "" || length === "") {
    throw new UpdateConfigError("updates.window.start and updates.window.length go together");
  }
  try {
    return parseRebootWindow(start, length, timeZone(valueOf(given, "updates.window.time_zone")), days);
  } catch (cause) {
    const hint = /,.* /.test(start) ? "; several days go into updates.window.days" : "";
    throw new UpdateConfigError(`updates.window does not describe a reboot window${hint}`, {}, { cause });
  }
}

function oneOf<const T extends string>(value: string, name: SettingName, known: readonly T[]): T {
  const found = known.find((k) => k === value);
  if (found !== undefined) return found;
  throw new UpdateConfigError(`${name} is ${JSON.stringify(value)}, none of ${known.join(", ")}`, { name });
}
