import { extname, isAbsolute } from "node:path";
import type { Project } from "../read/project.ts";
import { colocate, isWithin } from "./colocate.ts";
import { flatten, locateCopy } from "./copies.ts";
import { checkExposure } from "./exposure.ts";
import { addMount, type Mount, OF_MACHINE, quoteSource, readMount, statSource } from "./mount.ts";
import { mountFromDocker, relocate } from "./origin.ts";
import { literal, type Output } from "./output.ts";
import { borrowVolumes } from "./volumes-from.ts";
import { type Deployed, mountWrittenFiles } from "./written-files.ts";

const isRelative = ({ source }: Mount): boolean => source.startsWith(".");

/** Only if this computer has nothing at a path does its name decide. A missing file is then refused, where Docker would create a directory. */
const isDirectory = (mount: Mount): boolean => statSource(mount)?.isDirectory ?? !looksLikeFile(mount.source);

const looksLikeFile = (path: string): boolean =>
  /^\.(?!d$)[a-z]\w{0,9}$/i.test(extname(path)) || /(?:\/\.env|[A-Z][a-z]+file)$/.test(path);

const mayCreate = ({ node }: Mount): boolean => node.peek("bind")?.peek("create_host_path")?.isTrue !== false;

const overlaps = (a: string, b: string): boolean => isWithin(a, b) || isWithin(b, a);

/** A service that only reads a directory stays with the machine's copy, even if its writer is not being deployed. */
function isUsedByOthers({ name }: Project, source: string, { volumesOfOthers = [] }: Deployed): boolean {
  const copies = volumesOfOthers.filter((path) => isWithin(path, locateCopy(name, ".")));
  return copies.some((path) => overlaps(path, locateCopy(name, source)));
}

/**
 * Translates the `volumes` and `volumes_from` of all services, and returns those whose ports stay on one machine with their data. The services in each
 * group of `neighbours` share a machine, too.
 */
export function translateMounts(
  project: Project,
  outputs: readonly Output[],
  neighbours: readonly (readonly Output[])[],
  deployed: Deployed,
): Set<Output> {
  const own = outputs.flatMap((out) =>
    (out.service.get("volumes")?.items ?? []).flatMap((node) => readMount(out, node) ?? []),
  );
  const { borrowed, pairs } = borrowVolumes(outputs, own);
  const given = [...own, ...borrowed];
  const all = given.map((mount) => relocate(mount, deployed.origin));
  const directories = all.filter((mount) => isRelative(mount) && isDirectory(mount));
  const written = directories.filter(({ isReadOnly }) => !isReadOnly);
  const copied = directories.filter(
    ({ source }) =>
      written.some((other) => overlaps(source, other.source)) || isUsedByOthers(project, source, deployed),
  );
  const data = all.filter(
    (mount) =>
      copied.includes(mount) ||
      mount.isFromDocker === true ||
      !(isRelative(mount) || mount.instance || mount.source.endsWith(".volume") || OF_MACHINE.test(mount.source)),
  );
  const pinning = data.filter(({ source, isReadOnly }) => !isReadOnly || !isAbsolute(source));
  const files = mountWrittenFiles(
    all.filter((mount) => isRelative(mount) && !isDirectory(mount)),
    pinning,
    deployed,
  );
  const locate = (mount: Mount) => {
    if (copied.includes(mount)) return locateCopy(project.name, mount.source);
    if (files.kept.includes(mount)) return locateCopy(project.name, `./${flatten(mount.source)}`);
    return mount.isFromDocker && isWithin(mount.source, locateCopy(project.name, ".")) ? mount.source : undefined;
  };
  const placements = all.flatMap((mount, i) => {
    const path = locate(mount);
    const original = given[i];
    return path === undefined || original === undefined || !isRelative(original) ? [] : { ...original, path };
  });
  checkExposure(placements, deployed.volumes);
  for (const mount of all.filter((one) => !files.mounted.includes(one))) {
    if (isRelative(mount) && statSource(mount) === undefined && !mayCreate(mount))
      mount.node.refuse(`names ${mount.source}, which does not exist: create it, or remove create_host_path`);
    else if (copied.includes(mount)) copyDirectory(mount, copied);
    else if (isRelative(mount)) sendReadOnly(mount);
    else if (mount.isFromDocker) mountFromDocker(mount);
    else if (isAbsolute(mount.source)) mountMachinePath(mount, deployed.origin?.keepsPorts === true);
    else mountVolume(mount, own);
  }
  const pinned = colocate(project, [...data, ...files.kept], [...neighbours, ...pairs]);
  // Most such files are configurations, whose services keep their ports on the ingress.
  const isTied = (out: Output) => data.some((one) => one.out === out) || neighbours.flat().includes(out);
  return new Set([...pinned].filter((out) => isTied(out) || !files.kept.some((one) => one.out === out)));
}

