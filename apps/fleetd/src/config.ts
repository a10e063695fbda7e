import { readFileSync } from "node:fs";
import { availableParallelism, hostname, totalmem } from "node:os";
import { dirname, join } from "node:path";
import { decodeText, flagOfSetting, Settings, type SettingTexts } from "@keelson/cli";
import { ConfigError, type ManagerChoice } from "@keelson/fleet";
import { machineAddress } from "@keelson/host/address";
import { CoreError } from "@keelson/types";
import { parseReservation, type Resources } from "@keelson/unit";
import { type ApiTls, apiTls, isLoopback, plainAddresses } from "./api-tls.ts";
import { readablePath, readFile } from "./read-file.ts";
import { parseConfFile, parseEnvironment, parseMetadata, SETTINGS, type SettingName } from "./settings.ts";

const DEFAULT_CONFIG = "/etc/fleet/fleet.conf";

/** The validated settings of `fleetd`. */
export interface Config {
  readonly verbosity: number;
  readonly name: string;
  readonly etcd: {
    readonly servers: readonly string[];
    readonly credentials?: { readonly user: string; readonly password: string };
    /** Paths, since the client reads renewed files. */
    readonly tls?: { readonly caFile?: string; readonly certFile?: string; readonly keyFile?: string };
    readonly keyPrefix: string;
    readonly requestTimeoutMs: number;
  };
  readonly machine: {
    readonly capacity?: Resources;
    readonly id: string;
    readonly publicIp: string;
    readonly metadata: Readonly<Record<string, string>>;
    readonly apiUrl?: string;
    /** The setting `name`, or the host's. */
    readonly name: string;
  };
  /** Whether `machine.publicIp` was found by fleetd and is not a setting. */
  readonly isAddressFound: boolean;
  readonly ttlMs: number;
  readonly restartGraceMs: number;
  readonly drainOnStop: boolean;
  readonly manager: ManagerChoice;
  readonly memoryPath: string;
  /** Has what must survive a reboot. */
  readonly stateDirectory: string;
  readonly listen: readonly string[];
  readonly apiTls: ApiTls;
  /** Set on a machine that can be part of a cluster with mTLS. */
  readonly trust?: { readonly directory: string; readonly joinFile: string };
  /** Address of the web page. */
  readonly console?: string;
  /** File that gets the machine's addresses as variables for units. */
  readonly environmentFile?: string;
  readonly tokenLimit: number;
  readonly hasEngine: boolean;
  /** Set if these are only the valid ones of the settings, with which fleetd serves nothing but its API. */
  readonly standby?: string;
  /** A line for each setting that has no effect, or whose value may have been cut by a comment. */
  readonly warnings: readonly string[];
}

/** Reads the settings: flags take precedence over variables, the file `givenPath` and the defaults. @throws ConfigError */
export function loadConfig(
  flags: SettingTexts,
  env: Readonly<Record<string, string | undefined>>,
  givenPath = env["FLEET_CONFIG"] || undefined,
): Config {
  const warnings: string[] = [];
  const file = parseConfFile(readConfig(givenPath), givenPath ?? DEFAULT_CONFIG, (warning) => warnings.push(warning));
  return configOf([flags, parseEnvironment(env), file], env, warnings);
}

/**
 * Returns the settings without those that are invalid, so that the admin API can be served. Undefined if even the defaults do not work.
 * @param ignored further settings to leave out
 */
export function loadValidConfig(
  flags: SettingTexts,
  env: Readonly<Record<string, string | undefined>>,
  givenPath: string | undefined,
  ignored: readonly SettingName[],
): Config | undefined {
  const lines = unlessInvalid(() => readConfig(givenPath ?? (env["FLEET_CONFIG"] || undefined)))?.split("\n") ?? [];
  const given = new Map([
    ...lines.flatMap((line) => [...(unlessInvalid(() => parseConfFile(line, "")) ?? [])]),
    ...Object.entries(env).flatMap(([name, text]) => [
      ...(unlessInvalid(() => parseEnvironment({ [name]: text })) ?? []),
    ]),
    ...flags,
  ]);
  // Other settings are valid only with these two.
  const first = (["machine_id", "trust_directory"] as const).filter((name) => given.has(name));
  let valid: SettingTexts = new Map();
  for (const name of new Set([...first, ...given.keys()])) {
    const more = new Map([...valid, [name, given.get(name) ?? ""]]);
    if (!ignored.some((one) => one === name) && unlessInvalid(() => configOf([more], env, []))) valid = more;
  }
  return unlessInvalid(() => configOf([valid], env, []));
}

function unlessInvalid<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch (error) {
    if (isUsageError(error)) return undefined;
    throw error;
  }
}

