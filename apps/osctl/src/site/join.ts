import { AdminClient, Profile } from "@keelson/admin-client";
import type { EnrollOptions, LocalMachine } from "@keelson/admin-server/enroll";
import { FlagError } from "@keelson/cli";
import { askSecret, readText, refuseTokenArgument } from "@keelson/cli/input";
import { findToken } from "@keelson/trust";
import type { Command } from "commander";
import { makeToken, printToken, TOKEN_MS } from "../admin/access.ts";
import { command, until, untilReady, wholeNumber } from "../admin/common.ts";
import { isApproved, type RemovalFlags, withRemovalFlags } from "../admin/removal.ts";
import { CLUSTER_HELP } from "../help/cluster.ts";
import type { Io } from "../io.ts";
import { addBackupFlags, downloadBackup } from "./backup-flags.ts";
import { SERVERS_MAX } from "./create.ts";
import type { BackupFlags } from "./from-backup.ts";
import { restoreSnapshot } from "./restore-snapshot.ts";

interface InitFlags extends EnrollOptions, BackupFlags {
  readonly name: string;
  readonly servers: number;
  readonly snapshot?: string;
}

/** Loaded on demand: it has a client of etcd, which no other command needs. */
const loadEnroll = () => import("@keelson/admin-server/enroll");

/** Creates `osctl cluster init`. */
export function initCommand(io: Io): Command {
  const init = command("init", CLUSTER_HELP.init);
  return addBackupFlags(withEnrollFlags(init, "its address on the default route"))
    .option("--name <name>", "name of the cluster", "default")
    .option(
      "--servers <n>",
      "planned number of servers, including this one; the token admits the others",
      wholeNumber,
      3,
    )
    .option("--snapshot <file>", "restore this backup from etcdctl snapshot save; implies --force")
    .action(async ({ servers, snapshot, name, ...options }: InitFlags) => {
      if (servers < 1 || servers > SERVERS_MAX) throw new FlagError(`--servers must be from 1 to ${SERVERS_MAX}`);
      if (snapshot !== undefined) await checkSnapshot(snapshot);
      const { LocalMachine, initCluster } = await loadEnroll();
      await using machine = await LocalMachine.open();
      await using backup = await downloadBackup(io, options);
      if (backup !== undefined) await checkSnapshot(backup.snapshot);
      await initCluster(machine, name, { ...options, force: options.force ?? snapshot !== undefined });
      const { client, own } = await untilJoined(io, machine);
      if (snapshot !== undefined) await restoreSnapshot(io, client, own, snapshot);
      await backup?.restore(client, own);
      const info = await client.cluster();
      const uses = servers - info.machines.filter(({ role }) => role === "server").length;
      await inviteServers(io, client, uses);
      await backup?.follow(client);
    });
}

async function inviteServers(io: Io, client: AdminClient, uses: number): Promise<void> {
  if (uses < 1)
    return io.err("To get a token for another machine, run osctl cluster add NAME or osctl cluster replace NAME.\n");
  printToken(io, await makeToken(io, client, { role: "server", uses, forMs: TOKEN_MS }));
  io.err(
    `The token lets ${uses} more ${uses === 1 ? "server" : "servers"} join within 24 hours. Copy it to each new server as a file, and run: osctl join FILE\n`,
  );
}

/** Creates `osctl join`. */
export function joinCommand(io: Io): Command {
  const join = command("join [file]", CLUSTER_HELP.join);
  return withEnrollFlags(join, "the address from which it connects to the servers").action(
    async (file: string = "-", options: EnrollOptions) => {
      refuseTokenArgument(file, "osctl join");
      const { LocalMachine, joinCluster } = await loadEnroll();
      await using machine = await LocalMachine.open();
      const text = file === "-" && process.stdin.isTTY ? await askSecret(io, "Token: ") : await readText(file);
      const token = findToken(text);
      await joinCluster(machine, token, options, io.signal);
      const { client, own } = await untilJoined(io, machine);
      checkUnusedToken(client, own, token.id);
    },
  );
}

