import type { MachineInfo } from "@keelson/cluster";
import { EtcdClient } from "@keelson/etcd-client";

/** Timeout of a status request. An emulated machine takes seconds to answer after its boot. */
const PROBE_TIMEOUT_MS = 4_000;
/** Timeout of a linearizable read, which may wait for an election or for a second member. */
const LOCK_TIMEOUT_MS = 4_000;

export interface EtcdProbe {
  readonly answers: boolean;
  readonly hasLeader: boolean;
  /** `leader`, `follower`, `learner`, `no leader`, or `down`; `-` when the machine does not run, or is a worker. */
  readonly role: string;
  readonly raftTerm: number;
  readonly raftIndex: number;
}

const DOWN: EtcdProbe = { answers: false, hasLeader: false, role: "down", raftTerm: 0, raftIndex: 0 };

/** Clients by their endpoints, kept until the program exits. */
const clients = new Map<string, EtcdClient>();

/** Returns the machines that have a member of etcd. */
export function membersOf(machines: readonly MachineInfo[]): MachineInfo[] {
  return machines.filter(({ isWorker }) => isWorker !== true);
}

function clientOf(machines: readonly MachineInfo[], timeoutMs = PROBE_TIMEOUT_MS): EtcdClient {
  const urls = machines.map(({ etcdUrl }) => etcdUrl);
  const key = urls.join(",");
  const known = clients.get(key);
  if (known !== undefined) return known;
  const tls = machines[0]?.tls;
  const client = new EtcdClient({
    endpoints: urls,
    ...(tls && { tls }),
    dialTimeoutMs: timeoutMs,
    requestTimeoutMs: timeoutMs,
  });
  clients.set(key, client);
  return client;
}

/** Requests the status of one member. Never throws. */
export async function probeEtcd(machine: MachineInfo): Promise<EtcdProbe> {
  if (machine.state !== "running" || machine.isWorker === true) return { ...DOWN, role: "-" };
  try {
    const status = await clientOf([machine]).cluster.status(machine.etcdUrl, { timeoutMs: PROBE_TIMEOUT_MS });
    const hasLeader = status.leader !== 0n;
    const role = !hasLeader
      ? "no leader"
      : status.leader === status.memberId
        ? "leader"
        : status.isLearner
          ? "learner"
          : "follower";
    return { answers: true, hasLeader, role, raftTerm: status.raftTerm, raftIndex: status.raftIndex };
  } catch {
    return DOWN;
  }
}

/**
 * Returns the running machines whose etcd has a leader, or all running ones if none has. The others of a partition answer with what they
 * last knew.
 */
export function inQuorum(machines: readonly MachineInfo[], probes: readonly EtcdProbe[]): MachineInfo[] {
  const running = machines.filter(({ state }) => state === "running");
  const led = running.filter((machine) => probes[machines.indexOf(machine)]?.hasLeader === true);
  return led.length > 0 ? led : running;
}

/** Returns the ids of the machines that hold the reboot lock, or undefined when no member answers. Never throws. */
export async function probeRebootLock(machines: readonly MachineInfo[]): Promise<ReadonlySet<string> | undefined> {
  const { EtcdStore, Semaphore } = await import("@keelson/locksmith");
  const client = clientOf(membersOf(machines), LOCK_TIMEOUT_MS);
  try {
    const { holders } = await new Semaphore({ store: new EtcdStore(client) }).status();
    return new Set(holders.map(({ id }) => id));
  } catch {
    return undefined;
  }
}

/** Closes the connections, so that the process can exit. */
export function closeProbes(): void {
  const open = [...clients.values()];
  clients.clear();
  for (const client of open) client.close();
}
