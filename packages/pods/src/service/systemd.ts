import { run } from "@keelson/host/command";
import { parseServices, SERVICE_PROPERTIES, type ServiceFacts } from "../core/state.ts";
import type { UnitSetting } from "../core/unit-names.ts";
import { systemdRunArguments, type UnitPlan } from "../core/units.ts";
import { PodError } from "../errors.ts";
import { findMissing, INSPECTION } from "./requirements.ts";

/** The runtime's port to systemd. Tests have a fake. */
export interface ServiceManager {
  /** Checks that the machine has what pods need. @throws PodError that names everything that is missing */
  check?(): Promise<void>;
  /** Returns the state of services. One that is not loaded has the load state `not-found`. */
  show(names: readonly string[]): Promise<ReadonlyMap<string, ServiceFacts>>;
  /** Starts a transient service and waits until it is active. @throws PodError with the end of its log, or the signal's reason */
  start(unit: UnitPlan, signal?: AbortSignal): Promise<void>;
  /** Stops services and waits for their end; `isForced` kills them first. Inactive ones are no error. */
  stop(names: readonly string[], isForced: boolean, timeoutMs: number): Promise<void>;
  /** Changes settings of a running unit until the next boot. */
  setProperties(name: string, settings: readonly UnitSetting[]): Promise<void>;
}

/** Above the `TimeoutStartSec=` of all services, the longest of which is that of a sandbox of crid. */
const START_MS_MAX = 300_000;

/** Returns the systemd of this machine. `prefix` is put before every command, to reach that of another machine in tests. */
export function systemctlManager(prefix: readonly string[] = []): ServiceManager {
  const command = (...argv: string[]): [string, ...string[]] =>
    [...prefix, ...argv] as unknown as [string, ...string[]];
  return {
    async check() {
      const missing = findMissing((await run(command("sh", "-c", INSPECTION), { check: false })).stdout);
      if (missing.length > 0) throw new PodError(`rkt cannot run pods on this machine. It needs ${missing.join("; ")}`);
    },
    async show(names) {
      if (names.length === 0) return new Map();
      const properties = SERVICE_PROPERTIES.map((name) => `--property=${name}`);
      const { stdout } = await run(command("systemctl", "show", ...properties, "--", ...names), {
        env: { ...process.env, TZ: "UTC" },
        maxOutputBytes: 16 * 1024 * 1024,
      });
      return parseServices(withUnixTimes(stdout));
    },
    async start(unit, signal) {
      const { exitCode, stderr } = await run(command(...systemdRunArguments(unit)), {
        check: false,
        timeoutMs: START_MS_MAX,
        signal,
      });
      if (exitCode === 0) return;
      const log = await run(
        command("journalctl", `--unit=${unit.name}`, "--output=cat", "--quiet", "--lines=6", "--no-pager"),
        { check: false },
      );
      const output = log.stdout.trim().replaceAll("\n", "; ");
      throw new PodError(
        `${unit.name} did not start: ${stderr.trim()}${output === "" ? "" : ` (its log ends: ${output})`}`,
        { unit: unit.name },
      );
    },
    async stop(names, isForced, timeoutMs) {
      if (names.length === 0) return;
      // Only the main process: systemd kills the others when the service stops (KillMode=mixed). Killing the whole cgroup can also
      // hit the commands that systemd runs in it afterwards: with systemd 257 on Linux 6.18, ExecStopPost= never began.
      // The option is called --kill-whom since systemd 252, which accepts the beginning of a name.
      if (isForced) {
        const kill = command("systemctl", "kill", "--kill-who=main", "--signal=KILL", "--", ...names);
        await run(kill, { check: false });
      }
      const { exitCode, stderr } = await run(command("systemctl", "stop", "--", ...names), { check: false, timeoutMs });
      // 5: a unit is not loaded, because it has ended.
      if (exitCode !== 0 && exitCode !== 5)
        throw new PodError(`${names.join(" ")} could not be stopped: ${stderr.trim()}`);
    },
    async setProperties(name, settings) {
      if (settings.length === 0) return;
      await run(
        command("systemctl", "set-property", "--runtime", name, ...settings.map(([key, value]) => `${key}=${value}`)),
      );
    },
  };
}

/** Rewrites times such as `Wed 2026-12-23 00:21:15 UTC` as `--timestamp=unix` shows them, which systemctl has since 251. */
function withUnixTimes(properties: string): string {
  return properties.replaceAll(
    /^(\w+Timestamp=)\w+ ([\d-]+) ([\d:]+) UTC$/gm,
    (_, name: string, day: string, time: string) => `${name}@${Date.parse(`${day}T${time}Z`) / 1000}`,
  );
}
