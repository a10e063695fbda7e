import { listServiceKeys, nameOf, type Project, type ProjectOptions } from "@keelson/compose";
import {
  checkProfiles,
  type DeployHost,
  explainStartOrder,
  isProjectPath,
  listUnsent,
  printProject,
  type ReadOptions,
  readAllProfiles,
  readComposeSpecs,
  readDefinitions,
  readProject,
  selectServices,
} from "@keelson/deploy";
import type { ChangesEntity, ServiceEntity } from "@keelson/services/client";
import { DEPLOY_SERVICES_MAX, type Definition, serviceName } from "@keelson/services/definition";
import { CoreError } from "@keelson/types";
import { formatAccess } from "../access-text.ts";
import { checkDevices, mountDevices } from "../deploy/devices.ts";
import { checkDirectories } from "../deploy/directories.ts";
import { checkDockerVolumes } from "../deploy/docker-volumes.ts";
import { type Following, follow } from "../deploy/follow.ts";
import { requireOriginPaths } from "../deploy/gone-paths.ts";
import { requireClearName } from "../deploy/linked-directory.ts";
import { readOrigin, rememberChanges } from "../deploy/origin.ts";
import { explainPastedText } from "../deploy/pasted-text.ts";
import { planRenewal, type Renewal, renewVolumes, showRenewal } from "../deploy/renewal.ts";
import { uploadFiles } from "../deploy/uploads.ts";
import { CommandError, type Context, type Io } from "../io.ts";
import { Takeover } from "../takeover/from-docker.ts";
import { returnToDocker } from "../takeover/to-docker.ts";
import { createPusher, removeSuperseded } from "./images.ts";
import { destroyAll, reportDestroyed } from "./services.ts";

export interface DeployFlags
  extends Following,
    Omit<ReadOptions, "existing" | "composeSpecs" | "pusher" | "findRunning"> {
  readonly isDryRun: boolean;
  readonly mayRevert: boolean;
  readonly isAtomic: boolean;
  /** The services of the Compose file to deploy. Default: all. */
  readonly only: readonly string[] | undefined;
  readonly range: string | undefined;
  readonly compose: Omit<ProjectOptions, "paths"> & { readonly skipsDockerTools: boolean };
  readonly forgetData: string[] | undefined;
  readonly isPruning: boolean;
  /** `--renew-anon-volumes`. */
  readonly isRenewing: boolean;
  readonly skipsBackup: boolean;
  readonly isPrinting: boolean;
  /** Whether new volumes may be empty although Docker has volumes of the same names. */
  readonly mayStartEmpty: boolean;
  readonly isFromDocker: boolean;
  /** Where Docker runs, if that is another computer. */
  readonly ssh: string | undefined;
}

export const createHost = (io: Io): DeployHost => ({ ...io, warn: (message) => io.err(`WARNING: ${message}`) });

/** Reads a Compose project. If a directory stands for other files than its usual one, prints their names. */
export function openProject({ io, env }: Context, options: Parameters<typeof readProject>[2]): Project {
  const project = readProject(createHost(io), env, options);
  const found = project.paths.filter((path) => !options.paths.includes(path));
  if (found.length > 1 || (found.length > 0 && project.lookup("COMPOSE_FILE") !== undefined))
    io.err(`Reading ${project.paths.join(", ")}`);
  return project;
}

/** Runs `fleetctl deploy`. One request starts the deploy; the cluster completes it also without this process. */
export async function deploy(context: Context, args: readonly string[], flags: DeployFlags): Promise<number> {
  try {
    return await deployFiles(context, args, flags);
  } catch (error) {
    if (error instanceof CoreError)
      error.message = await explainPastedText(error.message, (path) => context.io.readFile(path));
    throw error;
  }
}

