import type { FlagTable, ParsedFlags } from "./flags.ts";
import { HEALTH_MS, type HealthPlan, type HealthRequest, healthPlan } from "./health.ts";
import { parseDuration, parseInteger, refuse } from "./values.ts";

/** Flags of health checks, with podman's names. */
export const HEALTH_FLAGS: FlagTable = {
  "health-cmd": { kind: "value", hint: "COMMAND", help: "command that reports whether the app is healthy, or none" },
  "health-interval": { kind: "value", hint: "TIME", help: "time between health checks, or disable (default: 30s)" },
  "health-timeout": { kind: "value", hint: "TIME", help: "timeout of a health check (default: 30s)" },
  "health-retries": { kind: "value", hint: "N", help: "failures in a row that make the app unhealthy (default: 3)" },
  "health-start-period": { kind: "value", hint: "TIME", help: "time in which failures do not count (default: 0s)" },
  "health-on-failure": { kind: "value", hint: "ACTION", help: "none, kill, restart or stop (default: none)" },
  "health-notify": { kind: "switch", help: "the service is started when the app is healthy" },
  "health-startup-cmd": { kind: "value", hint: "COMMAND", help: "check that must succeed before the others begin" },
  "health-startup-interval": { kind: "value", hint: "TIME", help: "time between startup checks (default: 30s)" },
  "health-startup-timeout": { kind: "value", hint: "TIME", help: "timeout of a startup check (default: 30s)" },
  "health-startup-retries": { kind: "value", hint: "N", help: "failures that restart the app (default: 0, never)" },
  "health-startup-success": { kind: "value", hint: "N", help: "successes that end the startup check (default: 1)" },
};

/** Parses the flags of a health check. Returns undefined without any. @throws RequestError */
export function parseHealth(flags: ParsedFlags): HealthRequest | undefined {
  if (!Object.keys(HEALTH_FLAGS).some((name) => flags.has(name))) return undefined;
  const read = <T>(name: string, parse: (flag: string, text: string) => T): T | undefined => {
    const text = flags.one(`health-${name}`);
    return text === undefined ? undefined : parse(`--health-${name}`, text);
  };
  const count = (min: number) => (flag: string, text: string) => parseInteger(flag, text, min, 1_000_000);
  const startupCommand = read("startup-cmd", parseHealthCommand);
  const request = {
    command: read("cmd", parseHealthCommand),
    intervalMs: read("interval", (flag, text) => (text === "disable" ? 0 : parseTime(flag, text))),
    timeoutMs: read("timeout", parseTime),
    retries: read("retries", count(1)),
    startPeriodMs: read("start-period", parseDuration),
    onFailure: read("on-failure", parseAction) ?? "none",
    isNotifying: flags.is("health-notify"),
    startup:
      startupCommand === undefined || startupCommand === "none"
        ? undefined
        : {
            command: [...startupCommand],
            intervalMs: read("startup-interval", parseTime) ?? HEALTH_MS,
            timeoutMs: read("startup-timeout", parseTime) ?? HEALTH_MS,
            retries: read("startup-retries", count(0)) ?? 0,
            successes: Math.max(1, read("startup-success", count(0)) ?? 1),
          },
  };
  return Object.fromEntries(
    Object.entries(request).filter(([, value]) => value !== undefined),
  ) as unknown as HealthRequest;
}

function parseTime(flag: string, text: string): number {
  const ms = parseDuration(flag, text);
  return ms > 0 ? ms : refuse(flag, text, "must be longer than 0");
}

function parseAction(flag: string, text: string): HealthPlan["onFailure"] {
  const action = healthPlan.shape.onFailure.options.find((each) => each === text);
  return action ?? refuse(flag, text, `is none of ${healthPlan.shape.onFailure.options.join(", ")}`);
}

/**
 * Parses a command as podman does: a JSON list, `CMD program argument…`, `CMD-SHELL line`, `none`, or a line for the shell. Source:
 * podman-run(1), "--health-cmd".
 */
export function parseHealthCommand(flag: string, text: string): readonly string[] | "none" {
  const list = parseList(text);
  const words = list ?? text.trim().split(/\s+/);
  const kind = words[0]?.toUpperCase();
  if (kind === "NONE") return "none";
  const isShellLine = list === undefined || list.length === 1;
  const line =
    kind === "CMD-SHELL" ? (list?.slice(1).join(" ") ?? text.trim().slice(kind.length)) : (list?.[0] ?? text);
  const argv = kind === "CMD" ? words.slice(1) : kind === "CMD-SHELL" || isShellLine ? shell(line.trim()) : words;
  if (argv.length === 0 || argv[0] === "") refuse(flag, text, "has no command");
  return argv;
}

function shell(line: string): readonly string[] {
  return line === "" ? [] : ["/bin/sh", "-c", line];
}

function parseList(text: string): string[] | undefined {
  if (!text.startsWith("[")) return undefined;
  try {
    const list: unknown = JSON.parse(text);
    return Array.isArray(list) && list.every((word) => typeof word === "string") ? list : undefined;
  } catch {
    return undefined; // `[ -f /run/ready ]` is a line for the shell.
  }
}
