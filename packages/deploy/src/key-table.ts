import {
  DEFAULT_PROJECT,
  type Definition,
  METADATA_KEY,
  PORTS_MAX,
  parseSchedule,
  REPLICAS_MAX,
  SECRET_NAME,
  SYNTAX,
  TUNING_LIMITS,
} from "@keelson/services/definition";
import { parseBoolean } from "@keelson/unit";
import { readAllowedClients, readLogins, readRedirects, readStripPrefixes, readWithoutLogin } from "./ingress-keys.ts";
import { defaultTo, type Reader, readDuration, readList, readNumber, readOne, unlessEmpty } from "./key-readers.ts";
import {
  acceptPattern,
  parseFence,
  parseHost,
  parseListener,
  parsePort,
  parseSizeLimit,
  parseTimeout,
  parseUpToDay,
} from "./key-values.ts";
import { readNameServers, readNetworks } from "./network-keys.ts";
import { readBackup, readCommand, readLivePaths, readLogPath } from "./volume-keys.ts";

export const NAME_RULE = "at most 48 lowercase letters, digits, - and _";

/** The fields of a definition that come from service keys. */
export interface ServiceKeys {
  readonly runtime: Omit<
    Definition["runtime"],
    "isContainer" | "network" | "compose" | "files" | "secrets" | "archives"
  >;
  readonly settings: Definition["settings"];
}

type Fields = ServiceKeys["runtime"] & ServiceKeys["settings"];

interface Row<Field extends keyof Fields> {
  readonly key: string;
  /** Set for a key of systemd, which stays in the unit. All other keys belong in [X-Fleet]. */
  readonly section?: "Service";
  /** A section that has an unrelated key with the same name. */
  readonly alsoIn?: string;
  /** A change to `runtime` replaces the replicas. A change to `settings` takes effect without a restart. */
  readonly part: Field extends keyof ServiceKeys["runtime"] ? "runtime" : "settings";
  readonly read: Reader<Fields[Field]>;
}

const parseName = acceptPattern(SYNTAX.name);
const parseHostName = (text: string) => (SYNTAX.host.test(text) && !text.startsWith("*") ? text : undefined);
const readBoolean = readOne("true or false", parseBoolean);
const readTimeout = readOne("a duration such as 30 or 2min", parseTimeout);
const readUpToDay = readOne("a duration such as 30 or 2min", parseUpToDay);
const readFence = readOne("true, false, or a duration from 6s to 1h", parseFence);

