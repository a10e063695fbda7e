// What both directions of a takeover need: this machine of the cluster, Docker's computer, and the lock of the project.
import { readOptional } from "@keelson/host/optional";
import { shortenName } from "@keelson/services/definition";
import { CommandError, type Context } from "../io.ts";
import { type Computer, connect, THIS_MACHINE } from "./computer.ts";
import { checkDaemon } from "./daemons.ts";
import { Guard } from "./guard.ts";
import { addRealSources, type DockerContainer, type Inventory, readInventory } from "./inventory.ts";

export interface Site {
  readonly project: string;
  /** This machine. */
  readonly machine: { readonly id: string; readonly name: string };
  /** The SSH address of Docker's computer. Undefined for this machine. */
  readonly address: string | undefined;
  readonly docker: Computer;
  readonly guard: Guard;
}

/** What Docker has, divided into the project and the rest. */
export interface DockerProject extends Pick<Inventory, "volumes" | "dataRoot"> {
  readonly containers: readonly DockerContainer[];
  readonly others: readonly DockerContainer[];
}

/** Returns this machine, and takes the project's lock on it. @throws CommandError */
export async function lockMachine(
  parts: AsyncDisposableStack,
  { client }: Context,
  project: string,
  flag: string,
): Promise<Pick<Site, "project" | "machine" | "guard">> {
  const id = (await readOptional("/etc/machine-id"))?.trim();
  const machine = (await client.machines()).find((one) => one.id === id);
  if (machine === undefined || process.getuid?.() !== 0)
    throw new CommandError(
      `${flag} copies files itself. Run it as root, on the machine of the cluster that keeps the data`,
    );
  const guard = parts.use(await Guard.start(THIS_MACHINE, `/run/keelson-takeover-${project}.lock`));
  return { project, machine: { id: machine.id, name: machine.name ?? machine.id }, guard };
}

/** Connects to Docker's computer, unless that is this machine. @throws CommandError */
export async function openSite(
  parts: AsyncDisposableStack,
  local: Awaited<ReturnType<typeof lockMachine>>,
  address: string | undefined,
): Promise<Site> {
  const docker = address === undefined ? THIS_MACHINE : await connect(parts, address);
  await checkDaemon(docker);
  if (address === undefined) return { ...local, address, docker };
  if ((await docker.run("cat /etc/machine-id || :")).trim() === local.machine.id)
    throw new CommandError(`${address} has the machine ID of this machine. If it is this machine, leave out --ssh`);
  const guard = parts.use(await Guard.start(docker, `/run/keelson-takeover-${local.project}.lock`));
  return { ...local, address, docker, guard };
}

/** @throws CommandError */
export async function readDockerProject({ docker, project }: Site): Promise<DockerProject> {
  const { containers, volumes, dataRoot } = await readInventory(docker);
  const all = await addRealSources(docker, containers);
  const isOwn = (one: DockerContainer) => one.project !== undefined && shortenName(one.project) === project;
  return { containers: all.filter(isOwn), others: all.filter((one) => !isOwn(one)), volumes, dataRoot };
}
