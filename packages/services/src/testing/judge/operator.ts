// Types the commands of a script. Those of fleetctl become calls of the API, and the others act on the simulator.
import { ApiError } from "@keelson/fleet";
import { ServiceError } from "@keelson/service-records/schemas";
import { assert, unreachable } from "@keelson/types";
import type { BackupEntity, ChangesEntity, OperationEntity } from "../../api/entities.ts";
import { PROJECT } from "../sim-operator.ts";
import type { Cluster } from "./cluster.ts";
import { nameVolume, qualify, SECRET, toDefinition } from "./file.ts";
import type { Answer } from "./model.ts";
import type { Observation } from "./observation.ts";
import { type Command, hasFlag, parseDuration, readFlag, readWord } from "./script.ts";

/** What the restore of a project reports in each phase. */
const ACTIVITIES: Readonly<Record<string, RegExp>> = {
  preparing: /./,
  stopping: /^stopping the services/,
  switching: /^stopping the services/,
  releasing: /^(?:deploying the release|starting)/,
  starting: /^starting/,
};

function fromChanges({ changes, deployments, warnings }: ChangesEntity): Answer {
  const isUnchanged = changes.every(({ kind }) => kind === "unchanged" || kind === "underway");
  return { release: deployments?.[0]?.release, warnings, isUnchanged };
}

const fromOperations = ({ operations }: { operations: readonly OperationEntity[] }): Answer => ({
  operation: operations[0]?.id,
});

/** Returns an item by its position from the end, starting at 1. A position that is too large wraps around. */
const countBack = <T>(items: readonly T[], position: number): T | undefined =>
  items.at(-1 - ((position - 1) % items.length));

async function deploy({ user }: Cluster, command: Command, before: Observation): Promise<Answer> {
  const others = [...before.services.keys()].filter((name) => !command.file.some((one) => one.name === name));
  const request = {
    services: command.file.map(toDefinition),
    orphans: hasFlag(command, "only") ? undefined : others.map(qualify),
    isPruning: hasFlag(command, "prune"),
    isAtomic: hasFlag(command, "atomic"),
    mayRevert: !hasFlag(command, "no-revert"),
  };
  return fromChanges(await user.call("deploy", request));
}

async function rollBack({ user }: Cluster, command: Command): Promise<Answer> {
  const [service] = command.words;
  const to = readFlag(command, "to");
  const number = to === undefined ? undefined : Number(to);
  const force = hasFlag(command, "force") ? { isForced: true } : {};
  if (service === undefined)
    return fromChanges(await user.call("rollbackProject", { release: number, ...force }, PROJECT));
  return fromChanges(await user.call("rollback", { revision: number, ...force }, qualify(service)));
}

/** `--point=N` chooses the Nth newest complete restore point, or the Nth newest backup of a volume. */
async function restore({ user }: Cluster, command: Command, before: Observation): Promise<Answer> {
  const [volume] = command.words;
  const position = Number(readFlag(command, "point") ?? 1);
  const machineId = readFlag(command, "machine");
  const request = async (name: string, backup: string, restored: BackupEntity[]) => {
    const answer = await user.call("restoreBackup", {
      volume: name,
      backup,
      machineId,
      isForced: hasFlag(command, "force"),
    });
    return { ...fromOperations(answer), restored };
  };
  if (volume !== undefined) {
    const backups = before.backups.filter((one) => one.volume === nameVolume(volume));
    const backup = countBack(backups, position);
    if (backup === undefined) return { refusal: `${volume} has no backup` };
    return await request(backup.volume, backup.id, [backup]);
  }
  const complete = before.points.filter(({ isComplete }) => isComplete);
  const point = countBack(complete, position);
  if (point === undefined) return { refusal: "the project has no restore point" };
  const isPart = ({ id, volume }: BackupEntity) =>
    point.volumes.some((one) => one.backup === id && one.name === volume);
  return await request(PROJECT, point.id, before.backups.filter(isPart));
}

/**
 * `--mark=N` asks for the Nth newest time that the user has noted. Like fleetctl, it first brings the log up to date.
 */
async function restoreTime(cluster: Cluster, command: Command): Promise<Answer> {
  const { user, marks, sim } = cluster;
  const wantedMs = countBack(marks, Number(readFlag(command, "mark")));
  if (wantedMs === undefined) return { refusal: "no time has been noted" };
  const request = { volume: command.words.map(nameVolume)[0] ?? PROJECT, atMs: wantedMs };
  try {
    const { laggingLogs } = await user.call("planRestore", request);
    const { operations } =
      laggingLogs.length === 0 ? { operations: [] } : await user.call("runBackup", { volumes: [...laggingLogs] });
    for (const { id } of operations.filter(({ kind }) => kind === "backup"))
      while ((await user.call("getOperation", {}, id)).end === undefined) await sim.fleet.run(500);
    return { ...fromOperations(await user.call("restoreBackup", request)), wantedMs };
  } catch (error) {
    if (error instanceof ServiceError) return { refusal: error.message, wantedMs };
    throw error;
  }
}