/** The keys of a service, by the field that they set. A field of the schema without a row does not compile. */
export const KEY_TABLE: { readonly [Field in keyof Required<Fields>]: Row<Field> } = {
  replicas: { key: "Replicas", part: "settings", read: readNumber({ min: 0, max: REPLICAS_MAX }) },
  isGlobal: { key: "Global", part: "runtime", read: defaultTo(false, readBoolean) },
  ports: {
    key: "Port",
    part: "runtime",
    read: readList(
      "a TCP port such as 5432, 8080/http or auto/http; for UDP use PublishPort=",
      parsePort,
      ({ port }) => port || 80,
      PORTS_MAX,
    ),
  },
  healthPath: {
    key: "HealthPath",
    part: "runtime",
    read: readOne("a path such as /up; other characters need %XX", acceptPattern(SYNTAX.healthPath)),
  },
  hosts: {
    key: "Host",
    part: "settings",
    read: readList(
      "NAME[/PREFIX] without scheme and port, such as shop.example.com/api",
      parseHost,
      ({ host, prefix }) => host + prefix,
    ),
  },
  redirects: { key: "Redirect", part: "settings", read: readRedirects },
  stripPrefixes: { key: "StripPrefix", part: "settings", read: readStripPrefixes },
  logins: { key: "BasicAuth", part: "settings", read: readLogins },
  withoutLogin: { key: "BasicAuth", part: "settings", read: readWithoutLogin },
  allowedClients: { key: "AllowIP", part: "settings", read: readAllowedClients },
  isSticky: { key: "Sticky", part: "settings", read: readBoolean },
  isGrpc: { key: "GRPC", part: "settings", read: readBoolean },
  certificate: {
    key: "Certificate",
    part: "settings",
    read: readOne("the name of a secret, or none", acceptPattern(SECRET_NAME)),
  },
  listeners: {
    key: "Listen",
    part: "settings",
    read: readList("a TCP port of the ingress, such as 25 or 2525:25", parseListener, ({ port }) => port),
  },
  project: {
    key: "Project",
    part: "runtime",
    read: defaultTo(DEFAULT_PROJECT, readOne(`a name of ${NAME_RULE}`, parseName)),
  },
  allowFrom: {
    key: "AllowFrom",
    part: "settings",
    read: readList("the name of a project, or *", (text) => (text === "*" ? text : parseName(text))),
  },
  aliases: { key: "Alias", part: "settings", read: readList(`a name of ${NAME_RULE}`, parseName) },
  localNames: {
    key: "LocalName",
    part: "settings",
    read: unlessEmpty(readList("a host name in lowercase, such as search.node", parseHostName)),
  },
  networks: { key: "Networks", part: "settings", read: readNetworks },
  nameServers: { key: "NameServer", part: "settings", read: readNameServers },
  ipv6Ports: {
    key: "PublishIPv6",
    part: "settings",
    read: unlessEmpty(
      readList("a TCP port of the machine, such as 8080:80", parseListener, ({ port }) => port, PORTS_MAX),
    ),
  },
  surge: { key: "Surge", part: "settings", read: readBoolean },
  drainMs: { key: "DrainSec", part: "runtime", read: defaultTo(30_000, readUpToDay) },
  schedule: {
    key: "Schedule",
    part: "settings",
    read: readOne('the fields of cron and an optional time zone, such as "0 3 * * *" Europe/Berlin', parseSchedule),
  },
  spread: {
    key: "Spread",
    part: "runtime",
    read: readOne("a key of the machines' metadata, such as zone", acceptPattern(METADATA_KEY)),
  },
  fenceMs: { key: "AtMostOnce", part: "runtime", read: (spec, entries) => readFence(spec, entries) || undefined },
  parallelism: { key: "Parallelism", part: "settings", read: readNumber(TUNING_LIMITS.parallelism) },
  minReadyMs: { key: "MinReadySec", part: "settings", read: readDuration(TUNING_LIMITS.minReadyMs) },
  healthIntervalMs: { key: "HealthIntervalSec", part: "settings", read: readDuration(TUNING_LIMITS.healthIntervalMs) },
  healthTimeoutMs: { key: "HealthTimeoutSec", part: "settings", read: readDuration(TUNING_LIMITS.healthTimeoutMs) },
  healthRetries: {
    key: "HealthRetries",
    alsoIn: "Container",
    part: "settings",
    read: readNumber(TUNING_LIMITS.healthRetries),
  },
  healthRestartMs: { key: "HealthRestartSec", part: "settings", read: readUpToDay },
  failOpen: { key: "FailOpen", part: "settings", read: readBoolean },
  maxConnections: { key: "MaxConnections", part: "settings", read: readNumber(TUNING_LIMITS.maxConnections) },
  ejectOutliers: { key: "EjectOutliers", part: "settings", read: readBoolean },
  checkErrorRate: { key: "CheckErrorRate", part: "settings", read: readBoolean },
  layerBytesMax: {
    key: "WritableLayerMax",
    part: "settings",
    read: readOne("a size of at least 1M, such as 500M or 20G, or infinity", parseSizeLimit),
  },
  backup: { key: "Backup", part: "settings", read: readBackup },
  backupLive: { key: "BackupLive", part: "settings", read: readLivePaths },
  backupCommand: { key: "BackupCommand", part: "settings", read: readCommand },
  restoreCheck: { key: "RestoreCheck", part: "settings", read: readCommand },
  backupLog: { key: "BackupLog", part: "settings", read: readLogPath },
  backupLogCommand: { key: "BackupLogCommand", part: "settings", read: readCommand },
  migrate: { key: "Migrate", part: "settings", read: readBoolean },
  isJob: {
    key: "Type",
    section: "Service",
    part: "runtime",
    read: (_, entries) => entries.at(-1)?.value === "oneshot" || undefined,
  },
  timeoutMs: {
    key: "TimeoutStartSec",
    section: "Service",
    part: "settings",
    read: (spec, entries) =>
      readTimeout(spec, entries) ?? readTimeout(spec, spec.values("Service", "TimeoutSec")) ?? 300_000,
  },
};
