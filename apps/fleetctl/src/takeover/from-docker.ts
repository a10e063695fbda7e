// `fleetctl deploy --from-docker`. docs/internals/takeover.md explains why the steps come in this order.
import { posix } from "node:path";
import { formatSize } from "@keelson/cli";
import type { Origin, Project } from "@keelson/compose";
import type { ImagePusher, ReadOptions } from "@keelson/deploy";
import { ApiError } from "@keelson/fleet/client";
import { makeDirectories } from "@keelson/host/files";
import type { Definition } from "@keelson/services/definition";
import { requireRoom } from "@keelson/volumes/copy";
import { describeCopies } from "../deploy/origin.ts";
import { CommandError, type Context } from "../io.ts";
import { awaitSameActivity, readListening } from "./activity.ts";
import { adoptData } from "./adoption.ts";
import { keepBootOrder } from "./boot-order.ts";
import { THIS_MACHINE } from "./computer.ts";
import { formatDisable, formatRestore, formatStop } from "./container-scripts.ts";
import { checkOtherMounts } from "./data-plan.ts";
import { Findings } from "./findings.ts";
import { finishReturn, handBack } from "./hand-back.ts";
import type { DockerContainer } from "./inventory.ts";
import { describeReturn, describeSuccess, UNDECIDED } from "./messages.ts";
import { isDockerNewer, readFingerprints } from "./newer-data.ts";
import { listOriginPaths, storeOrigin } from "./origin.ts";
import { checkLooseFiles, type Plan, planTakeover, requireContainers } from "./plan.ts";
import { digestProject, requireSameProject } from "./project-digest.ts";
import {
  hasRunSince,
  listReturning,
  locateBackups,
  readRecord,
  remember,
  saveRecord,
  type TakeoverRecord,
} from "./record.ts";
import { listReplicas } from "./replicas.ts";
import { pushRunningImages } from "./running-images.ts";
import { type DockerProject, lockMachine, openSite, readDockerProject, type Site } from "./site.ts";
import type { Situation } from "./situation.ts";
import { copyWhileInUse, destroyServices } from "./steps.ts";
import { Transfer } from "./transfer.ts";

export interface TakeoverFlags {
  /** `[USER@]HOST[:PORT]`, or undefined for this machine. */
  readonly address: string | undefined;
  readonly isDryRun: boolean;
  readonly forgetData: readonly string[] | undefined;
  readonly skipsBackup: boolean;
  /** Whether the services start on other images than Docker's, which may migrate the data. */
  readonly hasNewImages: boolean;
}

/** The steps of an ordinary deploy, between which the takeover does its work. */
export interface DeploySteps {
  /** Has the cluster check the services. */
  check(definitions: Definition[]): Promise<unknown>;
  /** Starts the deploy and follows it, or completes a dry run. Calls `onRequest` before the cluster can start anything. Returns the exit code. */
  start(definitions: Definition[], onRequest?: () => void): Promise<number>;
}

interface Attempt {
  readonly context: Context;
  readonly site: Site;
  readonly project: Project;
  readonly flags: TakeoverFlags;
  readonly docker: DockerProject;
  /** What an earlier attempt, or an earlier takeover, has done. */
  readonly earlier: TakeoverRecord | undefined;
  /** Equals `earlier` if that attempt has already copied the data, so that only the services have to be started. */
  readonly switched: TakeoverRecord | undefined;
}

export class Takeover {
  /** Where the services will find Docker's directories and files. */
  readonly origin: Origin;
  readonly #attempt: Attempt;

  private constructor(attempt: Attempt) {
    const { project, site, docker, switched } = attempt;
    this.#attempt = attempt;
    this.origin =
      switched === undefined
        ? listOriginPaths(project, docker.containers, site.address !== undefined)
        : readStoredOrigin(site, switched);
  }

