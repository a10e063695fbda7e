import { FlagError } from "@keelson/cli";
import { chosen, openClient, printTable, say, untilReady } from "../admin/common.ts";
import { isApproved, type RemovalFlags } from "../admin/removal.ts";
import type { Io } from "../io.ts";
import { hasTerminal } from "../terminal.ts";

/** What a server's etcd member has answered. */
export interface Survey {
  readonly name: string;
  /** Undefined if it does not answer. */
  readonly revision: number | undefined;
  readonly hasQuorum: boolean;
}

/** `osctl cluster recover`: makes one server the only member of etcd, unless that would destroy a quorum. */
export async function recoverCluster(io: Io, given: string, flags: RemovalFlags): Promise<void> {
  const client = await openClient(io);
  const [machine, ...more] = chosen(client, { nodes: given });
  if (machine?.role !== "server" || more.length > 0)
    throw new FlagError("name exactly one server. Workers have no etcd data to recover from.");
  const servers = client.machines.filter(({ role }) => role === "server");
  const survey = () =>
    Promise.all(
      servers.map(async (one) => ({
        name: one.name,
        revision: undefined,
        hasQuorum: false,
        ...(await client.member(one)),
      })),
    );
  const members = await survey();
  const lost = servers.filter((one) => one !== machine).map(({ name }) => name);
  printTable(io, [
    ["MACHINE", "REVISION", "QUORUM"],
    ...members.map((one) => [one.name, String(one.revision ?? "no answer"), one.hasQuorum ? "yes" : "no"]),
  ]);
  checkNoQuorum(members, machine.name);
  // With a quorum of its own it was recovered before, or it refuses: nothing is lost either way.
  if (members.some(({ hasQuorum }) => hasQuorum)) {
    if (flags.dryRun === true) return io.out(`${machine.name} has a quorum, so this would change nothing.\n`);
  } else {
    // A member may be out of this computer's reach, and a fleetd may still know its quorum.
    if (client.problem === undefined) throw new Error(`etcd has a quorum; ${REPLACE}`);
    const doubts = doubtsAbout(members, machine.name);
    const steps = [
      `remove the etcd members ${lost.join(", ")} permanently, losing any writes that have not reached ${machine.name}`,
    ];
    for (const doubt of doubts) io.err(`osctl: ${doubt}\n`);
    const isAsked = flags.yes === true || flags.dryRun === true || hasTerminal();
    if (doubts.length > 0 && !isAsked)
      throw new Error("nothing was changed; add --yes to recover despite these warnings");
    if (!(await isApproved(io, steps, flags))) return;
    // The question may have been open for long.
    if (hasTerminal() && flags.yes !== true) checkNoQuorum(await survey(), machine.name);
  }
  await client.to(machine).call("stand-alone", {});
  say(io, `${machine.name} is the only member of etcd`);
  await untilReady(io, client, machine.name);
  io.out(
    `The cluster runs again. Do not start the old disks of ${lost.join(", ")}, whose keys are still valid. Replace each of these machines with: osctl cluster replace NAME\n`,
  );
  io.out(`If the cluster has backups, they are now suspended. fleetctl backup status shows up to which time ${machine.name} knows them.
  - If the other servers kept running after that time, restore their newer off-site backups with: osctl cluster init --from-backup KEY_FILE
  - Otherwise, run: fleetctl backup resume > NEW_KEY_FILE
`);
}

const REPLACE = "use osctl cluster replace to replace a lost machine";

/** @throws Error if a member other than the chosen one has a quorum */
export function checkNoQuorum(members: readonly Survey[], chosen: string): void {
  const names = members.filter(({ name, hasQuorum }) => hasQuorum && name !== chosen).map(({ name }) => name);
  if (names.length === 0) return;
  throw new Error(
    `etcd has a quorum on ${names.join(", ")}, which this would destroy; repair the network, or ${REPLACE}`,
  );
}

/** Returns the signs that a recovery from a member would lose data without need. */
export function doubtsAbout(members: readonly Survey[], chosen: string): string[] {
  const own = members.find(({ name }) => name === chosen)?.revision;
  const answering = members.filter(({ revision }) => revision !== undefined);
  const newer = answering.filter(({ revision = 0 }) => revision > (own ?? -1)).map(({ name }) => name);
  const lacks = own === undefined ? `the member of ${chosen} does not answer` : `${chosen} lacks writes`;
  return [
    ...(newer.length === 0 ? [] : [`${lacks}; recover from the highest revision, among ${newer.join(", ")}`]),
    ...(2 * answering.length > members.length
      ? [
          "enough members for a quorum are still running. Repair the network between them or, if their addresses have changed, run: osctl cluster bootstrap ADDRESSES",
        ]
      : []),
  ];
}
