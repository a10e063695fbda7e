import { type AdminClient, Profile } from "@keelson/admin-client";
import { FlagError } from "@keelson/cli";
import { isMachineRole, keyIdOf } from "@keelson/trust";
import { type Command, Option } from "commander";
import { makeToken, printToken, TOKEN_MS } from "../admin/access.ts";
import { command, openClient, patiently, wholeNumber } from "../admin/common.ts";
import { isApproved, withRemovalFlags } from "../admin/removal.ts";
import { followRotation } from "../admin/rotate.ts";
import { CLUSTER_HELP } from "../help/cluster.ts";
import type { Io } from "../io.ts";
import { addBackupFlags } from "./backup-flags.ts";
import { bootstrapCluster } from "./bootstrap.ts";
import type { SiteMachine } from "./butane.ts";
import { hostOf } from "./butane.ts";
import { type CreateFlags, createCluster, parseAddress, withNewClusterFlags } from "./create.ts";
import { initCommand } from "./join.ts";
import { DEFAULT_WINDOW } from "./maintenance-window.ts";
import { recoverCluster } from "./recover.ts";
import type { MachineRemovalFlags } from "./remove-machine.ts";
import { Site, shown } from "./site.ts";

interface Flags extends MachineRemovalFlags {
  readonly site?: string;
  readonly address?: string;
  readonly worker?: boolean;
}

const siteOption = () =>
  new Option(
    "--site <directory>",
    "cluster directory that contains the Butane files (default: the directory that you used last)",
  );
const withMachineRemovalFlags = (made: Command) =>
  withRemovalFlags(made)
    .option(
      "--compromised",
      "use this if an attacker has the machine or its disk; skips the drain and, for a server, rotates the CA",
    )
    .option(
      "--forget-data <volumes>",
      "continue although the machine has these volumes (comma-separated, repeatable)",
      (names, earlier: string[] | undefined) => [
        ...(earlier ?? []),
        names,
        ...names.split(",").map((name) => name.trim()),
      ],
    )
    .option("--no-drain", "do not wait for the machine's units to move");

/** Creates `osctl cluster`. */
export function clusterCommand(io: Io): Command {
  const commands = [
    initCommand(io),
    withNewClusterFlags(command("create <directory>", CLUSTER_HELP.create))
      .option("--machines <n>", "number of machines (default: 3, or the number of addresses)", wholeNumber)
      .option(
        "--servers <n>",
        "how many of the machines are servers, which run etcd (default: 3, or 1 if there are fewer than 3 machines)",
        wholeNumber,
      )
      .option(
        "--addresses <list>",
        "comma-separated IPv4 addresses, one per machine, as ADDRESS[/PREFIX][@INTERFACE]; the prefix is 24 if omitted, and the interface is a name or MAC address (default: DHCP)",
      )
      .option(
        "--maintenance-window <window>",
        `when machines may reboot for OS updates, as "[DAYS] START-END [ZONE]", or "none" for any time; it applies every day and in this computer's time zone unless you name others`,
        DEFAULT_WINDOW,
      )
      .action((directory: string, flags: CreateFlags) => createCluster(directory, flags, io)),
    addBackupFlags(command("bootstrap [addresses...]", CLUSTER_HELP.bootstrap))
      .option("--snapshot <file>", "restore this backup from etcdctl snapshot save")
      .addOption(siteOption())
      .action((addresses: string[], flags: Flags) => bootstrapCluster(addresses, flags, io)),
    command("add <name>", CLUSTER_HELP.add)
      .option("--worker", "add a worker, which does not run etcd")
      .option(
        "--address <address>",
        "static IPv4 address for the machine's Butane file, as ADDRESS[/PREFIX][@INTERFACE] (default: DHCP)",
        parseAddress,
      )
      .addOption(siteOption())
      .action((name: string, flags: Flags) => add(io, name, flags)),
    withMachineRemovalFlags(command("replace <name>", CLUSTER_HELP.replace))
      .addOption(siteOption())
      .action((name: string, flags: Flags) => replace(io, name, flags)),
    withMachineRemovalFlags(command("remove <name>", CLUSTER_HELP.remove)).action(
      async (name: string, flags: Flags) => {
        const client = await openClient(io);
        const site = await Site.find(client.profile, io);
        const isOnlyInSite =
          site?.machines.some((one) => one.name === name) === true && !(await isRecorded(io, client, name));
        const isDone = isOnlyInSite
          ? await isApproved(io, [`delete the boot file and the token of ${name}, which has never joined`], flags)
          : await remove(io, client, name, flags);
        if (isDone) await site?.drop(name);
      },
    ),
    command("render", CLUSTER_HELP.render)
      .addOption(siteOption())
      .action(async (flags: Flags) => {
        const site = await Site.open(await Profile.open(process.env), flags.site);
        for (const { name } of site.machines) {
          if ((await site.tokenOf(name)) === undefined) continue;
          await site.render(name, io);
          io.out(`${shown(site.configOf(name))}\n`);
        }
      }),
    withRemovalFlags(command("recover <name>", CLUSTER_HELP.recover)).action((name: string, flags: Flags) =>
      recoverCluster(io, name, flags),
    ),
  ];
  return commands.reduce((all, one) => all.addCommand(one), command("cluster", CLUSTER_HELP.cluster));
}

