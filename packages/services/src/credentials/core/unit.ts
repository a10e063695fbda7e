// Checks that the unit of a service is a plain container. The credential of a project sends unit files, and systemd runs those as root, so
// everything that is not listed here is refused.

import { type FileEntries, PITR_SCRIPT } from "@keelson/service-records/schemas";
import { quoteWord, splitWords, type UnitOption, UnitValueError, unfoldValue } from "@keelson/unit";
import { type Container, explainArguments, SENT_FILE } from "./arguments.ts";
import { explainFiles } from "./files.ts";

const DURATION = /^(?:infinity|[\d. a-z]{1,30})$/;
const SIZE = /^(?:infinity|\d+(?:\.\d+)?[KMGT%]?)$/;
const PREPARE = "/usr/lib/rkt/rt-prepare";
const POD = "/var/lib/rkt/pods/named/%N";
/** Without `--privileged`, hooks have only the rights of their container. */
const hooks = (kind: string) => `/usr/lib/rkt/rt-hooks ${POD} ${kind} %t/fleet/files/%n/files/${kind}`;

/** The values that each key may have, by section. */
export const UNIT_KEYS: Readonly<Record<string, Readonly<Record<string, RegExp>>>> = {
  Unit: {
    Description: /^[^\\]*$/,
    Wants: /^network-online\.target$/,
    After: /^network-online\.target$/,
    RequiresMountsFor:
      /^(?!.*\/\.\.(?:[/ ]|$))(?:(?:\/var\/(?:lib|cache)\/rkt|%t\/fleet\/files)\/[\w./%@+-]+(?: |$))+$/,
  },
  Service: {
    Type: /^(?:exec|notify|oneshot)$/,
    PrivateMounts: /^yes$/,
    PrivateNetwork: /^yes$/,
    DevicePolicy: /^closed$/,
    DeviceAllow: /^char-pts rw$/,
    KillMode: /^mixed$/,
    NotifyAccess: /^all$/,
    SyslogIdentifier: /^%N$/,
    StandardOutput: /^null$/,
    StandardError: /^null$/,
    LogExtraFields: /^CONTAINER_NAME=%N$/,
    SuccessExitStatus: /^[\d ]*$/,
    RestartForceExitStatus: /^(?:143)?$/,
    Restart: /^(?:no|always|on-failure)$/,
    RestartSec: DURATION,
    RemainAfterExit: /^yes$/,
    TimeoutStartSec: DURATION,
    TimeoutStopSec: DURATION,
    MemoryMax: SIZE,
    MemorySwapMax: SIZE,
    MemoryLow: SIZE,
    OOMPolicy: /^stop$/,
    CPUQuota: SIZE,
    // At most the default, so that a project cannot take the CPU from the others.
    CPUWeight: /^(?:[1-9]\d?|100)$/,
    TasksMax: SIZE,
    RuntimeDirectory: /^rkt\/attach\/%N$/,
    ExecStart: new RegExp(
      `^(?:/usr/lib/rkt/rt-attach serve %N [0-9a-f]{64} )?/usr/lib/rkt/rt-exec ${POD} [\\w-]+(?: quiet)?$`,
    ),
    ExecStartPost: new RegExp(`^${hooks("post_start")}$`),
    ExecStop: new RegExp(`^-(?:/usr/lib/rkt/rt-kill ${POD} [\\w-]+|${hooks("pre_stop")})$`),
    ExecStopPost: new RegExp(`^-/usr/lib/rkt/rt-stop ${POD} [\\w-]+$`),
    EnvironmentFile: /^%t\/fleet\/files\/%n\/files\/command$/,
  },
  "X-Fleet": {
    // See conflicts.ts for the patterns.
    ...Object.fromEntries(
      ["MachineID", "MachineMetadata", "Conflicts", "Pin", "MinAvailable"].map((key) => [key, /^[^\\]*$/]),
    ),
    // With a specifier, each replica could reserve a port that was not checked.
    Reserve: /^[^\\%]*$/,
  },
};

