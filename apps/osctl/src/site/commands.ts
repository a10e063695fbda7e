import { FlagError } from "@keelson/cli";
import { type Desk, Profile } from "@keelson/desk";
import { type Command, Option } from "commander";
import { command, openDesk, patiently, wholeNumber } from "../desk/common.ts";
import { makeToken, TOKEN_MS } from "../desk/people.ts";
import { isApproved, type RemovalFlags, revoke, withRemovalFlags } from "../desk/removal.ts";
import { followRotation } from "../desk/rotate.ts";
import type { Io } from "../io.ts";
import type { SiteMachine } from "./butane.ts";
import { type CreateFlags, createCluster, parseAddress, withNewClusterFlags } from "./create.ts";
import { recoverCluster } from "./recover.ts";
import { Site, shown } from "./site.ts";
import { startCluster } from "./start.ts";

interface Flags extends RemovalFlags {
  readonly site?: string;
  readonly address?: string;
  readonly worker?: boolean;
  readonly stolen?: boolean;
}

const siteOption = () => new Option("--site <directory>", "the directory of osctl cluster create, if it has moved");
const stolenOption = () =>
  new Option("--stolen", "somebody else has the machine or its disk; for a voter, this replaces the authority");

/** Creates `osctl cluster`. */
export function clusterCommand(io: Io): Command {
  const commands = [
    withNewClusterFlags(
      command(
        "create <directory>",
        "write a Butane file for each machine of a new cluster, their tokens, and your key",
      ),
    )
      .option("--machines <n>", "number of machines (default: 3, or that of the addresses)", wholeNumber)
      .option("--voters <n>", "how many of them have a member of etcd (default: 3; of fewer machines, 1)", wholeNumber)
      .option(
        "--addresses <list>",
        "an IPv4 address for each machine, with /24 unless you write another prefix (default: DHCP)",
      )
      .action((directory: string, flags: CreateFlags) => createCluster(directory, flags, io)),
    command(
      "start [addresses...]",
      "start the cluster when its machines have booted; with DHCP, name their addresses unless their names resolve, also when they have changed",
    )
      .option("--snapshot <file>", "begin with the data of etcdctl snapshot save")
      .addOption(siteOption())
      .action((addresses: string[], flags: Flags) => startCluster(addresses, flags, io)),
    command("add <name>", "write the files of one more machine, which joins by itself when it boots")
      .option("--worker", "without a member of etcd")
      .option("--address <address>", "its IPv4 address (default: DHCP)", parseAddress)
      .addOption(siteOption())
      .action((name: string, flags: Flags) => add(io, name, flags)),
    withRemovalFlags(command("replace <name>", "remove a machine, and write the files of a new one with its name"))
      .addOption(stolenOption())
      .addOption(siteOption())
      .action((name: string, flags: Flags) => replace(io, name, flags)),
    withRemovalFlags(
      command(
        "remove <name>",
        "remove a machine: its member of etcd, its reboot lock, its key and its tokens; its units move",
      ),
    )
      .addOption(stolenOption())
      .action(async (name: string, flags: Flags) => {
        const desk = await openDesk(io);
        const site = await Site.open(desk.profile).catch(() => undefined);
        const isOnlyInSite =
          site?.machines.some((one) => one.name === name) === true && !(await isRecorded(io, desk, name));
        const isDone = isOnlyInSite
          ? await isApproved(io, [`delete the boot file and the token of ${name}, which has never joined`], flags)
          : await remove(io, desk, name, flags);
        if (isDone) await site?.drop(name);
      }),
    command("render", "write the files with which machines boot again, after a change of their Butane files")
      .addOption(siteOption())
      .action(async (flags: Flags) => {
        const site = await Site.open(await Profile.open(process.env), flags.site);
        for (const { name } of site.machines) {
          if ((await site.tokenOf(name)) === undefined) continue;
          await site.render(name, io);
          io.out(`${shown(site.configOf(name))}\n`);
        }
      }),
    withRemovalFlags(
      command("recover <name>", "go on with the data of one voter, when the quorum is lost for good"),
    ).action((name: string, flags: Flags) => recoverCluster(io, name, flags)),
  ];
  return commands.reduce(
    (all, one) => all.addCommand(one),
    command("cluster", "create a closed cluster, and add, replace and remove its machines"),
  );
}

async function add(io: Io, name: string, { site: directory, address, worker }: Flags): Promise<void> {
  if (!/^[a-z0-9](?:[a-z0-9-]{0,61}[a-z0-9])?$/i.test(name))
    throw new FlagError(`${JSON.stringify(name)} is not a host name of letters, digits and -`);
  const desk = await openDesk(io);
  const site = await Site.open(desk.profile, directory);
  if (desk.machines.some((one) => one.name === name))
    throw new Error(`the cluster has a machine ${name}; osctl cluster replace ${name} makes a new one`);
  const twin = site.machines.find((one) => one.name !== name && address !== undefined && one.address === address);
  if (twin !== undefined) throw new FlagError(`${twin.name} has the address ${address}`);
  await prepare(io, desk, site, { name, role: worker === true ? "worker" : "voter", address });
}

async function replace(io: Io, name: string, flags: Flags): Promise<void> {
  const desk = await openDesk(io);
  const site = await Site.open(desk.profile, flags.site);
  const known = desk.machines.find((one) => one.name === name);
  const machine =
    site.machines.find((one) => one.name === name) ??
    (known && ({ name, role: known.role === "voter" ? "voter" : "worker" } as const));
  if (machine === undefined) throw new Error(`there is no machine ${name}; osctl cluster add ${name} makes one`);
  const isRemoved = (await isRecorded(io, desk, name)) || flags.stolen === true;
  const isDone = isRemoved
    ? await remove(io, desk, name, flags)
    : await isApproved(io, [`write another token for ${name}, which has never joined`], flags);
  if (isDone) await prepare(io, desk, site, machine);
}

/** Reports whether the cluster has, or had, a machine of a name, or has a token for one. */
async function isRecorded(io: Io, desk: Desk, name: string): Promise<boolean> {
  const { machines, tokens, removed = [] } = await patiently(io, () => desk.cluster());
  return [...machines, ...tokens].some((one) => one.name === name) || removed.includes(name);
}

async function prepare(io: Io, desk: Desk, site: Site, machine: SiteMachine): Promise<void> {
  await site.put(machine, await makeToken(io, desk, { name: machine.name, role: machine.role, forMs: TOKEN_MS }), io);
  await site.save();
  io.out(
    `Boot a new machine with ${shown(site.configOf(machine.name))}. Within 24 hours it joins by itself; later, after osctl cluster start.\n`,
  );
}

/** Returns false if the removal was only shown. */
async function remove(io: Io, desk: Desk, name: string, flags: Flags): Promise<boolean> {
  const isStolen = flags.stolen === true;
  if (!(await revoke(io, desk, { type: "machine", name, isStolen }, flags))) return false;
  io.out(`${name} is removed\n`);
  if (!isStolen) return true;
  await followRotation(io, desk, {});
  const units = (await (await import("../desk/fleet.ts")).fleetOf(desk).units()).map((unit) => unit.name);
  io.out(`The thief can read the texts of all units${units.length === 0 ? "" : `: ${units.join(", ")}`}. From a voter he has all keys of etcd, too, and may have added his own:
change the passwords in them, and look through osctl trust status and fleetctl list-unit-files.\n`);
  return true;
}