async function deployFiles(context: Context, args: readonly string[], flags: DeployFlags): Promise<number> {
  const { io, client, services } = context;
  const host = createHost(io);
  const { isDryRun, mayRevert, range, image, forgetData, isPruning } = flags;
  // `fleetctl deploy *` names these, too. Containers find them by themselves.
  const paths = [...new Set(args)].filter((path) => !/\.(?:volume|network|image)$/.test(path) && !isProjectPath(path));
  const choices = { ...flags.compose, targets: flags.only, paths: args.filter(isProjectPath) };
  const project = choices.paths.length > 0 ? openProject(context, choices) : undefined;
  if (project === undefined) refuseComposeFlags(flags);
  const count = paths.length + (project?.services.size ?? 0);
  if (count === 0 || count > DEPLOY_SERVICES_MAX)
    throw new CommandError(`a deploy has 1 to ${DEPLOY_SERVICES_MAX} services`);
  const listMachines = () => client.machines();
  if (project !== undefined && flags.isPrinting) {
    io.out(await printProject(host, project, listMachines));
    return 0;
  }
  if (flags.only !== undefined && isPruning) throw new CommandError("--service cannot be used with --prune");
  if (image !== undefined && !/^[\w.:/@[\]-]+$/.test(image))
    throw new CommandError(`--image ${JSON.stringify(image)} is not the name of an image`);
  checkTakeoverFlags(flags, project !== undefined && paths.length === 0);
  if (flags.isFromDocker && !(await client.features()).has("dockerOrigins"))
    throw new CommandError("--from-docker needs Keelson 0.7.0 on all machines: upgrade them");
  await using parts = new AsyncDisposableStack();
  const hasNewImages = flags.isBuilding === true || image !== undefined;
  const takeover =
    project !== undefined && flags.isFromDocker
      ? await Takeover.open(parts, context, project, { ...flags, address: flags.ssh, hasNewImages })
      : undefined;
  const before = await services.services();
  if (project !== undefined && !before.some((one) => one.project === project.name)) {
    const nameWith = (FLEETCTL_PROJECT: string) =>
      readProject({ ...host, warn: () => {} }, { ...context.env, FLEETCTL_PROJECT }, choices).name;
    requireClearName(project, context.env, nameWith);
  }
  const pusher = createPusher(context, isDryRun);
  const origin = takeover?.origin ?? (project && (await readOrigin(context, project, before, isDryRun)));
  const allSpecs = project && (await readComposeSpecs(project, listMachines, before, await client.features(), origin));
  const composeSpecs = allSpecs && flags.only ? selectServices(allSpecs, flags.only, before) : allSpecs;
  const specs = {
    all: project === undefined ? [] : await readAllProfiles(project, choices, listMachines),
    active: allSpecs ?? [],
    selected: composeSpecs ?? [],
  };
  checkProfiles(specs, before);
  const { definitions, needed, uploads, superseded } = await readDefinitions(host, paths, {
    ...flags,
    existing: before,
    composeSpecs,
    pusher,
    findRunning: takeover?.findRunning(pusher),
  });
  const orphans = project === undefined ? [] : listOrphans(project, definitions, before);
  for (const { name } of flags.isPruning && !isDryRun ? [] : orphans)
    io.err(`WARNING: ${name} is not in the Compose file: --prune destroys it`);
  const isDeployed = (name: string) => before.some((one) => one.name === name);
  const unsent = listUnsent(specs).filter(({ name }) => isDeployed(name));
  const options = {
    mayRevert,
    isAtomic: flags.isAtomic,
    range,
    forgetData,
    isPruning,
    // A takeover makes its own copies of the data from before the deploy.
    skipsBackup: flags.skipsBackup || takeover !== undefined,
    orphans: orphans.map(({ name }) => name),
    unsent: unsent.length === 0 ? undefined : unsent,
  };
  const renewal = project && flags.isRenewing ? await planRenewal(context, project, definitions, before) : undefined;
  const prepared = { needed, uploads, before, renewal, pruned: isPruning ? orphans : [] };
  const start = (chosen: Definition[], onRequest?: () => void) =>
    sendRequest(context, { ...options, services: chosen }, { ...prepared, onRequest }, flags);
  if (takeover !== undefined) {
    const check = (chosen: Definition[]) => services.deploy({ ...options, services: chosen, isDryRun: true });
    // Large read-only files would otherwise be uploaded while the application is stopped.
    if (!isDryRun)
      parts.use(await uploadFiles(context, { ...uploads, firstContents: [], externalVolumes: [] }, [], before));
    return await takeover.carryOut(definitions, { check, start });
  }
  if (project !== undefined && !flags.mayStartEmpty) await checkDockerVolumes(context, definitions, before, project);
  const replaced = before.filter(({ name }) => definitions.some((one) => one.name === name));
  if (origin !== undefined && mayRevert) await requireOriginPaths(context, origin, replaced);
  const checked = await checkDirectories(context, definitions, before);
  const exitCode = await start(checked.map((one) => (origin ? rememberChanges(one, origin, before) : one)));
  if (exitCode === 0 && !isDryRun) await removeSuperseded(context, superseded);
  return exitCode;
}

/** Refuses the flags that make no sense without a Compose file. @throws CommandError */
function refuseComposeFlags({ isPruning, isPrinting, isRenewing, only, compose }: DeployFlags): void {
  if ([isPruning, isPrinting, isRenewing, only, ...Object.values(compose)].some(Boolean))
    throw new CommandError(
      "-p, --profile, --env-file, --service, --prune, --print, --renew-anon-volumes and --without-docker-tools need a Compose file",
    );
}

/** Returns the deployed services of a project that its files no longer define. */
function listOrphans(
  project: Project,
  definitions: readonly Definition[],
  deployed: readonly ServiceEntity[],
): ServiceEntity[] {
  const own = deployed.filter((one) => one.project === project.name && one.isOneOff !== true);
  const defined = [...namesOf(project), ...definitions.map(({ name }) => name)];
  return own.filter(({ name }) => !defined.includes(name));
}

/** @throws CommandError */
function checkTakeoverFlags(flags: DeployFlags, isOnlyProject: boolean): void {
  if (!flags.isFromDocker && flags.ssh !== undefined) throw new CommandError("--ssh needs --from-docker");
  if (!flags.isFromDocker) return;
  if (flags.isRenewing) throw new CommandError("--from-docker cannot be used with --renew-anon-volumes");
  if (!isOnlyProject) throw new CommandError("--from-docker needs a Compose file, and no other files");
  if (flags.only !== undefined || !flags.isBlocking || !flags.mayRevert || flags.mayStartEmpty)
    throw new CommandError("--from-docker cannot be used with --service, --no-block, --no-revert or --start-empty");
}