/** What users have asked for, if fleetctl has written one of these keys for them. */
const MEANINGS = new Map([
  ["CPUWeight", "more than the usual share of the CPU (lower cpu_shares)"],
  ["AllowedCPUs", "a choice of CPUs (cpuset)"],
  ["OOMScoreAdjust", "its own priority when memory runs out (oom_score_adj)"],
  ["DeviceAllow", "a device of the machine"],
]);

/** Without these, a container would share the machine's mounts, network or devices. */
const REQUIRED = ["PrivateMounts", "PrivateNetwork", "DevicePolicy"];
/** A variable for a word of the container's command. Any other one, such as LD_PRELOAD, would also reach the programs that systemd runs as root. */
const WORD_VARIABLE = /^(FLEET_WORD_\d+)="((?:[^"\\]|\\["\\$`])*)"\n/gy;

/** systemd also ends a line at a carriage return or a NUL, even within a comment, and would find another setting. */
const HIDDEN_LINE_END = /[\r\0]|(?<!\\)\n/;

/** Reads the variables of a command. Returns undefined if the file contains anything else. */
function readVariables(files: FileEntries, decode: (base64: string) => string): Map<string, string> | undefined {
  const sent = files.filter(({ path }) => path === "files/command");
  const text = sent.map(({ data = "" }) => decode(data)).join("");
  const lines = [...text.matchAll(WORD_VARIABLE)];
  if (sent.length !== 1 || lines.map(([line]) => line).join("") !== text || text.includes("\0")) return undefined;
  return new Map(lines.map(([, name = "", value = ""]) => [name, value]));
}

/** Returns the words of a command line, if it is quoted exactly as fleetctl does that. systemd cannot then read it in another way. */
function readWords(value: string): string[] | undefined {
  try {
    const words = splitWords(unfoldValue(value));
    const isPlain = words.every(({ raw, text }) => raw === quoteWord(text)) && !/(?<! \\)\n/.test(value);
    return isPlain ? words.map(({ text }) => text) : undefined;
  } catch (error) {
    if (error instanceof UnitValueError) return undefined;
    throw error;
  }
}

/** Returns the program of a command line and its arguments, without the wrapper that sets the time zone. */
function readCommand(value: string): string[] {
  const words = readWords(value) ?? [];
  const isWrapped = words[0] === "/usr/bin/env" && /^RKT_FLAGS=--timezone=[\w/+-]+$/.test(words[1] ?? "");
  return words.slice(isWrapped ? 2 : 0);
}

/** Reports whether a unit prepares its pod. The pod of an earlier revision may have privileges. */
export function preparesPod(options: readonly UnitOption[]): boolean {
  const commands = options.filter(({ section, name }) => section === "Service" && name === "ExecStartPre");
  return commands.some(({ value }) => readCommand(value)[0] === PREPARE);
}

/** Reports whether a unit's container has no network. It then gets an empty namespace from crun instead of systemd. */
export function isOffline(options: readonly UnitOption[]): boolean {
  const commands = options.filter(({ name }) => name === "ExecStartPre").map(({ value }) => readCommand(value));
  const flags = commands
    .filter(([program]) => program === PREPARE)
    .flatMap((words) => (words.includes("--") ? words.slice(0, words.indexOf("--")) : words));
  const networks = flags.filter((flag) => flag.startsWith("--net="));
  const isConnected = commands.some(([program]) => program === "/usr/lib/rkt/rt-net");
  return !isConnected && networks.length > 0 && networks.every((flag) => flag === "--net=none");
}

function explainCommand(value: string, container: Container): string | undefined {
  const [program, first = "", ...rest] = readCommand(value);
  if (program === PREPARE && first === "%N") return explainArguments(rest, container);
  if (program === "/usr/lib/rkt/rt-net" && first === "add" && rest.join() === POD) return undefined;
  const isOwnerOrMode = program === "/bin/chown" ? /^\d+:\d+$/.test(first) : /^[0-7]{1,3}$/.test(first);
  if (/^\/bin\/ch(?:own|mod)$/.test(program ?? "") && isOwnerOrMode && rest.every((path) => SENT_FILE.test(path)))
    return undefined;
  if (program === "/usr/lib/rkt/rt-create" && first === "existing")
    return rest.every((path) => container.isOwnDirectory(path))
      ? undefined
      : `the path ${rest.join(" ")} of the machine`;
  if (program !== "/usr/lib/rkt/rt-create" || !["directory", "volume", "file"].includes(first))
    return "a command on the machine";
  const [path = "", owner = "", ...content] = rest;
  // rt-create reads the sent file as root, and refuses a link at the path.
  const [mode = "", source = "", ...surplus] = content;
  const isFile = first === "file" && /^[0-7]{1,3}$/.test(mode) && SENT_FILE.test(source) && surplus.length === 0;
  // The copy runs as root, and would write into a directory in which the container can create links.
  if (!isFile && (content.length > 0 || first === "file"))
    return "a writable copy of a directory (add :ro, or use a named volume)";
  return container.isOwnDirectory(path) && /^\d+:\d+$/.test(owner) ? undefined : `the path ${path} of the machine`;
}

/** Returns the files and directories that a unit creates or updates on the machine before each start. */
export function listCreatedPaths(options: readonly UnitOption[]): string[] {
  const commands = options.filter(({ name }) => name === "ExecStartPre").map(({ value }) => readCommand(value));
  const creations = commands.filter(([program]) => program === "/usr/lib/rkt/rt-create");
  return creations.map(([, , path]) => path).filter((path): path is string => path?.startsWith("/") === true);
}

function describeKey(section: string, name: string, line: string): string {
  const isOwn = (path: string) => UNIT_KEYS["Unit"]?.["RequiresMountsFor"]?.test(path);
  const path = name === "RequiresMountsFor" ? line.split(" ").find((one) => !isOwn(one)) : undefined;
  if (path !== undefined) return `the path ${JSON.stringify(path)} of the machine`;
  return MEANINGS.get(name) ?? `${name}= in [${section}]`;
}

/** Returns what a unit has that a plain container of its project does not, or undefined. */
export function explainUnit(
  options: readonly UnitOption[],
  given: Omit<Container, "variables">,
  decode: (base64: string) => string,
): string | undefined {
  const ofFiles = explainFiles(given, decode);
  if (ofFiles !== undefined) return ofFiles;
  const hasVariables = options.some(({ name }) => name === "EnvironmentFile");
  const variables = hasVariables ? readVariables(given.files, decode) : new Map<string, string>();
  if (variables === undefined) return "EnvironmentFile= in [Service]";
  const marker = new RegExp(`^rkt/projects/\\.pins/${given.project}\\.[\\w-]+$`);
  for (const { section, name, value } of options) {
    if (HIDDEN_LINE_END.test(value)) return `a line break in ${name}=`;
    const isService = section === "Service";
    if (isService && name === "StateDirectory" && marker.test(value)) continue;
    if (isService && name === "ExecStartPre") {
      const problem = explainCommand(value, { ...given, variables });
      if (problem !== undefined) return problem;
      continue;
    }
    const keys = Object.hasOwn(UNIT_KEYS, section) ? UNIT_KEYS[section] : undefined;
    const pattern = keys !== undefined && Object.hasOwn(keys, name) ? keys[name] : undefined;
    const words = unfoldValue(value).split(/ +/);
    // Every container may read the script that comes with Keelson.
    const line = words.filter((word) => name !== "RequiresMountsFor" || word !== PITR_SCRIPT).join(" ");
    if (pattern?.test(line) !== true || /\p{Cc}/u.test(line)) return describeKey(section, name, line);
  }
  const required = REQUIRED.filter((key) => key !== "PrivateNetwork" || !isOffline(options));
  const missing = required.find((key) => !options.some(({ section, name }) => section === "Service" && name === key));
  return missing && `a container without ${missing}=`;
}
