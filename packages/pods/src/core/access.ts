import { resolveUser, type UserFiles } from "@keelson/oci";
import * as z from "zod";
import { CAPABILITIES } from "./capabilities.ts";
import { type DeviceRequest, parseDevice } from "./devices.ts";
import type { FlagTable, ParsedFlags } from "./flags.ts";
import { convertProfile, seccompProfile } from "./seccomp-profile.ts";
import { hasControl, ID_MAX, parseInteger, parsePath, refuse } from "./values.ts";

/** Flags of an app for its access to devices, paths and system calls, in addition to the simple switches. */
export const ACCESS_FLAGS: FlagTable = {
  "readonly-tmpfs": {
    kind: "switch",
    help: "with --readonly-rootfs: /tmp and /run are writable memory (default: true)",
  },
  mask: { kind: "value", hint: "PATH", repeats: true, help: "a path that the app does not see" },
  unmask: { kind: "value", hint: "PATH", repeats: true, help: "a path of /proc or /sys to show, or a pattern" },
  device: {
    kind: "value",
    hint: "DEVICE[:PATH][:rwm]",
    repeats: true,
    help: "a device of the machine, as in /dev/kvm",
  },
};

/** Groups, devices, paths and system calls that an app may use. Absent values are defaults. */
export interface AccessRequest {
  readonly additionalGids: readonly number[];
  /** Names of groups of the image. */
  readonly additionalGroups?: readonly string[];
  readonly devices?: readonly DeviceRequest[];
  /** Whether /tmp and /run of a read-only container are writable memory. */
  readonly readOnlyTmpfs?: boolean;
  /** Hidden paths besides the default ones, and default ones that are visible. */
  readonly maskedPaths?: readonly string[];
  readonly unmaskedPaths?: readonly string[];
  /** Path of a seccomp profile that replaces the default filter. */
  readonly seccompProfile?: string;
  /** Content of that file. */
  readonly seccompText?: string;
}

/** Parses the flags of {@link ACCESS_FLAGS}, `--supplementary-gids` and the path of `--seccomp`. @throws RequestError */
export function parseAccess(flags: ParsedFlags): AccessRequest {
  const all = <K extends string, T>(key: K, flag: string, parse: (flag: string, text: string) => T) =>
    flags.has(flag) ? { [key]: flags.all(flag).map((text) => parse(`--${flag}`, text)) } : {};
  const gids = "--supplementary-gids";
  const groups = flags.all("supplementary-gids").flatMap((list) => list.split(",").filter((text) => text !== ""));
  const names = groups.filter((text) => !/^[-\d]/.test(text));
  const filter = flags.one("seccomp");
  return {
    additionalGids: groups.filter((text) => !names.includes(text)).map((text) => parseInteger(gids, text, 0, ID_MAX)),
    ...(names.length === 0 ? {} : { additionalGroups: names.map((text) => parseGroup(gids, text)) }),
    ...all("devices", "device", parseDevice),
    ...all("maskedPaths", "mask", parsePath),
    ...all("unmaskedPaths", "unmask", parsePath),
    ...(flags.has("readonly-tmpfs") ? { readOnlyTmpfs: flags.is("readonly-tmpfs") } : {}),
    ...(filter?.startsWith("/") === true ? { seccompProfile: parsePath("--seccomp", filter) } : {}),
  };
}

function parseGroup(flag: string, text: string): string {
  return hasControl(text) || text.includes(":") ? refuse(flag, text, "is neither a group nor its number") : text;
}

const absolute = z.string().startsWith("/").max(4096);

/** Fields of an app's plan. */
export const accessSchema = {
  devices: z
    .array(z.strictObject({ source: absolute, target: absolute, access: z.string(), isOptional: z.boolean() }))
    .optional(),
  readOnlyTmpfs: z.boolean().optional(),
  maskedPaths: z.array(absolute).optional(),
  unmaskedPaths: z.array(absolute).optional(),
  /** Replaces the default filter of `seccomp: "default"`. */
  seccompProfile: seccompProfile.optional(),
} as const;

/** Returns the fields of {@link accessSchema}. @throws RequestError for an invalid seccomp profile */
export function accessPlan(
  app: AccessRequest & { readonly capabilities: readonly string[] },
  architecture: string,
): z.infer<z.ZodObject<typeof accessSchema>> {
  const { devices, readOnlyTmpfs, maskedPaths, unmaskedPaths, seccompProfile: path, seccompText = "" } = app;
  const capabilities = app.capabilities.includes("all") ? CAPABILITIES : app.capabilities;
  const container = { capabilities, architecture };
  return {
    ...(devices === undefined ? {} : { devices: [...devices] }),
    readOnlyTmpfs,
    ...(maskedPaths === undefined ? {} : { maskedPaths: [...maskedPaths] }),
    ...(unmaskedPaths === undefined ? {} : { unmaskedPaths: [...unmaskedPaths] }),
    ...(path === undefined ? {} : { seccompProfile: convertProfile(seccompText, path, container) }),
  };
}

/** Returns the numbers of an app's further groups, which the image may name. @throws UserLookupError */
export function groupIds({ additionalGids, additionalGroups = [] }: AccessRequest, files: UserFiles): number[] {
  return [...additionalGids, ...additionalGroups.map((name) => resolveUser(`0:${name}`, files).gid)];
}
