// Derives the isolated copy of a container from its unit file. Settings of the unit are left out unless they are known to be harmless.
import { posix } from "node:path";
import {
  expandSpecifiers,
  parseExec,
  parseOptions,
  parseUnitName,
  quoteWord,
  type SpecifierHost,
  splitWords,
  type UnitOption,
  unfoldValue,
  unnamedVolumeTarget,
} from "@keelson/unit";
import type { VolumeUser } from "../core/index.ts";
import { isBelow, VOLUME_DIRECTORY } from "../core/paths.ts";

export interface TrialMachine {
  readonly specifiers: SpecifierHost;
  /** The restored copies, by the paths of their volumes. */
  readonly copies: ReadonlyMap<string, string>;
  /** Returns what is at a path. `special` is a socket, a pipe or a device. */
  readonly inspect: (path: string) => "directory" | "file" | "special" | undefined;
}

export interface TrialPlan {
  /** Assignments for the section [Service]. */
  readonly settings: readonly string[];
  /** The arguments of `rt-prepare` and of `rt-exec` that follow the pod. systemd still expands variables in them. */
  readonly prepare: readonly string[];
  readonly exec: readonly string[];
  /** Paths of the machine that the real container has mounted, and that the copy lacks. */
  readonly withheld: readonly string[];
}

const KEPT_SETTING = /^(?:Type|Environment|EnvironmentFile|Memory(?:Max|High|SwapMax)|CPUQuota|TasksMax|Limit[A-Z]+)$/;
const DROPPED_FLAG =
  /^--(?:net|network-of|port|dns[\w-]*|pod-name|annotation(?!=rkt\.apparmor=)|pull-policy|volume-propagation|await-mounts|oom-score-adj|health-on-failure|health-startup-retries)(?:=|$)|^--health-(?:startup-)?interval=(?!disable$)/;
/** With these, a container can act on its machine even without a network. */
const PRIVILEGED_FLAG =
  /^--(?:device=|(?:pid|ipc)=host|insecure-options=.*\b(?:all(?!-fetch)|paths|capabilities)|caps-(?:add|retain)=.*(?:\bALL\b|SYS_(?:ADMIN|MODULE|RAWIO|TIME|BOOT)|DAC_READ_SEARCH))/i;
/** The files and secrets that were deployed with a replica. */
const DEPLOYED_FILES = "/run/fleet/files/";
/** Directories with sockets, which a read-only mount does not protect. */
const HAS_SOCKETS = /^(?:\/var)?\/(?:(?:run|dev|tmp)(?:\/|$)|$)/;

/** Returns the plan of a unit's copy, or the reason why it cannot have one. @throws UnitValueError */
export function planTrial(content: string, user: VolumeUser, machine: TrialMachine): TrialPlan | string {
  const options = parseOptions(content).filter(({ section }) => section === "Service");
  const files = DEPLOYED_FILES + (user.saved?.filesName ?? user.unit);
  const expand = (text: string) =>
    expandSpecifiers(text, parseUnitName(user.unit), machine.specifiers).replaceAll(DEPLOYED_FILES + user.unit, files);
  const [prepare, exec] = ["rt-prepare", "rt-exec"].map((script) => findCommand(options, script));
  if (prepare === undefined || exec === undefined) return "does not run a container from a .container or Compose file";
  if (options.findLast(({ name }) => name === "Type")?.value === "oneshot") return "is a job";
  const words = prepare.map(expand);
  const end = words.includes("--") ? words.indexOf("--") : words.length;
  if (words.slice(0, end).some((flag) => PRIVILEGED_FLAG.test(flag)))
    return "has privileges on its machine, so a copy cannot be isolated";
  const settings = options
    .filter(({ name }) => KEPT_SETTING.test(name))
    .map(({ name, value }) => {
      if (name !== "Environment") return `${name}=${expand(unfoldValue(value))}`;
      return `${name}=${splitWords(unfoldValue(value))
        .map(({ text }) => quoteWord(expand(text)))
        .join(" ")}`;
    });
  if (user.saved !== undefined) settings.push(...listOwnerCommands(options, expand, files));
  const deployed = settings.find((setting) => setting.startsWith(`EnvironmentFile=${DEPLOYED_FILES}`));
  if (deployed !== undefined && machine.inspect(deployed.replace(/^\w+=/, "")) === undefined)
    return "has not been started on this machine";
  const { flags, withheld } = replaceVolumes(
    words.slice(0, end).filter((flag) => !DROPPED_FLAG.test(flag)),
    user,
    machine,
  );
  const added = [
    "--net=none",
    "--oom-score-adj=1000",
    "--environment=FLEET_RESTORE_TEST=1",
    ...(flags.includes("--health-interval=disable") ? [] : ["--health-interval=2s", "--health-startup-interval=2s"]),
  ];
  return { settings, prepare: [...flags, ...added, ...words.slice(end)], exec, withheld };
}