async function add(io: Io, name: string, { site: directory, address, worker }: Flags): Promise<void> {
  if (!/^[a-z0-9](?:[a-z0-9-]{0,61}[a-z0-9])?$/i.test(name))
    throw new FlagError(`${JSON.stringify(name)} is not a host name. Use up to 63 letters, digits and hyphens.`);
  const client = await openClient(io);
  const site = await Site.openForNewMachine(client.profile, directory);
  if (client.machines.some((one) => one.name === name))
    throw new Error(
      `the cluster already has a machine named ${name}. Choose another name, or replace the machine with: osctl cluster replace ${name}`,
    );
  if (site === undefined && address !== undefined)
    throw new FlagError(
      "--address is written to a Butane file, so it needs --site. On Debian, pass --address to osctl join instead.",
    );
  const twin = site?.machines.find(
    (one) => one.name !== name && address !== undefined && hostOf(one.address ?? "") === hostOf(address),
  );
  if (twin !== undefined)
    throw new FlagError(`${twin.name} has the address ${address} already. Choose a different address.`);
  const earlier = site?.machines.find((one) => one.name === name);
  const machine = { name, role: worker === true ? "worker" : "server", address: address ?? earlier?.address } as const;
  if (address !== undefined) await site?.correct(machine);
  await prepare(io, client, site, machine);
}

async function replace(io: Io, name: string, flags: Flags): Promise<void> {
  const client = await openClient(io);
  const site = await Site.openForNewMachine(client.profile, flags.site);
  const known = client.machines.find((one) => one.name === name);
  // After an interrupted run, only its token may be left.
  const role = (known ?? client.info?.tokens.find((one) => one.name === name && isMachineRole(one.role)))?.role;
  if (known?.key === keyIdOf(client.profile.key))
    throw new Error(`${name} cannot replace itself: run this on another server`);
  const machine =
    site?.machines.find((one) => one.name === name) ??
    (role && ({ name, role: role === "server" ? "server" : "worker" } as const));
  if (machine === undefined) throw new Error(`there is no machine ${name}; to add it, run: osctl cluster add ${name}`);
  const isRemoved = (await isRecorded(io, client, name)) || flags.compromised === true;
  const isDone = isRemoved
    ? await remove(io, client, name, flags)
    : await isApproved(io, [`write another token for ${name}, which has never joined`], flags);
  if (isDone) await prepare(io, client, site, machine);
}

/** Reports whether the cluster has, or had, a machine of a name, or has a token for one. */
async function isRecorded(io: Io, client: AdminClient, name: string): Promise<boolean> {
  const { machines, tokens, removed = [] } = await patiently(io, () => client.cluster());
  return [...machines, ...tokens].some((one) => one.name === name) || removed.includes(name);
}

async function prepare(io: Io, client: AdminClient, site: Site | undefined, machine: SiteMachine): Promise<void> {
  const { name, role } = machine;
  const token = await makeToken(io, client, { name, role, forMs: TOKEN_MS });
  if (site === undefined) {
    printToken(io, token);
    return io.err(`Within 24 hours, copy the token to ${name} as a file, and run: osctl join FILE\n`);
  }
  await site.put(machine, token, io);
  await site.save();
  io.out(`Boot a new machine with ${shown(site.configOf(name))}. It joins automatically if it boots within 24 hours. After that, run osctl cluster bootstrap to admit it.
On Debian, copy ${shown(site.tokenFile(name))} to the machine instead, and run: osctl join ${name}.join\n`);
}

/** Returns false if the removal was only shown. */
async function remove(io: Io, client: AdminClient, name: string, flags: Flags): Promise<boolean> {
  const { removeMachine } = await import("./remove-machine.ts");
  if (!(await removeMachine(io, client, name, flags))) return false;
  io.out(`${name} is removed\n`);
  if (flags.compromised !== true) return true;
  await followRotation(io, client, {});
  const units = (await (await import("../admin/fleet.ts")).fleetOf(client).units()).map((unit) => unit.name);
  io.out(`The attacker can read all unit files${units.length === 0 ? "" : `: ${units.join(", ")}`}. If the machine was a server, the attacker also has all data in etcd and may have changed it.
Change any passwords stored there, and check osctl trust status and fleetctl list-unit-files for entries that you do not recognize.\n`);
  return true;
}
