// Gives a project back to Docker with its current data, after a failed deploy or when the user asks for it.
import { posix } from "node:path";
import { formatSize } from "@keelson/cli";
import type { Project } from "@keelson/compose";
import { overlap } from "@keelson/services/definition";
import { isWithin } from "@keelson/volumes/copy";
import { isUnsupported } from "../if-unanswered.ts";
import { CommandError, type Context } from "../io.ts";
import { waitForOperation } from "../operations.ts";
import { forgetRequirements } from "./boot-order.ts";
import { THIS_MACHINE } from "./computer.ts";
import { formatRestore } from "./container-scripts.ts";
import type { DockerContainer } from "./inventory.ts";
import { isOfCluster } from "./matching.ts";
import { readFingerprints } from "./newer-data.ts";
import { listReturning, removeRecord, saveRecord, type TakeoverRecord } from "./record.ts";
import { readDockerProject, type Site } from "./site.ts";
import { copyWhileInUse, destroyServices } from "./steps.ts";
import { type Copy, setAside, Transfer } from "./transfer.ts";

/** A directory that holds the project is never renamed, and the Compose files in it stay as the user has them. */
function protectProject(copy: Copy, site: Site, project: Project, containers: readonly DockerContainer[]): Copy {
  const known = containers.map(({ directory }) => directory).filter((directory) => directory !== undefined);
  const here = site.address === undefined ? [posix.resolve(project.directory)] : [];
  const held = [...known, ...here].filter((directory) => isWithin(directory, copy.to));
  if (held.length === 0) return copy;
  const files = containers.flatMap((container) => container.files);
  const inside = files.filter((path) => isWithin(path, copy.to)).map((path) => posix.relative(copy.to, path));
  return { ...copy, projectFiles: [...new Set(inside)] };
}

interface HandBackOptions {
  /** Whether the takeover has failed. The application is then down, and the disks may have no room for a third copy. */
  readonly isUndo: boolean;
  /** Runs after the first pass, and is the last chance to refuse. */
  readonly confirm?: () => Promise<void>;
}

/** Destroys the services of a record, and copies their data to Docker. `record.copies` lead there. @throws CommandError */
export async function handBack(
  context: Context,
  site: Site,
  project: Project,
  record: TakeoverRecord,
  { isUndo, confirm }: HandBackOptions,
): Promise<void> {
  const { io } = context;
  const { containers } = await readDockerProject(site);
  const copies = record.copies.map((copy) => protectProject(copy, site, project, containers));
  const transfer = new Transfer(THIS_MACHINE, site.docker, copies, { reusesFiles: isUndo });
  for (const [{ from, to }, bytes] of await transfer.measure(io.signal))
    io.out(`${from} (${formatSize(bytes)}) goes to ${to} on ${site.docker.name}\n`);
  const destinations = copies.map(({ to }) => to);
  const fingerprints = record.fingerprints ?? (await readFingerprints(site.docker, destinations));
  try {
    await copyWhileInUse(context, transfer);
    await confirm?.();
  } catch (error) {
    await transfer.discard();
    throw error;
  }
  await saveRecord(site.project, { ...record, phase: "returning", fingerprints });
  io.out(`Destroying the services of ${site.project}\n`);
  await destroyServices(context, record.services);
  try {
    await transfer.complete(io.signal);
  } catch (error) {
    if (!isUndo)
      io.err(
        `${site.project} is down. Correct the problem below and repeat the command, or run fleetctl deploy to stay on Keelson`,
      );
    throw error;
  }
  const kept = isUndo ? "The files that the services have replaced are" : "Docker's older data is";
  for (const path of await transfer.install()) io.out(`${kept} kept in ${path}\n`);
  await finishReturn(context, site, project, record, { isUndo });
}

/** Ends an unfinished takeover or way back, and leaves Docker's data as it is. @throws CommandError */
export async function giveUp(context: Context, site: Site, project: Project, record: TakeoverRecord): Promise<void> {
  const isUndo = record.phase === "switched";
  const copies = listReturning(record);
  await destroyServices(context, record.services);
  await new Transfer(THIS_MACHINE, site.docker, copies).discard();
  if (isUndo) await new Transfer(site.docker, THIS_MACHINE, record.copies).discard();
  await finishReturn(context, site, project, { ...record, copies }, { isUndo });
}

/** Ends a takeover once Docker has the current data. It can be repeated. @throws CommandError */
export async function finishReturn(
  context: Context,
  site: Site,
  project: Project,
  record: TakeoverRecord,
  { isUndo }: HandBackOptions,
) {
  const { io, services } = context;
  await saveRecord(site.project, { ...record, phase: "returned" });
  const { containers } = await readDockerProject(site);
  await site.guard.run(formatRestore(record.containers.filter(({ id }) => containers.some((one) => one.id === id))));
  // Other programs may use a path of the host by now, unless a takeover that has failed has only just created it.
  const isOurs = ({ from, link = from }: Copy) => isUndo || isOfCluster(link);
  const outdated = record.copies.filter(
    (copy) => isOurs(copy) && !overlap(copy.from, posix.resolve(project.directory)),
  );
  for (const { from } of record.copies.filter((copy) => !outdated.includes(copy)))
    io.out(`${from} stays on this machine, but no longer gets the application's changes\n`);
  for (const path of await retire(context, site, outdated)) io.out(`The cluster's copy is kept in ${path}\n`);
  const inPlace = record.paths.filter((path) => !isOfCluster(path));
  if (site.address === undefined && inPlace.length > 0 && !isUndo)
    io.out(
      `Docker uses ${inPlace.join(", ")} again. Do not remove that with fleetctl volume rm, although it is listed as unused\n`,
    );
  await services.call("setOrigin", {}, site.project).catch((error: unknown) => {
    if (!isUnsupported(error)) throw error;
  });
  await forgetRequirements(record.services);
  await removeRecord(site.project);
}

/** Hides our copies, so that no later deploy starts on outdated data. Returns where their files are now. */
async function retire(context: Context, { machine }: Site, copies: readonly Copy[]): Promise<string[]> {
  const { services } = context;
  const paths = copies.map(({ from, link }) => link ?? from);
  for (const { path, machineId, usedBy } of (await services.call("listVolumes", {})).volumes)
    if (machineId === machine.id && usedBy.length > 0 && paths.includes(path))
      throw new CommandError(`${usedBy.join(" and ")} still uses ${path}. Stop it, and repeat the command`);
  const kept: string[] = [];
  for (const { from, link } of copies.toSorted((a, b) => (a.from < b.from ? -1 : 1))) {
    const aside = await setAside(THIS_MACHINE, from);
    if (aside !== undefined) kept.push(aside);
    if (link !== undefined) await THIS_MACHINE.run('[ ! -h "$1" ] || rm "$1"', [link]);
  }
  for (const { id, path, machineId, state, oldCopies } of (await services.call("listVolumes", {})).volumes) {
    // The directory is gone, so removeVolume deletes only its record. A volume with old copies is skipped, because the
    // call would delete those, too.
    if (id === undefined || machineId !== machine.id || state !== "unused" || oldCopies.length > 0) continue;
    if (!paths.some((one) => isWithin(path, one))) continue;
    const { operations } = await services.call("removeVolume", { volume: `${path}@${machine.name}`, scope: "volume" });
    for (const operation of operations) await waitForOperation(context, operation);
  }
  return kept;
}