/** Waits until the restore of the project has reached a phase, or has ended. */
async function awaitPhase(cluster: Cluster, phase: string): Promise<void> {
  const pattern = ACTIVITIES[phase];
  assert(pattern !== undefined, `${phase} is a phase of a restore`);
  const awaitActivity = async (isReached: (activity: string) => boolean) => {
    for (let polls = 0; polls < 3_000; polls++) {
      const { operations } = await cluster.user.call("listOperations", {});
      const open = operations.find(({ subject, end }) => subject === PROJECT && end === undefined);
      if (open === undefined || isReached(open.activity)) return;
      await cluster.sim.fleet.run(20);
    }
  };
  await awaitActivity((activity) => pattern.test(activity));
  // The volumes are switched as soon as the services have stopped.
  if (phase === "switching") await awaitActivity((activity) => !pattern.test(activity));
}

function crash(cluster: Cluster, command: Command, what: "fleetd" | "power"): void {
  const { sim } = cluster;
  const target = readWord(command, 0);
  const commits = readFlag(command, "after-commits");
  const forMs = parseDuration(readFlag(command, "for") ?? "2s");
  if (commits !== undefined) cluster.crashAfterCommits(Number(commits));
  else if (target === "controller") cluster.crash(sim.leader, what, forMs);
  else if (target === "deployer") cluster.crash(sim.projectLeader, what, forMs);
  else cluster.crash(cluster.findMachine(target), what, forMs);
}

async function setDrained(cluster: Cluster, machineId: string, isDrained: boolean): Promise<void> {
  const { fleet } = cluster.sim;
  await fleet.drive(fleet.writer.setCordon(machineId, "operator", isDrained ? "drain" : undefined));
  if (isDrained) cluster.drained.add(machineId);
  else cluster.drained.delete(machineId);
}

function setDisks(cluster: Cluster, state: string): void {
  const { disks, fleet } = cluster.sim;
  assert(disks !== undefined, "the cluster has backups");
  if (state === "slow" || state === "fast") cluster.hasSlowDisks = state === "slow";
  if (state === "free") disks.capacities.clear();
  if (state === "full") for (const { id } of fleet.machines) disks.capacities.set(id, 0);
}

function setOffSite({ sim }: Cluster, state: string): void {
  assert(sim.disks !== undefined, "the cluster has backups");
  sim.disks.isOffSiteDown = state === "down";
}

async function dispatch(cluster: Cluster, command: Command, before: Observation): Promise<Answer | void> {
  const { user } = cluster;
  const { verb, words } = command;
  const services = words.length === 0 ? undefined : words.map(qualify);
  const readService = () => qualify(readWord(command, 0));
  switch (verb) {
    case "deploy":
      return await deploy(cluster, command, before);
    case "rollback":
      return await rollBack(cluster, command);
    case "scale":
      return fromChanges(await user.call("scale", { replicas: Number(readWord(command, 1)) }, readService()));
    case "stop":
      await user.call("stopProject", { services }, PROJECT);
      return undefined;
    case "start":
      return fromChanges(await user.call("startProject", { services }, PROJECT));
    case "restart":
      if (services === undefined) return fromChanges(await user.call("restartProject", {}, PROJECT));
      return fromChanges(await user.call("restart", {}, readService()));
    case "secret":
      return fromChanges(await user.setSecret(SECRET, readWord(command, 1)));
    case "run":
      return fromChanges(await user.call("runCommand", { command: ["charge"] }, readService()));
    case "destroy":
      await user.call("destroyService", {}, readService());
      return undefined;
    case "backup":
      return fromOperations(await user.call("runBackup", { volumes: words.map(nameVolume) }));
    case "restore":
      return await (readFlag(command, "mark") === undefined
        ? restore(cluster, command, before)
        : restoreTime(cluster, command));
    case "undo":
      return fromOperations(await user.call("undoVolume", { volume: words.map(nameVolume)[0] ?? PROJECT }));
    case "move":
      return fromOperations(await user.call("moveVolume", { volume: readService(), machineId: readWord(command, 1) }));
    case "drain":
    case "undrain":
      return await setDrained(cluster, readWord(command, 0), verb === "drain");
    case "crash":
    case "reboot":
      return crash(cluster, command, verb === "crash" ? "fleetd" : "power");
    case "lose":
      return cluster.lose(cluster.findMachine(readWord(command, 1)));
    case "disks":
      return setDisks(cluster, readWord(command, 0));
    case "offsite":
      return setOffSite(cluster, readWord(command, 0));
    case "mark":
      cluster.marks.push(cluster.nowMs);
      return;
    case "upgrade":
      return await user.forgetReleases();
    case "wait":
      return await awaitPhase(cluster, readWord(command, 1));
    case "cluster":
    case "disaster":
      throw new Error(`${verb} is not a command of the operator`);
    default:
      return unreachable(verb);
  }
}

/** Types a command, and returns as soon as the API has answered. `before` is what the operator has just looked up. */
export async function typeCommand(cluster: Cluster, command: Command, before: Observation): Promise<Answer> {
  try {
    return (await dispatch(cluster, command, before)) ?? {};
  } catch (error) {
    if (error instanceof ServiceError || error instanceof ApiError) return { refusal: error.message };
    throw error;
  }
}
