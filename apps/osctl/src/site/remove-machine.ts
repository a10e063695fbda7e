import { type AdminClient, type KnownMachine } from "@keelson/admin-client";
import { ApiError } from "@keelson/fleet/client";
import { keyIdOf } from "@keelson/trust";
import { formatErrorChain } from "@keelson/types";
import { patiently, until } from "../admin/common.ts";
import { fleetOf } from "../admin/fleet.ts";
import { type RemovalFlags, revoke } from "../admin/removal.ts";
import type { Io } from "../io.ts";
import { printable } from "../terminal.ts";
import { describeLostBackups, findLostBackups } from "./machine-backups.ts";
import { findVolumes, nameData, requireForgotten } from "./machine-data.ts";

const ANSWER_MS = 10_000;
/** Time for which all units that are left may be held back, before the drain is given up. */
const BLOCKED_MS = 60_000;

export interface MachineRemovalFlags extends RemovalFlags {
  readonly compromised?: boolean;
  readonly forgetData?: readonly string[];
  readonly drain?: boolean;
}

/** Checks a machine for data, drains it, and revokes its key. Returns false if the removal was only shown. */
export async function removeMachine(
  io: Io,
  client: AdminClient,
  name: string,
  flags: MachineRemovalFlags,
): Promise<boolean> {
  const target = { type: "machine", name, isCompromised: flags.compromised === true } as const;
  const machine = (await patiently(io, () => client.cluster())).machines.find((one) => one.name === name);
  if (machine === undefined) return await revoke(io, client, target, flags);
  // An attacker must not be able to delay the removal.
  const isUp = !target.isCompromised && (await isAnswering(client, machine));
  const checkData = async () => {
    const found = await findVolumes(io, client, machine, isUp);
    const lost = await findLostBackups(io, client, machine, target.isCompromised);
    requireForgotten(name, found, flags.forgetData ?? [], lost, isUp);
    return { volumes: found, backups: lost };
  };
  const { volumes, backups } = await checkData();
  const isDraining = isUp && flags.drain !== false;
  await using cleanup = new AsyncDisposableStack();
  const isDone = await revoke(io, client, target, flags, {
    steps: [
      ...(isDraining ? [`drain ${name}`] : []),
      ...volumes.map(({ path }) => `give up the volume ${nameData(path)}, which stays on the disk of ${name}`),
      ...backups.map((lost) => `give up ${describeLostBackups(lost)}, which only ${name} stores`),
    ],
    async run() {
      if (isDraining) await drainMachine(io, client, machine, cleanup);
      // A deploy may have put a volume there since the first check.
      await checkData();
    },
  });
  // Root on the removed machine can no longer call the cluster. The server has deleted the cordon.
  if (isDone && machine.key === keyIdOf(client.profile.key)) cleanup.move();
  for (const unit of new Set(isDone ? volumes.flatMap(({ units }) => units) : []))
    io.err(
      `${printable(unit)} stays down until its machine joins again, or until you restore its data elsewhere: see fleetctl backup restore --help\n`,
    );
  if (isDone && backups.some(({ isLastCopy }) => !isLastCopy))
    io.err(`Warning: the backups on ${name} are no longer available. Make new ones with: fleetctl backup run\n`);
  return isDone;
}

async function isAnswering(client: AdminClient, machine: KnownMachine): Promise<boolean> {
  if (machine.address === undefined) return false;
  const [answer] = await Promise.allSettled([client.to(machine).call("status", {}, ANSWER_MS)]);
  return answer.status === "fulfilled";
}

/** Moves the units off a machine within their budgets. `cleanup` restores the earlier cordon, whether or not the removal succeeds. */
async function drainMachine(
  io: Io,
  client: AdminClient,
  { name, machineId }: KnownMachine,
  cleanup: AsyncDisposableStack,
): Promise<void> {
  const fleet = fleetOf(client);
  try {
    const { id, cordon } = (await fleet.machines()).find((one) => one.id === machineId) ?? {};
    if (id === undefined) return;
    if (cordon?.operator !== "drain") cleanup.defer(() => undoDrain(io, client, id, cordon?.operator === "cordon"));
    await fleet.cordon(id, { drain: true });
    let movingMs = performance.now();
    await until(io, async () => {
      const { units } = await fleet.cordonOf(id);
      const [first] = units;
      if (first === undefined) return undefined;
      if (units.some(({ blocker }) => blocker === undefined)) movingMs = performance.now();
      const reason =
        first.blocker === undefined
          ? `${first.name} is leaving ${name}`
          : `${first.name} cannot leave: ${first.blocker}`;
      if (performance.now() - movingMs > BLOCKED_MS) throw new Error(reason);
      return reason;
    });
  } catch (cause) {
    io.signal.throwIfAborted();
    // The machine has left fleet meanwhile, or the server is too old to drain.
    if (cause instanceof ApiError && cause.status === 404) return;
    throw new Error(`${name} was not removed, because its drain has failed (--no-drain skips it)`, { cause });
  }
}

async function undoDrain(io: Io, client: AdminClient, id: string, wasCordoned: boolean): Promise<void> {
  const isMember = client.machines.some(({ machineId }) => machineId === id);
  try {
    await (wasCordoned && isMember ? fleetOf(client).cordon(id) : fleetOf(client).uncordon(id));
  } catch (error) {
    io.err(`osctl: the machine may stay drained until fleetctl uncordon ${id}: ${formatErrorChain(error)}\n`);
  }
}
