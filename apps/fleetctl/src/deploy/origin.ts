// What a deploy must know about a project that was taken over from Docker.
import { realpath } from "node:fs/promises";
import { posix, resolve } from "node:path";
import { locateInside, nameSource, type Origin, type OriginPath, type Project } from "@keelson/compose";
import { ApiError } from "@keelson/fleet/client";
import type { ServiceEntity } from "@keelson/services/client";
import { type Definition, identifyAdvice, LIST_MAX, overlap } from "@keelson/services/definition";
import { quoteShellWord } from "@keelson/types";
import { containerMounts } from "@keelson/unit";
import { isBelow, isWithin, PROJECT_DIRECTORY } from "@keelson/volumes/copy";
import { isUnsupported } from "../if-unanswered.ts";
import type { Context } from "../io.ts";
import { locateRecord, type StoredOrigin } from "../takeover/record.ts";
import { digestFiles, NOTHING } from "./digest.ts";
import { findThisMachine, inspectPaths, lacksPath } from "./machine-paths.ts";

/** Returns the origin of a project whose relative paths release 0.6.0 has copied to `paths`. */
export function describeCopies(project: string, paths: readonly string[]): StoredOrigin {
  const base = `${PROJECT_DIRECTORY}/${project}`;
  const nameCopy = (path: string) => `./${posix.relative(base, path)}`.replaceAll(/(?<=\/)_parent(?=\/|$)/g, "..");
  const copies = [...new Set(paths)].filter((path) => path === base || isBelow(path, base));
  return { paths: copies.map((path) => ({ source: nameCopy(path).replace(/\/$/, ""), path })), keepsPorts: false };
}

/** Release 0.6.0 has recorded a takeover only on its machine. This brings that fact into the cluster. */
async function findEarlierTakeover(context: Context, name: string, own: readonly ServiceEntity[], isDryRun: boolean) {
  const volumes = own.flatMap((service) => service.volumes ?? []).map(({ path }) => path);
  if (describeCopies(name, volumes).paths.length === 0) return undefined;
  if (!(await context.client.features()).has("dockerOrigins")) return undefined;
  if (!(await inspectPaths(context, [locateRecord(name)])).some(({ exists }) => exists)) return undefined;
  // A read-only directory with a writable part was copied too, but is no volume.
  const units = (await context.client.units()).filter((unit) =>
    own.some((one) => unit.name.startsWith(`${one.name}@`)),
  );
  const mounted = units.flatMap(({ options }) => containerMounts(options, undefined)).map(({ source }) => source);
  const origin = describeCopies(name, [...volumes, ...mounted]);
  if (!isDryRun) await context.services.call("setOrigin", { origin }, name);
  return origin;
}

/** Returns what came from Docker, with a warning for each path that this computer has changed. */
export async function readOrigin(
  context: Context,
  project: Project,
  existing: readonly ServiceEntity[],
  isDryRun = false,
): Promise<Origin | undefined> {
  const own = existing.filter((service) => service.project === project.name);
  const answer = await context.services.call("getOrigin", {}, project.name).catch((error: unknown) => {
    if (!isUnknownCall(error)) throw error;
  });
  const origin = answer?.origin ?? (await findEarlierTakeover(context, project.name, own, isDryRun));
  if (origin === undefined) return undefined;
  const here = (await findThisMachine(context))?.name;
  const volumes = own.flatMap((service) => service.volumes ?? []);
  const later = listLaterPaths(project, origin);
  const paths: OriginPath[] = [];
  for (const one of [...origin.paths, ...later]) {
    const { source, path, digest } = one;
    const local = resolve(project.directory, source);
    const machine = volumes.find((volume) => isWithin(path, volume.path))?.machine ?? here ?? "MACHINE";
    // After a move, the earlier machine still has files at the same path.
    const isMounted = machine === here && (await isSameFile(local, path));
    const found = isMounted ? NOTHING : await digestFiles(local);
    const isUnchanged = found !== undefined && found === digest && !hasChangedBefore(source, own);
    const warning =
      found === NOTHING || isUnchanged ? undefined : explainUnsent(project, local, `${machine}:${path}`, found);
    const isMissing = later.includes(one) && (await lacksPath(context, machine, path));
    const problem = isMissing ? explainMissing(source, `${machine}:${path}`) : undefined;
    paths.push({ source, path, warning, isRepeated: found === undefined, problem });
  }
  return { paths, keepsPorts: origin.keepsPorts };
}

