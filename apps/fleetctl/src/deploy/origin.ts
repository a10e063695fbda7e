// What a deploy must know about a project that was taken over from Docker.
import { realpath } from "node:fs/promises";
import { posix, resolve } from "node:path";
import { nameSource, type Origin, type OriginPath, type Project } from "@keelson/compose";
import { ApiError } from "@keelson/fleet/client";
import { readOptional } from "@keelson/host/optional";
import type { ServiceEntity } from "@keelson/services/client";
import { quoteShellWord } from "@keelson/types";
import { containerMounts } from "@keelson/unit";
import { isBelow, PROJECT_DIRECTORY } from "@keelson/volumes/copy";
import { ifUnanswered, isUnsupported } from "../if-unanswered.ts";
import type { Context } from "../io.ts";
import { locateRecord, type StoredOrigin } from "../takeover/record.ts";
import { digestFiles, NOTHING } from "./digest.ts";
import { inspectPaths } from "./machine-paths.ts";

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
  const id = (await readOptional("/etc/machine-id"))?.trim();
  const isMachine = (await context.client.machines().catch(ifUnanswered([]))).some((machine) => machine.id === id);
  const volumes = own.flatMap((service) => service.volumes ?? []);
  const paths: OriginPath[] = [];
  for (const { source, path, digest } of origin.paths) {
    const local = resolve(project.directory, source);
    const found = isMachine && (await isSameFile(local, path)) ? NOTHING : await digestFiles(local);
    const machine = volumes.find((volume) => volume.path === path)?.machine ?? "MACHINE";
    const isSame = found === NOTHING || (found !== undefined && found === digest);
    const warning = isSame ? undefined : explainUnsent(project, local, `${machine}:${path}`, found);
    paths.push({ source, path, warning, isRepeated: found === undefined });
  }
  return { paths, keepsPorts: origin.keepsPorts };
}

async function isSameFile(a: string, b: string): Promise<boolean> {
  const resolveLinks = (path: string) => realpath(path).catch(() => path);
  return (await resolveLinks(a)) === (await resolveLinks(b));
}

/** An earlier fleetd does not know the call, and refuses it to the credential of a project. */
const isUnknownCall = (error: unknown): boolean =>
  isUnsupported(error) || (error instanceof ApiError && error.status === 403);

/** The checksum makes this a new warning after each change. */
function explainUnsent(project: Project, local: string, remote: string, digest: string | undefined): string {
  const source = nameSource(project.directory, local);
  const slash = project.host.stat(local)?.isDirectory === true ? "/" : "";
  const state = digest === undefined ? "is too large to be compared" : `differs from Docker's (checksum ${digest})`;
  const command = `rsync -rt ${quoteShellWord(source + slash)} ${quoteShellWord(`root@${remote}${slash}`)}`;
  return `uses ${remote}, which came from Docker. Your copy of ${source} ${state}, and is not sent. To send it, run ${command}, and then fleetctl restart`;
}