  /** Finds out how far earlier attempts have come. Returns undefined if the project has already been taken over. @throws CommandError */
  static async open(
    parts: AsyncDisposableStack,
    context: Context,
    project: Project,
    flags: TakeoverFlags,
  ): Promise<Takeover | undefined> {
    const { name } = project;
    const local = await lockMachine(parts, context, name, "--from-docker");
    const earlier = await readRecord(name);
    const phase = earlier?.phase;
    const isDeployed = (await context.services.services()).some((one) => one.project === name && !one.isOneOff);
    if (phase === "done" && isDeployed) {
      if (earlier?.address !== flags.address)
        throw new CommandError(
          `${name} has already been taken over from ${earlier?.address ?? "this machine"}. To update it, deploy without --from-docker. If you mean another project of that name, give it a new name with -p, and bring its data with fleetctl volume import`,
        );
      context.io.err(`${name} has already been taken over from Docker, so this is an ordinary deploy`);
      return undefined;
    }
    if (earlier !== undefined) checkResumable(name, earlier, flags);
    const site = await openSite(parts, local, flags.address);
    if (earlier?.phase === "undoing") {
      await destroyServices(context, earlier.services);
      await finishReturn(context, site, project, { ...earlier, copies: listReturning(earlier) }, { isUndo: true });
      throw new CommandError(`an earlier takeover had failed, and ${name} runs on Docker again. Repeat the command`);
    }
    const docker = await readDockerProject(site);
    const isCurrent = earlier !== undefined && !(await isDockerNewer(site.docker, earlier, docker.containers));
    const switched = phase === "switched" && isCurrent ? earlier : undefined;
    if (switched === undefined && isDeployed)
      throw new CommandError(
        `the cluster already has services of ${name}, whose data Docker's would replace. If you want that, run fleetctl destroy for them first`,
      );
    if (phase === "done" && isCurrent)
      throw new CommandError(
        `Docker has not run ${name} since it was taken over, so the cluster has the newer data. Deploy without --from-docker`,
      );
    if (switched === undefined) requireContainers(site, project, docker);
    else requireSameProject(project, switched, flags.forgetData ?? []);
    return new Takeover({ context, site, project, flags, docker, earlier, switched });
  }

  /** See `ReadOptions.findRunning`. */
  findRunning(pusher: ImagePusher): ReadOptions["findRunning"] {
    const { context, site, docker, flags } = this.#attempt;
    return pushRunningImages(context, site, docker.containers, pusher, flags.isDryRun);
  }

  /** Moves the data and deploys the services. Returns the exit code. @throws CommandError */
  async carryOut(definitions: readonly Definition[], steps: DeploySteps): Promise<number> {
    const { context, site, project, flags, docker, switched } = this.#attempt;
    const adopt = async (paths: readonly string[]) => {
      const services = definitions.map((one) => adoptData(one, listReplicas(project, one), paths, site.machine.id));
      await steps.check(services);
      return services;
    };
    if (switched !== undefined) {
      context.io.out("An earlier command has already copied the data and stopped Docker's containers.\n");
      const services = await adopt(switched.paths);
      return await (flags.isDryRun ? steps.start(services) : this.#start(switched, services, steps));
    }
    const ingress = await context.services.call("getIngress", {});
    const situation: Situation = {
      site,
      project,
      docker,
      replicas: definitions.flatMap((definition) => listReplicas(project, definition)),
      volumes: (await context.services.call("listVolumes", {})).volumes,
      forgetData: flags.forgetData ?? [],
      onNewImages: flags.hasNewImages ? definitions : [],
      skipsBackup: flags.skipsBackup,
      hasCertificates: ingress.acme !== undefined || ingress.certificates.length > 0,
    };
    const plan = await planTakeover(situation);
    const transfer = new Transfer(site.docker, THIS_MACHINE, plan.copies);
    const backup = new Transfer(THIS_MACHINE, THIS_MACHINE, plan.backups, { isShared: true });
    const services = await adopt(plan.paths);
    await this.#showPlan(plan, transfer, backup);
    if (flags.isDryRun) return await steps.start(services);
    const record = await this.#switch(situation, plan, transfer, backup, services);
    return await this.#start(record, services, steps);
  }

  async #showPlan({ steps }: Plan, transfer: Transfer, backup: Transfer): Promise<void> {
    const { context, site, docker, flags } = this.#attempt;
    const { io } = context;
    const copied = await transfer.measure(io.signal);
    const saved = await backup.measure(io.signal);
    const running = docker.containers.filter(({ isRunning }) => isRunning).map(({ name }) => name);
    const lines = [
      ...[...copied].map(([{ name, to }, bytes]) => `copy ${name} (${formatSize(bytes)}) to ${to}`),
      ...[...saved].map(([{ name, to }, bytes]) => `back up ${name} (${formatSize(bytes)}) to ${to}`),
      ...steps,
      ...(running.length === 0 ? [] : [`stop ${running.toSorted().join(", ")}, and copy what has changed meanwhile`]),
      "start the services",
    ];
    io.out(`To take over ${site.project} from Docker on ${site.docker.name}, ${site.machine.name} will:\n`);
    for (const line of lines) io.out(`  ${line}\n`);
    if (!flags.isDryRun) for (const one of [transfer, backup]) await one.discard();
    const sum = (sizes: typeof copied) => sizes.values().reduce((total, bytes) => total + bytes, 0);
    for (const { to } of transfer.copies) await requireRoom(posix.dirname(to), sum(copied));
    if (saved.size === 0) return;
    const beside = new Map([...copied].filter(([{ link }]) => link === undefined));
    await requireRoom(locateBackups(site.project), sum(saved) + sum(beside)).catch((cause: Error) => {
      throw new CommandError(`${cause.message}. If you have another backup of what is used in place, add --no-backup`);
    });
  }