function configOf(
  sources: readonly SettingTexts[],
  env: Readonly<Record<string, string | undefined>>,
  warnings: readonly string[],
): Config {
  const settings = new Settings<SettingName>(SETTINGS, sources);
  const advertised = settings.string("advertise_url");
  const page = settings.string("console");
  const environmentFile = settings.string("environment_file");
  const listen = settings.list("listen");
  const tls = apiTls(settings);
  const trust = { directory: settings.string("trust_directory"), joinFile: settings.string("join_file") };
  if (trust.directory === "" && trust.joinFile !== "") throw new ConfigError("--join-file needs --trust-directory");
  return {
    verbosity: settings.int("verbosity"),
    name: settings.string("name"),
    etcd: etcdConfig(settings),
    machine: {
      id: machineId(settings.string("machine_id")),
      publicIp: settings.string("public_ip") || machineAddress(),
      metadata: parseMetadata(settings.list("metadata")),
      name: settings.string("name") || hostname(),
      capacity: capacityOf(settings.string("capacity")),
      ...(advertised === "" ? {} : { apiUrl: httpUrl(advertised, "advertise_url") }),
    },
    isAddressFound: settings.string("public_ip") === "",
    ttlMs: settings.duration("agent_ttl"),
    restartGraceMs: settings.duration("restart_grace"),
    drainOnStop: settings.bool("drain_on_stop"),
    manager: managerChoice(settings, env["XDG_RUNTIME_DIR"]),
    memoryPath: join(dirname(join(settings.string("units_directory"), ".")), "agent.json"),
    stateDirectory:
      settings.string("state_directory") ||
      (settings.string("unit_manager") === "systemd"
        ? "/var/lib/fleet"
        : dirname(settings.string("unit_manager_socket"))),
    listen,
    apiTls: tls,
    ...(trust.directory === "" ? {} : { trust }),
    ...(page === "" ? {} : { console: loopbackUrl(page) }),
    ...(environmentFile === "" ? {} : { environmentFile }),
    tokenLimit: settings.int("token_limit"),
    hasEngine: !settings.bool("disable_engine"),
    warnings: [...warnings, ...settings.warnings(), ...plainAddresses(listen, tls)],
  };
}

function etcdConfig(settings: Settings<SettingName>): Config["etcd"] {
  const text = (name: SettingName) => settings.string(name);
  const readable = (name: SettingName) => readablePath(settings, name);
  const servers = settings.list("etcd_servers");
  if (servers.length === 0) throw new ConfigError("--etcd-servers names no endpoint");
  const [user, password] = [text("etcd_username"), text("etcd_password")];
  const [caFile, certFile, keyFile] = [readable("etcd_cafile"), readable("etcd_certfile"), readable("etcd_keyfile")];
  if ((certFile === "") !== (keyFile === "")) throw new ConfigError("--etcd-certfile and --etcd-keyfile go together");
  const tls = { ...(caFile && { caFile }), ...(certFile && { certFile, keyFile }) };
  return {
    servers,
    keyPrefix: text("etcd_key_prefix"),
    requestTimeoutMs: settings.duration("etcd_request_timeout"),
    ...(user === "" ? {} : { credentials: { user, password } }),
    ...(Object.keys(tls).length === 0 ? {} : { tls }),
  };
}

function managerChoice(settings: Settings<SettingName>, runtimeDirectory: string | undefined): ManagerChoice {
  const kind = settings.string("unit_manager");
  if (kind === "embedded") return { kind, socketPath: settings.string("unit_manager_socket") };
  if (kind !== "systemd") throw new ConfigError(`--unit-manager is systemd or embedded, not ${JSON.stringify(kind)}`);
  const unitsDirectory = settings.string("units_directory");
  if (!settings.bool("systemd_user")) return { kind, unitsDirectory };
  if (runtimeDirectory === undefined) throw new ConfigError("--systemd-user needs XDG_RUNTIME_DIR");
  const busAddress = `unix:path=${runtimeDirectory}/bus`;
  return { kind, unitsDirectory, busAddress, journalctl: ["journalctl", "--user"] };
}

function machineId(given: string): string {
  let id = given;
  if (id === "") {
    try {
      id = readFileSync("/etc/machine-id", "utf8").trim();
    } catch (cause) {
      throw new ConfigError("no machine id: give --machine-id, or make /etc/machine-id", {}, { cause });
    }
  }
  if (/^[A-Za-z0-9_-]{1,64}$/.test(id)) return id;
  throw new ConfigError(`machine id ${JSON.stringify(id)} is not 1 to 64 letters and digits`);
}

function httpUrl(text: string, setting: SettingName): string {
  const url = URL.parse(text);
  const isSecure = url?.protocol === "https:" && setting === "advertise_url";
  if ((isSecure || url?.protocol === "http:") && url.pathname === "/") return url.origin;
  throw new ConfigError(`--${flagOfSetting(setting)} is not http://host:port: ${JSON.stringify(text)}`);
}

function capacityOf(text: string): Resources {
  const {
    memoryBytes = Math.floor(0.9 * totalmem()),
    cpuMillis = 1_000 * availableParallelism(),
    ports,
    invalid,
  } = parseReservation(text);
  if (ports.length + invalid.length > 0)
    throw new ConfigError(`--capacity is not memory=SIZE,cpu=NUMBER: ${JSON.stringify(text)}`);
  return { memoryBytes, cpuMillis };
}

/** The web page shows logs without a password or encryption, so only this machine may reach it. */
function loopbackUrl(text: string): string {
  const url = httpUrl(text, "console");
  if (isLoopback(new URL(url).hostname)) return url;
  const advice = "use http://127.0.0.1:8080, and from elsewhere a tunnel: ssh -L 8080:127.0.0.1:8080 SERVER";
  throw new ConfigError(`--console ${text} is not an address of this machine alone: ${advice}`);
}

function readConfig(path: string | undefined): string {
  if (path !== undefined) return decodeText(readFile(path, "--config"), path);
  let bytes: Buffer;
  try {
    bytes = readFileSync(DEFAULT_CONFIG);
  } catch {
    return "";
  }
  return decodeText(bytes, DEFAULT_CONFIG);
}

/** Reports whether an error is an invalid setting, for which a stack trace is useless. */
export function isUsageError(error: unknown): error is CoreError {
  return error instanceof CoreError && error.code === "ERR_CONFIG";
}