/** A member of the cluster ignores a further token. @throws Error if the token was meant to give it another role or name */
function checkUnusedToken({ info, machines }: AdminClient, own: string, tokenId: string): void {
  const token = info?.tokens.find(({ id }) => id === tokenId);
  const role = machines.find(({ name }) => name === own)?.role;
  if (token === undefined || (token.role === role && (token.name ?? own) === own)) return;
  throw new Error(
    `the token is for ${token.name === undefined ? `a ${token.role}` : `the ${token.role} ${token.name}`}, but ${own} is already a ${role}, so nothing was changed. To change its role or name, run osctl cluster remove ${own} on another server, and join with a new token`,
  );
}

/** Creates `osctl leave`. */
export function leaveCommand(io: Io): Command {
  return withRemovalFlags(command("leave", CLUSTER_HELP.leave))
    .option("--force", "leave even if the machine has not been removed from the cluster; etcd may lose its quorum")
    .action(async (flags: RemovalFlags & { readonly force?: boolean }) => {
      await using machine = await (await loadEnroll()).LocalMachine.open();
      const state = await machine.directory.load();
      if (state === undefined) return io.out("This machine belongs to no cluster.\n");
      // A machine that is being adopted has no role yet, but its etcd member.
      if ((state.role ?? state.tlsMode) !== undefined && !state.isRemoved && flags.force !== true) {
        throw new Error(
          `run osctl cluster remove ${state.name} on another server first, or etcd may lose its quorum. If there is no other server, add --force`,
        );
      }
      const steps = [
        `stop the units of fleet on ${state.name}, and delete its keys`,
        `rename the data of etcd in ${machine.etcd.dataDirectory}`,
        "keep all volumes in /var/lib/rkt, and all backups in /var/lib/fleet/backups",
        "turn the addresses of etcd and fleetd in /etc/keelson into comments, if you have set any",
        "start an empty etcd that only root can reach",
      ];
      if (await isApproved(io, steps, flags)) await machine.reset();
    });
}

function withEnrollFlags(made: Command, address: string): Command {
  return made
    .option("--address <ip>", `address at which other machines reach this one (default: ${address})`)
    .option("--node-name <name>", "name of this machine in the cluster (default: its host name)")
    .option("--force", "continue even if etcd on this machine already has data; the old data is renamed, not deleted");
}

/** Rejects a file that cannot be restored, before the data that it is to replace is set aside. */
async function checkSnapshot(file: string): Promise<void> {
  const { run } = await import("@keelson/host/command");
  await run(["etcdutl", "snapshot", "status", "--", file], { timeoutMs: Number.POSITIVE_INFINITY });
}

/** Waits until this machine is healthy. Returns a client with its identity, and its name. */
async function untilJoined(io: Io, machine: LocalMachine): Promise<{ client: AdminClient; own: string }> {
  let own = "";
  await until(io, async () => {
    const state = await machine.directory.load();
    if (state?.isRemoved === true) throw new Error(`${state.name} was removed from the cluster, and needs a new token`);
    own = state?.name ?? "";
    return state?.own !== undefined && state.servers.length > 0
      ? undefined
      : "fleetd is starting; see journalctl -u fleetd";
  });
  const client = new AdminClient(await Profile.ofMachine(), io.signal);
  await untilReady(
    io,
    client,
    own,
    "check that the firewalls allow TCP ports 2379, 2380, 49153 and 49154 between the machines; containers also need TCP port 49155 and TCP and UDP port 49156 of their own machine",
  );
  const { role, address } = client.machines.find(({ name }) => name === own) ?? {};
  io.err(`${own} is a ${role} of the cluster ${client.profile.known.name}, at ${address?.host}.\n`);
  return { client, own };
}
