import { VERSION } from "@keelson/types";
import { type Reading, Registry } from "@keelson/types/metrics";
import type { StateName } from "./core/agent/model.ts";
import type { Updater } from "./driver.ts";

/** Settings that the metrics report. */
export interface MetricsFacts {
  readonly strategy: string;
  readonly isEnabled: boolean;
  readonly rolloutWariness: number | undefined;
}

const STATES: readonly StateName[] = [
  "starting",
  "idle",
  "checking",
  "available",
  "pulling",
  "staged",
  "waiting-for-lock",
  "waiting-for-window",
  "finalizing",
  "rebooting",
  "verifying",
  "good",
  "rolled-back",
  "abandoned",
];

/** Counters under the names of Zincati, so that dashboards made for it work. */
const COUNTERS: readonly (readonly [name: string, counter: string, help: string])[] = [
  ["zincati_cincinnati_update_checks_total", "update_checks", "Checks for updates."],
  ["zincati_cincinnati_update_checks_errors_total", "update_check_errors", "Checks for updates that failed."],
  ["zincati_rpm_ostree_deploy_attempts_total", "deploy_attempts", "Pulls started."],
  ["zincati_rpm_ostree_deploy_failures_total", "deploy_failures", "Pulls and deployments that failed."],
  ["zincati_update_agent_finalization_attempts", "finalization_attempts", "Attempts to make an update bootable."],
  ["zincati_update_agent_finalization_successes", "finalization_successes", "Updates made bootable."],
  ["zincati_strategy_fleet_lock_requests_total", "lock_requests", "Requests for the reboot lock."],
  ["zincati_strategy_fleet_lock_errors_total", "lock_errors", "Refused requests for the reboot lock."],
];

/** Metrics of the agent: Zincati's names where the meaning is the same (`zincati_*`), else `updated_*`. */
export class AgentMetrics {
  readonly #facts: MetricsFacts;
  #changedAt: number;

  constructor(facts: MetricsFacts, nowS: number) {
    this.#facts = facts;
    this.#changedAt = nowS;
  }

  /** Records the time of a state change, in seconds since 1970. */
  noteChange(nowS: number): void {
    this.#changedAt = nowS;
  }

  /** Returns the current values in the Prometheus text format. */
  render(updater: Updater): string {
    const registry = new Registry();
    const gauge = (name: string, help: string, value: Reading | undefined) => {
      if (value !== undefined) registry.gauge(name, help, () => value);
    };
    this.#addSettings(gauge);
    addState(gauge, updater);
    for (const [name, counter, help] of COUNTERS) {
      registry.total(name, help, () => updater.facts.counts.get(counter) ?? 0);
    }
    return registry.render();
  }

  #addSettings(gauge: AddGauge): void {
    const { strategy, isEnabled, rolloutWariness } = this.#facts;
    gauge("zincati_build_info", "Version of the agent.", [[{ version: VERSION }, 1]]);
    gauge(
      "zincati_update_agent_latest_state_change_timestamp",
      "Time of the last state change, in seconds since 1970.",
      this.#changedAt,
    );
    gauge("zincati_update_agent_updates_enabled", "Whether updates are enabled.", Number(isEnabled));
    gauge("zincati_updates_strategy_mode", "The reboot strategy.", [[{ strategy }, 1]]);
    gauge("zincati_identity_rollout_wariness", "The configured rollout wariness.", rolloutWariness);
  }
}

type AddGauge = (name: string, help: string, value: Reading | undefined) => void;

function addState(gauge: AddGauge, { agent, facts }: Updater): void {
  const { version, commit } = agent.boot.booted;
  const { graph, gate } = facts;
  gauge("zincati_identity_os_info", "The booted version.", [[{ os_version: version, os_checksum: commit }, 1]]);
  gauge("zincati_cincinnati_graph_nodes_count", "Nodes of the last update graph.", graph?.nodes);
  gauge("zincati_cincinnati_graph_edges_count", "Edges of the last update graph.", graph?.edges);
  gauge(
    "zincati_cincinnati_booted_release_is_deadend",
    "Whether the booted version is a dead end.",
    graph && Number(graph.isDeadend),
  );
  gauge(
    "updated_state",
    "The state of the agent.",
    STATES.map((state) => [{ state }, Number(agent.phase.state === state)] as const),
  );
  gauge("updated_denied_versions", "Versions that this machine does not install again.", agent.memory.denied.length);
  const rollbacks = agent.memory.history.filter((entry) => entry.what === "rolled-back").length;
  gauge("updated_rollbacks", "Rollbacks in the history.", rollbacks);
  gauge("updated_held", "Whether updates stop because the state file is unreadable.", Number(agent.held !== undefined));
  gauge("updated_health_green", "Whether the last health gate passed.", gate && Number(gate.isGreen));
}