/** What a deploy needs besides its request. */
interface Prepared extends Omit<Awaited<ReturnType<typeof readDefinitions>>, "definitions" | "superseded"> {
  /** The services that the cluster has. */
  readonly before: readonly ServiceEntity[];
  readonly pruned: readonly ServiceEntity[];
  readonly renewal: Renewal | undefined;
  readonly onRequest: (() => void) | undefined;
}

/** Starts a deploy and follows it, or shows what it would do. Returns the exit code. */
async function sendRequest(
  context: Context,
  request: Parameters<Context["services"]["deploy"]>[0],
  { needed, uploads, before, pruned, renewal, onRequest }: Prepared,
  flags: DeployFlags,
): Promise<number> {
  const [{ io, services }, { isDryRun }] = [context, flags];
  if (isDryRun || needed.length > 0 || pruned.length > 0 || renewal !== undefined) {
    const planned = await services.deploy({ ...request, isDryRun: true });
    checkPruning(context, pruned, planned, flags);
    await checkDevices(context, needed, request.forgetData);
    if (isDryRun) {
      if (renewal !== undefined) showRenewal(context, renewal);
      await follow(context, planned, { isBlocking: false });
      const table = formatAccess(planned.access);
      io.out(`${table && `${table}\n`}dry run: nothing was changed\n`);
      return 0;
    }
  }
  await mountDevices(context, needed);
  await using _ = await uploadFiles(context, uploads, request.services, before);
  if (renewal !== undefined) await renewVolumes(context, renewal);
  onRequest?.();
  const started = await services.deploy(request);
  for (const line of explainStartOrder(request.services)) io.out(`${line}\n`);
  const exitCode = await follow(context, started, flags);
  // A revision that was reverted may still need the orphans.
  const later = exitCode === 0 ? pruned.filter(({ name }) => !started.displaced?.includes(name)) : [];
  if (started.deployments === undefined) await destroyAll(context, later, flags);
  else for (const orphan of later) await reportPruned(context, orphan, flags);
  return exitCode;
}

/** Says what the cluster has done with an orphan, or will do. */
async function reportPruned(
  { io, services }: Context,
  orphan: ServiceEntity,
  { isBlocking }: Following,
): Promise<void> {
  const { name } = orphan;
  if (!isBlocking) return io.out(`${name}: is destroyed when the deploy has succeeded\n`);
  const phase = (await services.service(name))?.phase ?? "destroying";
  if (phase === "destroying") reportDestroyed(io, orphan);
  else io.err(`WARNING: ${name} was not destroyed, because another command has changed the project meanwhile`);
}

/** Refuses a `--prune` that an older fleetd cannot check, or leaves to a client that does not wait. @throws CommandError */
function checkPruning(
  { client }: Context,
  orphans: readonly ServiceEntity[],
  { displaced, deployments, changes }: ChangesEntity,
  { isBlocking }: Following,
): void {
  if (deployments !== undefined || orphans.length === 0 || changes.every(({ kind }) => kind === "unchanged")) return;
  const later = orphans.flatMap(({ name }) => (displaced?.includes(name) ? [] : name)).join(" ");
  if (displaced === undefined)
    throw new CommandError(
      `fleetd at ${client.endpoint} cannot check the volumes for --prune: upgrade it, or first run fleetctl destroy ${later}`,
    );
  if (!isBlocking && later !== "")
    throw new CommandError(
      `--prune destroys ${later} only after the deploy has succeeded, and this fleetd cannot do that by itself: upgrade it, or leave out --no-block`,
    );
}

/** Returns the names that the services of a project have in the cluster, whatever their profiles. */
const namesOf = (project: Project): string[] =>
  listServiceKeys(project).map((key) => serviceName(project.name, nameOf(key)));

/** Runs `fleetctl destroy` for Compose files. Volumes stay. */
export async function destroyProject(
  context: Context,
  options: ProjectOptions,
  following: Following & {
    readonly isToDocker: boolean;
    readonly ssh: string | undefined;
    readonly forgetData?: readonly string[];
  },
): Promise<number> {
  if (!following.isToDocker && (following.ssh ?? following.forgetData) !== undefined)
    throw new CommandError("--ssh and --forget-data need --to-docker");
  if (following.isToDocker && (options.paths.length === 0 || !options.paths.every(isProjectPath)))
    throw new CommandError(
      "--to-docker needs the project's Compose file or directory, as in: fleetctl destroy --to-docker .",
    );
  const project = openProject(context, { ...options, profiles: ["*"] });
  if (following.isToDocker) return await returnToDocker(context, project, options, following.ssh, following.forgetData);
  const found = (await context.services.services()).filter(
    (one) => one.project === project.name && namesOf(project).includes(one.name),
  );
  if (found.length === 0) context.io.err(`the project ${project.name} has no service of this file`);
  await destroyAll(context, found, following);
  return 0;
}
