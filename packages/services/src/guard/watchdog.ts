// Neither HAProxy nor dnsmasq supports systemd's WatchdogSec=.
import type { MachineCondition } from "@keelson/fleet/internal";
import { type ProbeResult, probeHaproxy, probeNameServers } from "@keelson/proxy";
import { type Check, type CheckContext, killUnit } from "./check.ts";
import { readActiveRange } from "./container-path.ts";

/** Numbers of consecutive unanswered probes. Probes are counted instead of time, so that a stall of fleetd itself is no evidence. */
const [REPORT_AFTER, RESTART_AFTER] = [5, 12];

/** Restarts a unit that runs but has not answered for a minute. */
export class Watchdog implements Check {
  readonly name: string;
  readonly intervalMs = 5_000;
  readonly #probe: () => Promise<ProbeResult>;
  readonly #restart: (unit: string) => Promise<void>;
  #failures = 0;

  constructor(unit: string, probe: () => Promise<ProbeResult>, restart: (unit: string) => Promise<void>) {
    this.name = unit;
    this.#probe = probe;
    this.#restart = restart;
  }

  listConditions(): MachineCondition[] {
    const message = `${this.name} does not answer: if its automatic restart does not help, see journalctl -u ${this.name}`;
    return this.#failures < REPORT_AFTER
      ? []
      : [{ type: "Unresponsive", detail: this.name, severity: "problem", message }];
  }

  async check(): Promise<void> {
    this.#failures = (await this.#probe()) === "silent" ? this.#failures + 1 : 0;
    // If a restart does not help, the next ones follow after 2, 4, 8 minutes, and so on.
    const minutes = this.#failures / RESTART_AFTER;
    if (minutes >= 1 && Number.isInteger(Math.log2(minutes + 1))) await this.#restart(this.name);
  }
}

/** Returns the watchdogs of the proxy and the name server. */
export function createWatchdogs({ record, state }: CheckContext): Check[] {
  const restart = async (unit: string) => {
    // The instances are the name servers of the projects.
    if (unit === "fleet-dns") await killUnit("fleet-dns@*.service");
    if (await killUnit(`${unit}.service`))
      record({ reason: "Restarted", message: `restarted ${unit} because it had not answered for a minute` });
  };
  const probeNames = async () => {
    const range = await readActiveRange();
    return range === undefined ? "refused" : await probeNameServers({ range, subnets: state.subnets });
  };
  return [
    new Watchdog("fleet-proxy", () => probeHaproxy("/run/fleet/proxy/master.sock"), restart),
    new Watchdog("fleet-dns", probeNames, restart),
  ];
}
