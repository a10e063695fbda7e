import type { ServicesContext } from "@keelson/fleet/internal";
import type { UnitName } from "@keelson/types";
import type { UnitStatus } from "@keelson/unit";
import { selectReportedPorts } from "../traffic/core/open-ports.ts";
import type { Installed, ReplicaHost } from "./host.ts";

/** The limits of the time between two looks. Programs open their ports soon after their start, and reading them takes milliseconds. */
const [INTERVAL_MS_MIN, INTERVAL_MS_MAX] = [100, 2_000];
/**
 * Reading the ports makes the kernel walk the connections of the whole machine, so that happens when the replica's number of sockets has changed. A port
 * that opens while another socket closes is found after a quarter of the replica's age, within these limits.
 */
const [FULL_LOOK_MS_MIN, FULL_LOOK_MS_MAX] = [1_000, 60_000];

interface Options extends Pick<ServicesContext, "clock" | "loops" | "signal"> {
  readonly agent: Pick<ServicesContext["agent"], "republish">;
  readonly host: Pick<ReplicaHost, "state" | "countSockets" | "hasUdpListener" | "readOpenPorts">;
  /** See `ProxySync.sync`. */
  readonly sync: () => Promise<void>;
}

/** Keeps `openPorts` and `usesUdp` of the containers on this machine up to date. */
export class PortWatch {
  readonly #options: Options;
  /** The main process of each watched replica. */
  readonly #pids = new WeakMap<Installed, number | undefined>();

  constructor(options: Options) {
    this.#options = options;
  }

  noteStatus(name: UnitName, replica: Installed, { mainPid }: UnitStatus): void {
    if (replica.runtime.network !== "bridge" || replica.runtime.isJob || mainPid === this.#pids.get(replica)) return;
    this.#pids.set(replica, mainPid);
    if (mainPid !== undefined) void this.#watch(name, replica, mainPid);
  }

  /** Reads the ports of a replica now. Never rejects. */
  async look(name: UnitName, replica: Installed): Promise<void> {
    const { host, agent, sync } = this.#options;
    const pid = this.#pids.get(replica);
    if (pid === undefined) return;
    const ports = await host.readOpenPorts(pid).then(selectReportedPorts, () => undefined);
    const beginsUdp = replica.usesUdp !== true && (await host.hasUdpListener(pid).catch(() => false));
    if (pid !== this.#pids.get(replica)) return;
    if (beginsUdp) replica.usesUdp = true;
    // A port stays open for its callers while the program restarts, because the proxy retries their connections.
    const all = ports && selectReportedPorts(new Set([...ports, ...(replica.openPorts ?? [])]));
    if (!beginsUdp && all?.join() === replica.openPorts?.join()) return;
    replica.openPorts = all;
    agent.republish(name);
    // The loop of the proxy reports an error, and repeats the update.
    sync().catch(() => {});
  }

  async #watch(name: UnitName, replica: Installed, pid: number): Promise<void> {
    const { host, clock, loops, signal } = this.#options;
    const [startMs, end] = [clock.monotonicMs(), new AbortController()];
    let last = { sockets: 0, atMs: Number.NEGATIVE_INFINITY };
    const round = async () => {
      if (signal.aborted || host.state.replicas[name] !== replica || this.#pids.get(replica) !== pid) end.abort();
      if (end.signal.aborted) return 0;
      const now = { sockets: host.countSockets(pid), atMs: clock.monotonicMs() };
      const ageMs = now.atMs - startMs;
      const fullLookMs = Math.min(Math.max(ageMs / 4, FULL_LOOK_MS_MIN), FULL_LOOK_MS_MAX);
      if (now.sockets !== last.sockets || now.atMs - last.atMs >= fullLookMs) {
        last = now;
        await this.look(name, replica);
      }
      return Math.min(Math.max(ageMs / 20, INTERVAL_MS_MIN), INTERVAL_MS_MAX);
    };
    await loops.run({ name: `reading of the ports of ${name}`, round }, end.signal);
  }
}