/** Mounts a relative directory that some service writes to, or that overlaps such a one. */
function copyDirectory(mount: Mount, copied: readonly Mount[]): void {
  const { out, node, source } = mount;
  const onMachine = (path: string) => locateCopy(out.project.name, path);
  // The outer ones first: each is filled only while it does not exist.
  const outer = copied
    .filter((other) => isWithin(source, other.source))
    .sort((a, b) => a.source.length - b.source.length);
  for (const [path, mounts] of Map.groupBy(outer, (other) => other.source)) {
    const owner = ownerOf(mounts.find(({ isReadOnly }) => !isReadOnly)?.out ?? out);
    out.directories.push({
      path: onMachine(path),
      owner,
      seed: mounts[0] && statSource(mounts[0]) && path,
      position: node.position,
    });
  }
  node.warn(
    statSource(mount) === undefined
      ? `creates ${source} as ${onMachine(source)} on a machine, which pins the service; its files do not appear in your directory`
      : `copies ${source} to ${onMachine(source)}, which pins the service; if it is below 1 MiB, later deploys update the files that the container has not changed; if the container only reads them, add :ro`,
  );
  addMount(mount, literal(onMachine(source)));
}

/** A path that ends with a slash may be missing. The deploy refuses any other missing one. */
function sendReadOnly(mount: Mount): void {
  const { node, source } = mount;
  const isEmpty = statSource(mount) === undefined && isDirectory(mount);
  if (isEmpty) node.warn(`names ${source}, which does not exist: the container gets an empty directory`);
  addMount({ ...mount, isReadOnly: true }, literal(isEmpty ? `${source}/` : source));
}

/** @param isTied whether the service stays on the machine where Docker has run it with this path */
function mountMachinePath(mount: Mount, isTied: boolean): void {
  const { out, node, source } = mount;
  addMount(mount);
  if (OF_MACHINE.test(source) || !mayCreate(mount)) return;
  if (isDirectory(mount))
    out.directories.push({
      path: source,
      owner: ownerOf(out),
      model: isTied ? undefined : findInHome(mount),
      position: node.position,
    });
  else if (!isTied) node.warn(`needs ${source} on the machine: copy it there, or write a relative path, which is sent`);
}

/** Any user of a volume without `nocopy` fills it from its image. */
function mountVolume(mount: Mount, own: readonly Mount[]): void {
  const { out, node, source } = mount;
  addMount(mount);
  if (!own.every((one) => one.source !== source || one.node.peek("volume")?.peek("nocopy")?.isTrue === true)) return;
  const path = `/var/lib/rkt/volumes/${quoteSource(mount).replace(/\.volume$/, "")}`;
  const prefix = source.endsWith(".volume") ? "/usr/bin/env RKT_IS_FILLED=1 " : "";
  out.add("Service", "ExecStartPre", `${prefix}/usr/lib/rkt/rt-create volume ${path} 0:0`, node);
}

/** Returns the client's directory for a path that begins with `~`, if it exists. Install guides have users prepare those. */
function findInHome({ out, node, source }: Mount): string | undefined {
  if (node.peek("source")?.text.startsWith("~") !== true || out.project.host.stat(source) === undefined)
    return undefined;
  node.warn(`uses ${source} on the machine, and does not copy your files there: to send them, write a relative path`);
  return source;
}

function ownerOf({ service }: Output): string {
  const [, uid = "0", gid = "0"] = /^(\d+)(?::(\d+))?$/.exec(service.peek("user")?.text ?? "") ?? [];
  return `${uid}:${gid}`;
}
