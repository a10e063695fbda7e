import { parseSignal, UnitValueError } from "@keelson/unit";

/** Result of a service, with the values of systemd's Result property. Source: systemd src/core/service.h, ServiceResult. */
export type ServiceResult =
  "success" | "exit-code" | "signal" | "core-dump" | "timeout" | "protocol" | "resources" | "start-limit-hit";

/** Exit codes and signals listed in a setting. */
export interface ExitSet {
  readonly codes: ReadonlySet<number>;
  readonly signals: ReadonlySet<number>;
}

/** The settings that decide whether a service is restarted. */
export interface RestartSettings {
  readonly restart: "no" | "always" | "on-success" | "on-failure" | "on-abnormal" | "on-abort" | "on-watchdog";
  readonly restartPreventExit: ExitSet;
  readonly restartForceExit: ExitSet;
}

/** How a process ended: by an exit code or a signal. */
export type ProcessExit = { readonly code: number } | { readonly signal: number };

/** Exit status of a command that could not be executed. Source: systemd.exec(5), EXIT_EXEC. */
export const EXIT_EXEC = 203;

/** Signals that count as a clean exit of a daemon: HUP, INT, TERM, PIPE. */
const CLEAN_SIGNALS = [1, 2, 15, 13];
/** Signals whose default action dumps core: QUIT, ILL, TRAP, ABRT, BUS, FPE, SEGV, XCPU, XFSZ, SYS. */
const CORE_SIGNALS = [3, 4, 5, 6, 7, 8, 11, 24, 25, 31];

/** Names of exit codes that programs use. Source: systemd.exec(5), "Process Exit Codes". */
const EXIT_CODES: ReadonlyMap<string, number> = new Map([
  ...numbered(0, "SUCCESS FAILURE INVALIDARGUMENT NOTIMPLEMENTED NOPERMISSION NOTINSTALLED NOTCONFIGURED NOTRUNNING"),
  ...numbered(64, "USAGE DATAERR NOINPUT NOUSER NOHOST UNAVAILABLE SOFTWARE OSERR OSFILE CANTCREAT IOERR TEMPFAIL"),
  ...numbered(76, "PROTOCOL NOPERM CONFIG"),
]);

function numbered(first: number, names: string): (readonly [string, number])[] {
  return names.split(" ").map((name, i) => [name, first + i]);
}

/** Parses an exit code, its name, or a signal, as in SuccessExitStatus=. @throws UnitValueError */
export function parseExitStatus(word: string): ProcessExit {
  const code = /^\d+$/.test(word) ? Number(word) : EXIT_CODES.get(word);
  if (code === undefined) return { signal: parseSignal(word) };
  if (code > 255) throw new UnitValueError(`${word} is not an exit code from 0 to 255`);
  return { code };
}

/** Returns the result of an exit. Termination signals are clean exits of daemons, but not of commands. */
export function resultOf(exit: ProcessExit, kind: "daemon" | "command", success: ExitSet): ServiceResult {
  if ("code" in exit) return exit.code === 0 || success.codes.has(exit.code) ? "success" : "exit-code";
  if (success.signals.has(exit.signal)) return "success";
  if (kind === "daemon" && CLEAN_SIGNALS.includes(exit.signal)) return "success";
  return CORE_SIGNALS.includes(exit.signal) ? "core-dump" : "signal";
}

/** Reports whether Restart= restarts the service. Source: systemd.service(5), the table under Restart=. */
export function shallRestart(config: RestartSettings, result: ServiceResult, exit: ProcessExit | undefined): boolean {
  if (exit !== undefined && contains(config.restartPreventExit, exit)) return false;
  if (exit !== undefined && contains(config.restartForceExit, exit)) return true;
  switch (config.restart) {
    case "no":
    case "on-watchdog": // no watchdog here, so never
      return false;
    case "always":
      return true;
    case "on-success":
      return result === "success";
    case "on-failure":
      return result !== "success";
    case "on-abnormal":
      return result !== "success" && result !== "exit-code";
    case "on-abort":
      return result === "signal" || result === "core-dump";
  }
}

function contains(set: ExitSet, exit: ProcessExit): boolean {
  return "code" in exit ? set.codes.has(exit.code) : set.signals.has(exit.signal);
}

/** Counts starts in a window, as systemd's start limit does. */
export class StartLimit {
  #windowStartMs = Number.NEGATIVE_INFINITY;
  #count = 0;

  /** Counts a start at `nowMs` and returns false when it exceeds the limit. An interval or burst of 0 means no limit. */
  allow(nowMs: number, intervalMs: number, burst: number): boolean {
    if (intervalMs === 0 || burst === 0) return true;
    if (nowMs - this.#windowStartMs > intervalMs) {
      this.#windowStartMs = nowMs;
      this.#count = 0;
    }
    if (this.#count >= burst) return false;
    this.#count++;
    return true;
  }
}
