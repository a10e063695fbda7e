import { describe, expect, it } from "vitest";
import { flagsOf } from "./flags.ts";
import type { HealthPlan } from "./health.ts";
import { HEALTH_FLAGS, parseHealth, parseHealthCommand } from "./health-flags.ts";
import { initialHealth, nextHealth } from "./health-state.ts";
import { podLayout } from "./pod-files.ts";
import { planOf, refusalOf } from "./testing.ts";
import { renderUnits } from "./units.ts";

const healthOf = (argv: readonly string[], run = {}) => planOf(["web", ...argv], { run }).apps[0]?.health;
const IMAGE = { healthcheck: { command: ["/check"], intervalMs: 1000, retries: 5 } };

describe("parseHealthCommand", () => {
  it.each([
    ["curl -f http://localhost || exit 1", ["/bin/sh", "-c", "curl -f http://localhost || exit 1"]],
    ['["/check", "a b"]', ["/check", "a b"]],
    ['["/check -a"]', ["/bin/sh", "-c", "/check -a"]],
    ['["CMD", "/check", "-a"]', ["/check", "-a"]],
    ['["CMD-SHELL", "a && b"]', ["/bin/sh", "-c", "a && b"]],
    ["CMD-SHELL a && b", ["/bin/sh", "-c", "a && b"]],
    ["CMD /check -a", ["/check", "-a"]],
    ["[ -f /run/ready ]", ["/bin/sh", "-c", "[ -f /run/ready ]"]],
    ["none", "none"],
    ['["NONE"]', "none"],
  ])("reads %s as podman does", (text, wanted) => {
    expect(parseHealthCommand("--health-cmd", text)).toEqual(wanted);
  });

  it.each(["", " ", "CMD", "CMD-SHELL", "[]"])("refuses %j, which has no command", (text) => {
    expect(refusalOf(() => parseHealthCommand("--health-cmd", text))).toContain("has no command");
  });
});

describe("an app's health check", () => {
  it("has podman's defaults", () => {
    expect(healthOf(["--health-cmd=true"])).toEqual({
      command: ["/bin/sh", "-c", "true"],
      intervalMs: 30_000,
      timeoutMs: 30_000,
      retries: 3,
      startPeriodMs: 0,
      startIntervalMs: 5000,
      onFailure: "none",
      isNotifying: false,
    });
  });

  it("comes from the image, and flags replace its parts", () => {
    expect(healthOf([], IMAGE)).toMatchObject({ command: ["/check"], intervalMs: 1000, retries: 5 });
    expect(healthOf(["--health-retries=1"], IMAGE)).toMatchObject({ command: ["/check"], retries: 1 });
    expect(healthOf(["--health-cmd=none"], IMAGE)).toBeUndefined();
    expect(healthOf(["--health-interval=disable"], IMAGE)).toBeUndefined();
    expect(healthOf([])).toBeUndefined();
  });

  it("gives the check of an image one interval as its start period", () => {
    expect(healthOf([], IMAGE)?.startPeriodMs).toBe(1000);
    expect(healthOf(["--health-start-period=3s"], IMAGE)?.startPeriodMs).toBe(3000);
  });

  it.each([
    ["--health-interval=0s", "must be longer than 0"],
    ["--health-on-failure=reboot", "is none of none, kill, restart, stop"],
    ["--health-retries=0", "--health-retries"],
    ["--health-notify", "there is none"],
  ])("refuses %s", (flag, reason) => {
    expect(refusalOf(() => healthOf([flag]))).toContain(reason);
  });

  it("adds a file for rt-health and makes the service wait for health", () => {
    const plan = planOf(["web", "--health-cmd=it's", "--health-notify"]);
    const { files } = podLayout(plan, { podDirectory: "/pod" });
    const contentOf = (path: string) => files.find((file) => file.path === path)?.content;
    expect(contentOf("apps/web/health")).toContain(`health_command() { "$@" '/bin/sh' '-c' 'it'\\''s'; }\n`);
    expect(contentOf("apps/web/start")).toContain("APP_HEALTH='ready'\n");
    const settings = renderUnits(plan, "/pod").apps[0]?.settings.filter(([name]) => /^(Type|NotifyAccess)$/.test(name));
    expect(settings?.at(-2)).toEqual(["Type", "notify"]);
    expect(settings?.at(-1)).toEqual(["NotifyAccess", "all"]);
  });
});

describe("nextHealth", () => {
  /** Runs checks on a simulated clock; `results` has `+` and `-`. Returns the status after each check, with its action. */
  function simulate(argv: readonly string[], results: string): string[] {
    const plan = healthOf(["--health-cmd=x", ...argv]) as HealthPlan;
    let [state, ageMs] = [initialHealth(plan), 0];
    return results.split("").map((result) => {
      const next = nextHealth(plan, state, { ageMs, isPassed: result === "+" });
      state = next.state;
      ageMs += next.delayMs;
      return `${ageMs / 1000}s ${state.status}${next.action === undefined ? "" : ` ${next.action}`}`;
    });
  }

  it("becomes unhealthy after consecutive failures and recovers with one success", () => {
    expect(simulate(["--health-interval=10s"], "+--+---+")).toEqual([
      "10s healthy",
      "20s healthy",
      "30s healthy",
      "40s healthy",
      "50s healthy",
      "60s healthy",
      "70s unhealthy",
      "80s healthy",
    ]);
  });

  it("does not count failures in the start period, and checks more often until the first success", () => {
    const argv = ["--health-start-period=12s", "--health-retries=1", "--health-on-failure=kill"];
    expect(simulate(argv, "---")).toEqual(["5s starting", "10s starting", "15s starting"]);
    expect(simulate(argv, "----").at(-1)).toBe("45s unhealthy kill");
    expect(simulate(argv, "+-")).toEqual(["30s healthy", "60s unhealthy kill"]);
  });

  it("reports once that the service is ready", () => {
    expect(simulate(["--health-notify", "--health-retries=1"], "-+-+")).toEqual([
      "30s unhealthy",
      "60s healthy ready",
      "90s unhealthy",
      "120s healthy",
    ]);
  });

  it("starts the regular check after the startup check, which restarts an app that does not start", () => {
    const argv = ["--health-startup-cmd=x", "--health-startup-interval=1s", "--health-notify"];
    expect(simulate([...argv, "--health-startup-success=2"], "-+-++")).toEqual([
      "1s starting",
      "2s starting",
      "3s starting",
      "33s healthy ready",
      "63s healthy",
    ]);
    expect(simulate([...argv, "--health-startup-retries=2"], "--")).toEqual(["1s starting", "2s starting restart"]);
  });
});

it("parseHealth returns nothing without flags", () => {
  expect(parseHealth(flagsOf(new Map(), []))).toBeUndefined();
  expect(Object.keys(HEALTH_FLAGS)).toHaveLength(12);
});