const markChange = (source: string): string => identifyAdvice(`changed ${source}`);

const hasChangedBefore = (source: string, services: readonly ServiceEntity[]): boolean =>
  services.some(({ givenAdvice }) => givenAdvice?.includes(markChange(source)));

/**
 * Has the cluster remember the paths whose copies have ever differed. The user may have sent those by hand, so that a
 * copy with Docker's content now differs from the machine's. Even a project's credential can store advice.
 */
export function rememberChanges(
  definition: Definition,
  origin: Origin,
  existing: readonly ServiceEntity[],
): Definition {
  const deployed = existing.filter(({ name }) => name === definition.name);
  const changed = origin.paths.filter(
    ({ source, warning }) => warning !== undefined || hasChangedBefore(source, deployed),
  );
  const advice = [...changed.map(({ source }) => markChange(source)), ...(definition.advice ?? [])];
  return { ...definition, advice: advice.slice(0, LIST_MAX) };
}

function listBinds({ services }: Project) {
  const mounts = [...services.values()].flatMap((service) => service.peek("volumes")?.items ?? []);
  return mounts.filter((mount) => mount.peek("type")?.text === "bind");
}

/** Returns the parts of Docker's directories that the file has begun to mount by themselves. */
function listLaterPaths(project: Project, { paths }: StoredOrigin): StoredOrigin["paths"] {
  const nodes = listBinds(project).flatMap((mount) => mount.peek("source") ?? []);
  const relative = nodes.filter(({ text }) => text.startsWith("."));
  const sources = new Set(relative.map(({ filePath }) => nameSource(project.directory, filePath)));
  return [...sources].flatMap((source) => {
    const path = locateInside(paths, source);
    return path === undefined || paths.some((one) => one.source === source) ? [] : { source, path };
  });
}

const explainMissing = (source: string, remote: string): string =>
  `has ${source}, which is inside a directory that came from Docker, and so is not sent. Create ${remote}, or copy your files there`;

async function isSameFile(a: string, b: string): Promise<boolean> {
  const resolveLinks = (path: string) => realpath(path).catch(() => path);
  return (await resolveLinks(a)) === (await resolveLinks(b));
}

/** An earlier fleetd does not know the call, and refuses it to the credential of a project. */
const isUnknownCall = (error: unknown): boolean =>
  isUnsupported(error) || (error instanceof ApiError && error.status === 403);

/** Reports whether a service can write to a path of this computer's project, or to a part of it. */
function isWritten(project: Project, local: string): boolean {
  const writable = listBinds(project).filter((mount) => mount.peek("read_only")?.isTrue !== true);
  const sources = writable.flatMap((mount) => mount.peek("source") ?? []);
  return sources.some(({ filePath }) => overlap(resolve(filePath), local));
}

function explainSending(project: Project, local: string, remote: string): string {
  const source = nameSource(project.directory, local);
  const isDirectory = project.host.stat(local)?.isDirectory === true;
  // A file that rsync replaces would lose its owner.
  const formatCommand = (suffix: string) =>
    `rsync -rt --inplace ${quoteShellWord(source + suffix)} ${quoteShellWord(`root@${remote}${suffix}`)}`;
  if (isDirectory && isWritten(project, local))
    return `The services write there, so copying all of it would replace their data. Send each file that you have changed with ${formatCommand("/FILE")}`;
  return `If it is the newer one, run ${formatCommand(isDirectory ? "/" : "")}`;
}

/** The checksum makes this a new warning after each change. */
function explainUnsent(project: Project, local: string, remote: string, digest: string | undefined): string {
  const source = nameSource(project.directory, local);
  const state = digest === undefined ? "is too large to be compared" : `may differ (checksum ${digest})`;
  return `uses ${remote}, which came from Docker. Your copy of ${source} ${state}, and is not sent. ${explainSending(project, local, remote)}, and then run fleetctl restart. That command overwrites files, but deletes none, and new ones belong to root, so you may also need rm or chown there`;
}
