import { rm } from "node:fs/promises";
import type { MachineCondition } from "@keelson/fleet/internal";
import { run } from "@keelson/host/command";
import { pathExists, readOptional } from "@keelson/host/optional";
import { asRoot } from "@keelson/host/stream-command";
import { isContainerPathBlocked, isForwardingBlocked, listProbeArguments } from "@keelson/proxy";
import { addressAt } from "@keelson/proxy/core";
import type { Check, CheckContext } from "./check.ts";
import { StandIn } from "./stand-in.ts";

/** `fleet-network` creates this file when it finds that its rules have been removed. */
const FLUSHED = "/run/fleet/dns/flushed";
const RELOAD_PODS = "/usr/lib/rkt/rt-reload";
/** Numbers of consecutive failed probes. */
const [REPAIR_AFTER, REPORT_AFTER] = [2, 4];

const BLOCKED: MachineCondition = {
  type: "ContainerNetworkBlocked",
  severity: "problem",
  message:
    'the firewall keeps containers from resolving names or reaching services: add this nftables rule to its input chain: iifname "rkt*" meta l4proto { tcp, udp } th dport { 49155, 49156 } accept',
};

const NOT_FORWARDED: MachineCondition = {
  type: "ContainerNetworkBlocked",
  detail: "forward",
  severity: "problem",
  message:
    'the firewall keeps containers from reaching other hosts: run "ufw route allow in on rkt+", or add this nftables rule to its forward chain: iifname "rkt*" accept',
};

/** Returns the condition that describes the first obstacle on the paths of containers, "open" if there is none, or "unknown". */
async function findObstacle(range: string): Promise<MachineCondition | "open" | "unknown"> {
  const isBlocked = await isContainerPathBlocked(range);
  if (isBlocked !== false) return isBlocked ? BLOCKED : "unknown";
  return (await isForwardingBlocked(range)) ? NOT_FORWARDED : "open";
}

/** Returns the service range while its addresses are on this machine. At other times, a probe would leave the machine. */
export async function readActiveRange(): Promise<string | undefined> {
  const gateway = await readOptional("/run/fleet/dns/nameserver");
  return gateway === undefined ? undefined : `${addressAt(gateway.trim(), -1)}/12`;
}

/** Tests the path from containers to the name server, the proxy and other hosts, and restores Keelson's own rules. */
export class ContainerPath implements Check {
  readonly name = "the containers' network";
  readonly intervalMs = 4_000;
  readonly #context: CheckContext;
  readonly #standIn: StandIn;
  #failures = 0;
  #obstacle = BLOCKED;

  constructor(context: CheckContext) {
    this.#context = context;
    this.#standIn = new StandIn(context, { unit: "fleet-probe", link: "rkt-probe", role: "container" });
  }

  listConditions(): MachineCondition[] {
    return this.#failures < REPORT_AFTER ? [] : [this.#obstacle];
  }

  async check(): Promise<void> {
    const { state, signal } = this.#context;
    if (await pathExists(FLUSHED)) {
      await rm(FLUSHED);
      await this.#restorePods();
      this.#recordRepair();
    }
    const range = await readActiveRange();
    if (range === undefined || Object.keys(state.subnets).length === 0 || !(await this.#ensureStandIn(range))) {
      this.#failures = 0;
      return;
    }
    const obstacle = await findObstacle(range);
    if (obstacle === "open") this.#failures = 0;
    if (typeof obstacle === "string") return;
    this.#obstacle = obstacle;
    if (++this.#failures !== REPAIR_AFTER) return;
    // `iptables --flush` removes the rules that admit containers, and `sysctl` can turn forwarding off. Both leave fleet's own table in place.
    await run(["systemctl", "--job-mode=fail", "reload", "fleet-network.service"], { signal });
    if ((await pathExists(FLUSHED)) || (await findObstacle(range)) !== "open") return;
    await this.#restorePods();
    this.#recordRepair();
  }

  /** Restores masquerading, forwarding and published ports. */
  async #restorePods(): Promise<void> {
    const argv = asRoot("restore the packet filter rules of containers", [RELOAD_PODS]);
    if (await pathExists(RELOAD_PODS)) await run(argv, { timeoutMs: 600_000, signal: this.#context.signal });
  }

  #recordRepair(): void {
    const message =
      "restored the forwarding and packet filter rules of its containers because another program had removed them";
    this.#context.record({ reason: "RulesRestored", message });
  }

  #ensureStandIn(range: string): Promise<boolean> {
    return this.#standIn.ensure(["/usr/lib/rkt/rt-probe", ...listProbeArguments(range)]);
  }
}
