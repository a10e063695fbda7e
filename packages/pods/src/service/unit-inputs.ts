import { createHash } from "node:crypto";
import { readFile } from "node:fs/promises";
import { basename, join, resolve } from "node:path";
import { listOptional, pathExists } from "@keelson/host/optional";
import { StoreLayout } from "@keelson/images/internal";
import type { PodFile } from "../core/container-files.ts";
import type { PodRequest } from "../core/request.ts";
import { POD_FILES } from "../core/start-files.ts";
import type { RuntimeImage } from "./images.ts";
import { INIT_PATH, zoneFile } from "./local-files.ts";

/** Paths of the network configurations in a directory. */
export async function networkFiles(directory: string): Promise<string[]> {
  return (await listOptional(directory))
    .filter((name) => /\.(conf|conflist)$/.test(name))
    .map((name) => join(directory, name));
}

/** Directory of the networks of `.network` files. Their services write them at each boot, one `NAME.conflist` each. */
export const GENERATED_NETWORKS = "/run/rkt/net.d";

/** A line about devices that never holds: rt-prepare prepares the pod again at each start. */
export const NEVER_CURRENT = "absent /";

/** Files that rt-prepare compares with those on the machine, to find out whether a unit's pod is out of date. */
export interface UnitInputs {
  /** Lines for `b2sum --check`. */
  readonly checksums: readonly string[];
  /** `COUNT DIRECTORY` for each directory of network configurations, since a new file can replace another one. */
  readonly directories: readonly string[];
  /** `present PATH` or `absent PATH` for each device or file that the machine may lack. */
  readonly devices: readonly string[];
}

/** Records environment files, seccomp profiles and network configurations. Call it before they are used, so that a change meanwhile is found later. */
export async function readInputs(
  request: PodRequest,
  networkDirectories: readonly string[],
  root = "/var/lib/rkt",
): Promise<UnitInputs> {
  const joined = request.net.kind === "cni" ? request.net.networks.map(({ name }) => name) : [];
  const isOperators = (directory: string) => joined.length > 0 && directory !== GENERATED_NETWORKS;
  const directories = networkDirectories.filter(isOperators);
  const networks = await Promise.all(directories.map(networkFiles));
  // At boot, those of other pods may not be there yet.
  const generated = networkDirectories.includes(GENERATED_NETWORKS)
    ? (await networkFiles(GENERATED_NETWORKS)).filter((path) => joined.includes(basename(path, ".conflist")))
    : [];
  const profiles = request.apps.flatMap(({ seccompProfile: path }) => (path === undefined ? [] : [path]));
  const files = [...request.environmentFiles, ...profiles].map((path) => resolve(path));
  const names = request.hasHostsOfMachine === true ? ["/etc/hosts"] : [];
  if (names.length > 0 && request.net.kind === "host") names.push("/proc/sys/kernel/hostname");
  const optional = [
    ...(request.timezone === undefined ? [] : [zoneFile(request.timezone)]),
    ...(request.networkOf === undefined ? [] : [join(root, "pods/named", request.networkOf, "plan.json")]),
  ];
  const paths = [...files, ...names, ...networks.flat(), ...generated];
  for (const path of optional) if (await pathExists(path)) paths.push(path);
  const devices = request.apps
    .flatMap((app) => app.devices ?? [])
    .filter(({ isOptional }) => isOptional)
    .map(({ source }) => source)
    .concat(optional);
  // An init that was missing, too.
  if (request.apps.some((app) => app.hasInit)) devices.push(INIT_PATH);
  return {
    checksums: await Promise.all(paths.map(async (path) => checksumLine(path, await readOptional(path)))),
    directories: directories.map((directory, i) => `${networks[i]?.length ?? 0} ${directory}`),
    devices: [
      ...(await Promise.all(
        devices.map(async (source) => `${(await pathExists(source)) ? "present" : "absent"} ${source}`),
      )),
      ...(request.pullPolicy === "always" ? [NEVER_CURRENT] : []),
    ],
  };
}

/**
 * Records which image the names of the request denote. All names of the image count, since a short one can stand for `localhost/app:1` or an alias.
 * An image that the request names by its digest never changes.
 */
export async function imageInputs(
  root: string,
  request: PodRequest,
  images: readonly RuntimeImage[],
): Promise<string[]> {
  const layout = new StoreLayout(root);
  const names = images.flatMap(({ id, names: all }, i) =>
    request.apps[i]?.image.includes("@") === true ? [] : all.map((name) => ({ id, path: layout.name(name) })),
  );
  const lines = names.map(async ({ id, path }) => {
    const text = await readOptional(path);
    // When the name was moved to another image meanwhile, the checksum must not match.
    return checksumLine(path, text?.includes(id) === true ? text : undefined);
  });
  return await Promise.all(lines);
}

/**
 * Version of what follows from a plan, such as config.json. rt-prepare has the same number, and prepares pods of other versions again. Increase both when
 * a corrected file must reach the containers of existing units.
 */
export const LAYOUT_VERSION = 4;

/** Returns the files of a unit's pod that rt-prepare reads. */
export function unitFiles(unitArguments: readonly string[], inputs: UnitInputs, images: readonly string[]): PodFile[] {
  const file = (path: string, lines: readonly string[]): PodFile => ({
    path,
    content: lines.map((line) => `${line}\n`).join(""),
    mode: 0o600,
  });
  return [
    { path: POD_FILES.arguments, content: `${unitArguments.join("\n")}\n`, mode: 0o600 },
    file(POD_FILES.layout, [String(LAYOUT_VERSION)]),
    file(POD_FILES.inputs, [...inputs.checksums, ...images]),
    file(POD_FILES.networks, inputs.directories),
    file(POD_FILES.devices, inputs.devices),
  ];
}

/** Formats a line of `b2sum`, which escapes special characters in names after a leading backslash. */
function checksumLine(path: string, content: Buffer | string | undefined): string {
  const sum = content === undefined ? "0".repeat(128) : createHash("blake2b512").update(content).digest("hex");
  const escaped = path.replaceAll("\\", "\\\\").replaceAll("\n", "\\n").replaceAll("\r", "\\r");
  return `${escaped === path ? "" : "\\"}${sum}  ${escaped}`;
}

/** Reads a file. One that cannot be read never matches its checksum, and its user reports the error. */
async function readOptional(path: string): Promise<Buffer | undefined> {
  return await readFile(path).catch(() => undefined);
}
