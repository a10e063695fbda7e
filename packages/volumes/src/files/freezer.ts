// Pauses units by moving their processes into a frozen child cgroup. The unit's own cgroup must never be frozen: if the unit died
// meanwhile, systemd would start its stop commands there, and PID 1 would hang. SIGKILL and cgroup.kill still reach the frozen processes.
import { readFileSync } from "node:fs";
import { mkdir, writeFile } from "node:fs/promises";
import { dirname } from "node:path";
import { abortable } from "@keelson/host/abortable";
import { CoreError } from "@keelson/types";
import { parseTimeSpan } from "@keelson/unit";
import { startChild } from "../worker/child.ts";
import { formatWeight, nameUnit, setWeight, showUnits, WEIGHTS, wrapInUnit } from "../worker/units.ts";

const FUNCTIONS = readFileSync(new URL("./freezer.sh", import.meta.url), "utf8");
const PAUSE_MS_MAX = 10_000;
/** Two operations may have a unit in common, and one must not thaw it for the other. */
const LOCK = "/run/fleet/freezer.lock";

/** The work did not fit into the time for which the units may be paused. */
export class PauseLimitError extends CoreError<"ERR_PAUSE_LIMIT"> {
  readonly code = "ERR_PAUSE_LIMIT";
}

/** Something ran or wrote during a pause. Another attempt may succeed. */
export class DisturbedError extends CoreError<"ERR_DISTURBED"> {
  readonly code = "ERR_DISTURBED";
}

/** Pauses a set of units, as often as a copy needs it. */
export class Freezer {
  readonly #units: readonly string[];
  readonly #signal: AbortSignal;
  /** The longest pause so far. */
  pauseMs = 0;

  constructor(units: readonly string[], signal: AbortSignal) {
    this.#units = units;
    this.#signal = signal;
  }

  /** Runs an action while none of the units' processes runs. @throws PauseLimitError, DisturbedError */
  async pause(action: (signal: AbortSignal) => Promise<void>): Promise<void> {
    const before = await showUnits(this.#units);
    const running = before.filter(({ cgroup }) => cgroup !== "");
    await (running.length === 0 ? action(this.#signal) : this.#freeze(running, action));
    const after = await showUnits(this.#units);
    if (after.some(({ invocation }, i) => invocation !== before[i]?.invocation))
      throw new DisturbedError("a unit started or stopped during the copy");
  }

  async #freeze(
    units: Awaited<ReturnType<typeof showUnits>>,
    action: (signal: AbortSignal) => Promise<void>,
  ): Promise<void> {
    // A service reports to its watchdog after half of the time, so less than the other half is left.
    const limits = units.map(({ watchdog }) => Math.ceil(parseTimeSpan(watchdog || "0") / 3) || PAUSE_MS_MAX);
    const limitMs = Math.min(PAUSE_MS_MAX, ...limits);
    const tooLong = new PauseLimitError(
      `the changes could not be copied within a pause of ${(limitMs / 1_000).toFixed(1)} s`,
    );
    // systemd thaws the units even if this process hangs or is killed.
    const flags = [
      ...formatWeight(WEIGHTS.urgent),
      `--setenv=CGROUPS=${units.map(({ cgroup }) => cgroup).join(" ")}`,
      `--setenv=INVOCATIONS=${units.map(({ invocation }) => invocation).join(" ")}`,
      `--setenv=THAW=${FUNCTIONS}resume_units`,
      `--property=ExecStopPost=/bin/sh -c \${THAW}`,
      `--property=RuntimeMaxSec=${limitMs}ms`,
      "--property=KillSignal=SIGKILL",
      "--property=OOMScoreAdjust=-1000",
    ];
    const argv = wrapInUnit(nameUnit(), "pause services for a consistent copy", flags, [
      "sh",
      "-c",
      `${FUNCTIONS}pause_units`,
    ]);
    await mkdir(dirname(LOCK), { recursive: true });
    await writeFile(LOCK, "", { mode: 0o600 });
    await setWeight(WEIGHTS.urgent);
    const child = startChild(["flock", LOCK, ...argv]);
    const thawed = new AbortController();
    void child.ended.then(() => thawed.abort(tooLong));
    const expect = async (wanted: string) => {
      const line = await abortable(child.readLine, this.#signal);
      if (line === undefined) throw tooLong;
      if (line !== wanted) throw new DisturbedError((await child.ended) || "a unit started a process during the copy");
    };
    let startMs: number | undefined;
    try {
      if ((await child.readLine()) !== "started") throw new Error(`cannot pause the services: ${await child.ended}`);
      startMs = performance.now();
      await expect("frozen");
      await action(AbortSignal.any([this.#signal, thawed.signal]));
      child.input.write("\n");
      await expect("quiet");
    } finally {
      child.input.end();
      if (startMs !== undefined) this.pauseMs = Math.max(this.pauseMs, Math.round(performance.now() - startMs));
      await child.ended;
      await setWeight(WEIGHTS.background);
    }
  }
}
