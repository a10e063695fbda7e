// `stop`, `start` and `restart` for projects and services. Those for units are in lifecycle.ts.
import { parseUnitName } from "@keelson/unit";
import type { CreateOptions } from "../create.ts";
import { follow } from "../deploy/follow.ts";
import { CommandError, type Context } from "../io.ts";
import { hasLocalProject } from "../local-project.ts";
import { warnOfLostMachines } from "../lost-machines.ts";
import { unitName, withType } from "../names.ts";
import { listServicesOf, resolveNames } from "../resolve.ts";
import { type Group, type SortedNames, sortNames } from "../sort-names.ts";
import { ATTEMPT_MS, type Blocking, POLL_MAX_MS, patiently } from "../wait.ts";
import { restart, start, stop } from "./lifecycle.ts";

type Names = Pick<SortedNames, "units" | "groups">;

/** Without arguments and without a Compose file, upstream's answer stays: there is nothing to do. */
async function readNames(context: Context, args: readonly string[]): Promise<Names> {
  if (args.length > 0) return await sortNames(context, args, { isChanging: true });
  const groups = (await hasLocalProject(context)) ? await resolveNames(context, [], { kinds: ["project"] }) : [];
  return { units: [], groups };
}

/** Returns the names of the services by project. One call for each project lets the cluster order them. */
function listByProject(groups: readonly Group[]): [project: string, services: string[]][] {
  const byProject = Map.groupBy(groups.flatMap(listServicesOf), ({ project }) => project);
  return Array.from(byProject, ([project, services]) => [project, [...new Set(services.map(({ name }) => name))]]);
}

/** Runs `fleetctl stop`. */
export async function stopNamed(context: Context, args: readonly string[], blocking: Blocking): Promise<number> {
  const { units, groups } = await readNames(context, args);
  const oneOff = groups.flatMap(listServicesOf).find(({ isOneOff }) => isOneOff);
  if (oneOff !== undefined)
    throw new CommandError(`${oneOff.name} is a one-off command. To end it, run: fleetctl destroy ${oneOff.name}`);
  const exitCode = groups.length === 0 || units.length > 0 ? await stop(context, units, blocking) : 0;
  const projects = listByProject(groups);
  for (const [project, services] of projects) await context.services.call("stopProject", { services }, project);
  await awaitStop(
    context,
    projects.flatMap(([, services]) => services),
    blocking,
  );
  if (projects.length > 0) await warnOfLostMachines(context);
  return exitCode;
}

/** Waits until some services have no containers any more. @throws CommandError */
export async function awaitStop(
  { io, services }: Context,
  names: readonly string[],
  blocking: Blocking,
): Promise<void> {
  const left = new Set(names);
  if (!blocking.isBlocking) return io.out(names.map((name) => `${name}: is stopping\n`).join(""));
  const startMs = io.nowMs();
  while (left.size > 0) {
    if (io.signal.aborted || io.nowMs() - startMs > (blocking.attempts * ATTEMPT_MS || Number.POSITIVE_INFINITY))
      throw new CommandError(
        `the cluster is still stopping ${[...left].join(", ")} (see: fleetctl ps)`,
        io.signal.aborted ? 130 : 1,
      );
    await io.sleep(POLL_MAX_MS);
    const all = await patiently(io, Number.POSITIVE_INFINITY, () => services.services());
    for (const name of left) {
      const service = all.find((one) => one.name === name);
      if (service !== undefined && service.stopped === undefined)
        throw new CommandError(`${name} was started again by another command`);
      if (service !== undefined && service.replicas.length + service.stopping.length > 0) continue;
      left.delete(name);
      io.out(`${name}: stopped (${Math.round((io.nowMs() - startMs) / 1_000)} s)\n`);
    }
  }
}

/** Reports whether `start` would create a unit for an argument, from a file or from a template. That meaning comes first. */
async function isUnitSource({ io, client }: Context, arg: string): Promise<boolean> {
  if (withType(arg) === arg || (await io.readFile(withType(arg))) !== undefined) return true;
  const { template } = /^[\w.-]+@\d+$/.test(arg) ? parseUnitName(unitName(arg)) : {};
  return template !== undefined && ((await io.readFile(template)) ?? (await client.unit(template))) !== undefined;
}

/** Runs `fleetctl start`. */
export async function startNamed(
  context: Context,
  args: readonly string[],
  options: CreateOptions & Blocking,
): Promise<number> {
  const files: string[] = [];
  for (const arg of args) if (await isUnitSource(context, arg)) files.push(arg);
  const others = args.filter((arg) => !files.includes(arg));
  const { units, groups } =
    files.length > 0 && others.length === 0 ? { units: [], groups: [] } : await readNames(context, others);
  // A template has to come before its instances, so the order of the arguments stays.
  const given = [
    ...args.filter((arg) => files.includes(arg) || units.includes(arg)),
    ...units.filter((unit) => !args.includes(unit)),
  ];
  const codes = groups.length === 0 || given.length > 0 ? [await start(context, given, options)] : [];
  for (const [project, services] of listByProject(groups)) {
    const started = await context.services.call("startProject", { services }, project);
    for (const { name, wanted, job } of groups.flatMap(listServicesOf).filter((one) => one.project === project)) {
      if (started.changes.some((change) => change.name === name)) continue;
      const hint = wanted === 0 && job === undefined ? `, but has no replicas (see: fleetctl scale ${name}=1)` : "";
      context.io.out(`${name}: is not stopped${hint}\n`);
    }
    codes.push(await follow(context, started, options));
  }
  return Math.max(...codes);
}

/** Runs `fleetctl restart`. An unknown name restarts nothing. */
export async function restartNamed(
  context: Context,
  args: readonly string[],
  { isRecreating, ...blocking }: Blocking & { readonly isRecreating: boolean },
): Promise<number> {
  const { services } = context;
  const targets =
    args.length === 0 ? (await readNames(context, [])).groups : await resolveNames(context, args, { isChanging: true });
  for (const target of targets)
    if (target.kind === "replica" && (await context.client.unit(target.name)) === undefined)
      throw new CommandError(`there is no replica ${target.name} (see: fleetctl status ${target.service.name})`);
  const units = targets.flatMap(({ kind, name }) => (kind === "unit" || kind === "replica" ? name : []));
  const codes = targets.length === 0 || units.length > 0 ? [await restart(context, units, blocking)] : [];
  for (const { kind, name } of targets) {
    if (kind === "service") codes.push(await follow(context, await services.restart(name, isRecreating), blocking));
    if (kind !== "project") continue;
    const started = await services.call("restartProject", { isRecreating }, name);
    if (started.changes.length === 0) context.io.out(`${name} has only jobs, which a restart does not run\n`);
    codes.push(await follow(context, started, blocking));
  }
  return Math.max(...codes);
}
