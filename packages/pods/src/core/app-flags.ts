import { parseSignal } from "@keelson/oci";
import { RequestError } from "../errors.ts";
import { parseAccess } from "./access.ts";
import { APPARMOR_ANNOTATION, parseProfile, UNCONFINED } from "./apparmor.ts";
import { CAPABILITIES, DEFAULT_CAPABILITIES, parseCapabilities } from "./capabilities.ts";
import { flagsOf, type ParsedFlags } from "./flags.ts";
import { parseHealth } from "./health-flags.ts";
import { parseInit } from "./init-process.ts";
import { type MountRequest, parseMount } from "./mount-flags.ts";
import type { AppRequest, InsecureOption, RestartRequest } from "./request.ts";
import { parseRlimit } from "./rlimits.ts";
import { parseSecrets } from "./secret.ts";
import {
  hasControl,
  parseCpu,
  parseDuration,
  parseInteger,
  parseMemory,
  parseName,
  parsePath,
  parseVariable,
  refuse,
} from "./values.ts";

export interface RawApp {
  readonly image: string;
  readonly flags: Map<string, string[]>;
  args: readonly string[];
}

/** Parses an app. Its own mounts replace those of `podMounts`, which every app has, with the same target. */
export function parseApp(
  { image, flags: values, args }: RawApp,
  insecure: ReadonlySet<InsecureOption>,
  podMounts: readonly MountRequest[],
): AppRequest {
  const flags = flagsOf(values, []);
  const mounts = parseMounts(flags);
  const optional = <K extends string, T>(
    key: K,
    flag: string,
    parse: (flag: string, text: string) => T,
  ): { [P in K]?: T } => {
    const text = flags.one(flag);
    return (text === undefined ? {} : { [key]: parse(`--${flag}`, text) }) as { [P in K]?: T };
  };
  const isAllRun = insecure.has("all") || insecure.has("all-run");
  const access = parseAccess(flags);
  const seccomp = access.seccompProfile === undefined ? (flags.one("seccomp") ?? "default") : "default";
  if (seccomp !== "default" && seccomp !== "none")
    refuse("--seccomp", seccomp, "is neither default, none nor the absolute path of a profile");
  return {
    image,
    args,
    ...optional("name", "name", parseName),
    ...optional("exec", "exec", parsePlain),
    ...optional("workingDir", "working-dir", parseDirectory),
    ...optional("user", "user", parsePlain),
    ...optional("group", "group", parsePlain),
    ...optional("stopSignal", "stop-signal", parseSignalName),
    ...optional("memoryBytes", "memory", parseMemory),
    ...optional("cpuMillis", "cpu", parseCpu),
    ...optional("cpuShares", "cpu-shares", (flag, text) => parseInteger(flag, text, 2, 262_144)),
    ...optional("tasksMax", "tasks-max", (flag, text) => parseInteger(flag, text, 1, 4_194_304)),
    ...optional("oomScoreAdjust", "oom-score-adj", (flag, text) => parseInteger(flag, text, -1000, 1000)),
    readOnlyRootfs: flags.is("readonly-rootfs"),
    mounts: [...podMounts.filter(({ target }) => !mounts.some((own) => own.target === target)), ...mounts],
    ...access,
    ...parseInit(flags),
    environment: flags.all("environment").map((text) => parseVariable("--environment", text)),
    annotations: parseAnnotations(flags, isAllRun),
    ...parseCapabilityFlags(flags, isAllRun || insecure.has("capabilities")),
    seccomp: isAllRun || insecure.has("seccomp") ? "none" : seccomp,
    isNewPrivilegesAllowed: flags.has("no-new-privileges") && !flags.is("no-new-privileges"),
    restart: parseRestart(flags),
    stopTimeoutMs: parseDuration("--stop-timeout", flags.one("stop-timeout") ?? "10s"),
    rlimits: flags.all("rlimit").map((text) => parseRlimit("--rlimit", text)),
    ...optionalHealth(flags),
    ...(flags.has("secret") ? { secrets: parseSecrets("--secret", flags.all("secret")) } : {}),
  };
}

