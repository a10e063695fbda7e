import { run } from "@keelson/host/command";
import { pathExists } from "@keelson/host/optional";
import type { CheckContext } from "./check.ts";

const RETRY_MS = 60_000;

/** A network namespace that sends fleetd's probes back to the machine, so that they meet its firewall. A unit without a process holds it. */
export class StandIn {
  readonly #context: CheckContext;
  readonly #names: { readonly unit: string; readonly link: string; readonly role: string };
  #nextSetupMs = 0;
  #isOutdated = false;

  constructor(context: CheckContext, names: { readonly unit: string; readonly link: string; readonly role: string }) {
    this.#context = context;
    this.#names = names;
  }

  /** Makes the next call of `ensure` replace the stand-in. */
  discard(): void {
    this.#isOutdated = true;
    this.#nextSetupMs = 0;
  }

  /** Runs the script that sets it up, unless that has been done, and reports whether it is there. */
  async ensure(command: readonly string[]): Promise<boolean> {
    const { clock, signal } = this.#context;
    const { unit, link, role } = this.#names;
    if (!this.#isOutdated && (await pathExists(`/sys/class/net/${link}`))) return true;
    if (clock.monotonicMs() < this.#nextSetupMs) return false;
    this.#nextSetupMs = clock.monotonicMs() + RETRY_MS;
    await run(["systemctl", "stop", `${unit}.service`], { check: false, signal });
    const settings = [
      `Description=Stand-in for a ${role}, through which fleetd tests the firewall`,
      "Type=oneshot",
      "RemainAfterExit=yes",
      "PrivateNetwork=yes",
      "PartOf=fleet-network.service",
    ].map((setting) => `--property=${setting}`);
    await run(["systemd-run", "--quiet", "--collect", `--unit=${unit}`, ...settings, ...command], { signal });
    this.#isOutdated = false;
    return true;
  }
}