  /** Copies the data, and stops Docker's containers for its last changes. If this fails, the guard starts them again. */
  async #switch(
    situation: Situation,
    plan: Plan,
    transfer: Transfer,
    backup: Transfer,
    services: readonly Definition[],
  ) {
    const { context, site, project, docker, earlier } = this.#attempt;
    const { io } = context;
    const { guard } = site;
    const used = services.flatMap(({ adopted = [] }) => adopted.flatMap(({ paths }) => paths));
    const names = services.map(({ name }) => name);
    try {
      const replicas = services.flatMap((definition) => listReplicas(project, definition));
      const origin = await storeOrigin(project, this.origin, replicas, docker.containers);
      await makeDirectories(posix.dirname(locateBackups(site.project)), 0o700);
      await keepBootOrder(plan.awaited, names);
      await copyWhileInUse(context, transfer, backup);
      const { containers } = await readDockerProject(site);
      if (listIds(containers) !== listIds(docker.containers))
        throw new CommandError("Docker's containers were replaced during the copy. Repeat the command");
      // The copy may have taken hours, and a program may also write files when it stops.
      const findings = new Findings();
      const judged = await checkLooseFiles({ ...situation, docker: { ...docker, containers } }, findings);
      findings.check();
      const remembered = await Array.fromAsync(containers, async (container) => ({
        ...remember(container, earlier),
        listensOn: await readListening(site.docker, container),
      }));
      await guard.setUndo(formatRestore(remembered));
      io.out("Stopping Docker's containers\n");
      await guard.run(formatStop(remembered));
      const stopped = (await readDockerProject(site)).containers;
      const atRest = { ...situation, docker: { ...docker, containers: stopped } };
      await checkLooseFiles(atRest, findings, judged);
      await checkOtherMounts(atRest, findings);
      findings.check();
      await transfer.complete(io.signal);
      await backup.complete(io.signal);
      await backup.install();
      const sources = transfer.copies.map(({ from }) => from);
      const record: TakeoverRecord = {
        version: 1,
        phase: "switched",
        address: site.address,
        // A container that keeps crashing may have started once more before it was stopped.
        containers: remembered.map((one) => ({
          ...one,
          startedAt: stopped.find(({ id }) => id === one.id)?.startedAt ?? one.startedAt,
        })),
        copies: transfer.copies,
        paths: [...new Set([...plan.paths, ...used])],
        services: names,
        fingerprints: await readFingerprints(site.docker, sources),
        projectDigest: digestProject(project),
        origin,
      };
      if (hasRunSince(record, (await readDockerProject(site)).containers))
        throw new CommandError(
          "another program has started Docker's containers again. Stop it, and repeat the command",
        );
      io.signal.throwIfAborted();
      await saveRecord(site.project, record);
      return record;
    } catch (error) {
      await guard[Symbol.asyncDispose]();
      for (const one of [transfer, backup]) await one.discard();
      io.err(`${site.project} was not taken over, and stays with Docker`);
      throw error;
    }
  }

  async #start(record: TakeoverRecord, services: Definition[], steps: DeploySteps): Promise<number> {
    const { context, site, docker, flags, switched } = this.#attempt;
    const { io } = context;
    const existing = record.containers.filter(({ id }) => docker.containers.some((one) => one.id === id));
    await site.guard.run(formatDisable(existing));
    // From here on the services may write, so only this command may decide that Docker runs again.
    await site.guard.setUndo();
    const transfer = new Transfer(site.docker, THIS_MACHINE, record.copies);
    // The services of an earlier command may have served for days, and may have been destroyed since.
    let mayHaveRun = switched !== undefined;
    let exitCode: number;
    try {
      for (const path of await transfer.install()) io.err(`The files of an earlier takeover were moved to ${path}`);
      await transfer.present();
      // Docker creates a missing directory when it first starts a container.
      if (!mayHaveRun) await THIS_MACHINE.run('for path; do [ -e "$path" ] || mkdir -p "$path"; done', record.paths);
      await context.services.call("setOrigin", { origin: readStoredOrigin(site, record) }, site.project);
      exitCode = await steps.start(services, () => (mayHaveRun = true));
      const parties = { site, forgetData: flags.forgetData ?? [] };
      if (exitCode === 0 && !(await awaitSameActivity(context, parties, record.containers))) exitCode = 1;
    } catch (error) {
      // Without an answer, the cluster may still start the services.
      const isRefused = error instanceof ApiError && error.status < 500;
      const mayStillStart = mayHaveRun && !isRefused;
      if (io.signal.aborted || switched !== undefined || mayStillStart) io.err(UNDECIDED);
      else await this.#undo(record, transfer, mayHaveRun);
      throw error;
    }
    if (exitCode === 0) {
      await saveRecord(site.project, { ...record, phase: "done" });
      io.out(await describeSuccess(site, services, record));
      return 0;
    }
    if (flags.hasNewImages) io.err("The new images may have migrated the data, so Docker's may not be able to read it");
    if (switched !== undefined || flags.hasNewImages) {
      io.err(UNDECIDED);
      return exitCode;
    }
    await this.#undo(record, transfer, true);
    return 1;
  }

  /** Ends a takeover whose deploy has failed. Whatever the services have accepted goes back to Docker, too. */
  async #undo(record: TakeoverRecord, transfer: Transfer, mayHaveRun: boolean): Promise<void> {
    const { context, site, project } = this.#attempt;
    const { io } = context;
    io.err(`Returning ${site.project} to Docker`);
    try {
      await transfer.discard();
      const returning = { ...record, copies: listReturning(record) };
      if (mayHaveRun) await handBack(context, site, project, returning, { isUndo: true });
      else await finishReturn(context, site, project, returning, { isUndo: true });
    } catch (error) {
      io.err(
        `Docker's containers stay stopped, because the cluster may have newer data. To bring that back, correct the problem below, and run fleetctl destroy --to-docker. To give it up, add --forget-data ${site.project}:cluster to that command`,
      );
      throw error;
    }
    io.err(await describeReturn(site, record));
  }
}

/** Refuses a command that cannot continue from the record of an earlier one. @throws CommandError */
function checkResumable(project: string, { phase, address }: TakeoverRecord, flags: TakeoverFlags): void {
  const isReturning = phase === "returning" || phase === "returned";
  // The command would first finish an interrupted undo, which a dry run must not do.
  const isUndoBlocked = phase === "undoing" && flags.isDryRun;
  if (isReturning || isUndoBlocked)
    throw new CommandError(`${project} is on its way back to Docker. Finish that with fleetctl destroy --to-docker`);
  if (phase === "done" || address === flags.address) return;
  const option = address ? ` --ssh ${address}` : ", and without --ssh";
  throw new CommandError(`an earlier takeover of ${project} is unfinished. Repeat it with --from-docker${option}`);
}

const listIds = (containers: readonly DockerContainer[]): string =>
  containers
    .map(({ id }) => id)
    .toSorted()
    .join();

const readStoredOrigin = (site: Site, record: TakeoverRecord) =>
  record.origin ?? describeCopies(site.project, record.paths);