export function parseMounts(flags: ParsedFlags): MountRequest[] {
  return flags.all("mount").map((text) => parseMount("--mount", text));
}

function optionalHealth(flags: ParsedFlags): Pick<AppRequest, "health"> {
  const health = parseHealth(flags);
  return health === undefined ? {} : { health };
}

function parseRestart(flags: ParsedFlags): RestartRequest {
  const policy = flags.one("restart") ?? "no";
  if (policy !== "no" && policy !== "on-failure" && policy !== "always")
    refuse("--restart", policy, "is none of no, on-failure, always");
  return { policy, delayMs: parseDuration("--restart-delay", flags.one("restart-delay") ?? "1s") };
}

function parseCapabilityFlags(
  flags: ParsedFlags,
  isAll: boolean,
): Pick<AppRequest, "capabilities" | "addedCapabilities" | "hasAllCapabilities"> {
  const given = ["caps-retain", "caps-remove", "caps-add"].filter((name) => flags.has(name));
  if (flags.has("caps-retain") && given.length > 1)
    throw new RequestError("--caps-retain lists all capabilities: leave out --caps-add and --caps-remove", {
      flag: "caps-retain",
    });
  const words = (name: string) => flags.all(name).flatMap((text) => (text === "" ? [] : text.split(",")));
  const isAllIn = (name: string) => words(name).some((word) => word.toLowerCase() === "all");
  const list = (name: string) =>
    words(name)
      .filter((word) => word.toLowerCase() !== "all")
      .flatMap((word) => parseCapabilities(`--${name}`, word));
  if (isAllIn("caps-retain")) return { capabilities: CAPABILITIES, hasAllCapabilities: true };
  if (flags.has("caps-retain")) return { capabilities: [...new Set(list("caps-retain"))].toSorted() };
  const added = isAllIn("caps-add") ? CAPABILITIES : list("caps-add");
  const addedCapabilities = added.length === 0 ? {} : { addedCapabilities: added };
  if (isAll) return { capabilities: ["all"], hasAllCapabilities: true, ...addedCapabilities };
  if (isAllIn("caps-add") && isAllIn("caps-remove"))
    throw new RequestError("--caps-add=all and --caps-remove=all contradict each other", { flag: "caps-add" });
  const removed = new Set(list("caps-remove"));
  // As podman: without the defaults, only what is added remains.
  const base = isAllIn("caps-remove") ? [] : DEFAULT_CAPABILITIES;
  const capabilities = [...new Set([...base, ...added])].filter((name) => !removed.has(name)).toSorted();
  return { capabilities, ...addedCapabilities, ...(isAllIn("caps-add") ? { hasAllCapabilities: true } : {}) };
}

function parseSignalName(flag: string, text: string): string {
  if (parseSignal(text) === undefined) refuse(flag, text, "is not a signal, such as SIGTERM or 15");
  return text;
}

function parsePlain(flag: string, text: string): string {
  if (text === "" || hasControl(text)) refuse(flag, text, "is empty or holds control characters");
  return text;
}

function parseDirectory(flag: string, text: string): string {
  return text === "/" ? text : parsePath(flag, text);
}

/** A privileged app is unconfined unless it names a profile, as with Docker. */
function parseAnnotations(flags: ParsedFlags, isPrivileged: boolean): AppRequest["annotations"] {
  const all = Object.fromEntries(flags.all("annotation").map(parseAnnotation));
  const profile = flags.one("apparmor") ?? all[APPARMOR_ANNOTATION] ?? (isPrivileged ? UNCONFINED : undefined);
  return profile === undefined ? all : { ...all, [APPARMOR_ANNOTATION]: parseProfile("--apparmor", profile) };
}

function parseAnnotation(text: string): readonly [string, string] {
  const at = text.indexOf("=");
  if (at < 1 || hasControl(text)) refuse("--annotation", text, "is not NAME=VALUE");
  return [text.slice(0, at), text.slice(at + 1)];
}