/** Returns the arguments of one of rkt's scripts that follow the pod, together with the flags that the unit passes in RKT_FLAGS. */
function findCommand(options: readonly UnitOption[], script: string): string[] | undefined {
  for (const { name, value } of options) {
    if (!/^ExecStart(?:Pre)?$/.test(name) || !value.includes(script)) continue;
    const words = parseExec(unfoldValue(value)).flatMap(({ path, args }) => [path, ...args]);
    // In ExecStartPre= only the program counts. Its arguments include the container's command, which can have any word.
    const isProgram = (word: string) =>
      name === "ExecStart" ? word.endsWith(`/${script}`) : !/^(?:\w+=|(?:.*\/)?env$)/.test(word);
    const at = words.findIndex(isProgram);
    const recent = words.slice(0, at).flatMap((word) => /^RKT_FLAGS=(.+)/.exec(word)?.[1]?.split(" ") ?? []);
    if (words[at]?.endsWith(`/${script}`) === true) return [...recent, ...words.slice(at + 2)];
  }
  return undefined;
}

/** Returns the commands with which a unit gives its private files their owner and mode. The files of a saved release have just been unpacked. */
function listOwnerCommands(options: readonly UnitOption[], expand: (text: string) => string, files: string): string[] {
  return options
    .filter(({ name, value }) => name === "ExecStartPre" && /^\/bin\/ch(?:own|mod) [\d:]+ /.test(value))
    .map(({ value }) => splitWords(unfoldValue(value)).map(({ text }) => expand(text)))
    .filter((words) => words.slice(2).every((path) => posix.normalize(path).startsWith(`${files}/`)))
    .map((words) => `ExecStartPre=${words.map(quoteWord).join(" ")}`);
}

/** Points the volumes at their restored copies. Every other path of the machine becomes read-only, is replaced by an empty volume, or is left out. */
function replaceVolumes(
  given: readonly string[],
  user: VolumeUser,
  machine: TrialMachine,
): { flags: string[]; withheld: string[] } {
  const withheld: string[] = [];
  const removed = new Set<string | undefined>();
  const flags = addUnnamedVolumes(given, user).map((flag) => {
    const [, name, escaped, rest = ""] = /^--volume=([^,]+),kind=host,source=([^,]+)(.*)$/s.exec(flag) ?? [];
    if (escaped === undefined) return flag;
    const source = unescapePath(escaped);
    const copy = findCopy(source, machine);
    if (copy !== undefined) return `--volume=${name},kind=host,source=${escapePath(copy)}${rest}`;
    const [kind, isReadOnly] = [machine.inspect(source), rest.includes(",readOnly=true")];
    if (kind === "file" || source.startsWith(DEPLOYED_FILES)) return isReadOnly ? flag : `${flag},readOnly=true`;
    if (kind === "directory" && isReadOnly && !HAS_SOCKETS.test(source)) return flag;
    withheld.push(source);
    // A deploy may have added a named volume that the service has not created yet.
    if (kind !== "directory" && !isBelow(source, VOLUME_DIRECTORY)) removed.add(name);
    return `--volume=${name},kind=empty`;
  });
  return { flags: flags.filter((flag) => !removed.has(/^--(?:mount=)?volume=([^,]+)/.exec(flag)?.[1])), withheld };
}

/** Mounts the unit's unnamed volumes by their paths. The copy is another pod, and would get empty ones. */
function addUnnamedVolumes(given: readonly string[], { mounts }: VolumeUser): readonly string[] {
  let flags = given;
  for (const [i, { path, target = unnamedVolumeTarget(path) }] of mounts.entries()) {
    if (target === undefined || unnamedVolumeTarget(path) === undefined) continue;
    const end = `,target=${escapePath(target)}`;
    flags = [
      ...flags.filter((flag) => !(flag.startsWith("--mount=") && flag.endsWith(end))),
      `--volume=unnamed${i},kind=host,source=${escapePath(path)}`,
      `--mount=volume=unnamed${i}${end}`,
    ];
  }
  return flags;
}

/** Returns the place of a path in the copy of the innermost volume that contains it. */
function findCopy(source: string, { copies }: TrialMachine): string | undefined {
  const [found] = [...copies]
    .filter(([path]) => `${source}/`.startsWith(`${path}/`))
    .sort(([a], [b]) => b.length - a.length);
  return found && found[1] + source.slice(found[0].length);
}

const escapePath = (path: string): string => path.replaceAll(",", "%2C");
const unescapePath = (path: string): string => posix.resolve("/", path.replaceAll("%2C", ","));
