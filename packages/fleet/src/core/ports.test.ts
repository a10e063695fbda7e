import { parseOptions, parseRequirements, parseUnitName } from "@keelson/unit";
import { expect, it } from "vitest";
import type { Job } from "./model.ts";
import { reconcile } from "./reconcile.ts";

const job = (name: string, command: string, rest: Partial<Job> = {}): Job => {
  const { requirements } = parseRequirements(parseOptions(`[Service]\nExecStart=${command}\n`), parseUnitName(name));
  return { name, order: 1, desired: "launched", requirements, ...rest };
};
const HOLDER = job("a.service", "/usr/lib/rkt/rt-prepare %N --port=80-tcp:10.0.0.1:8080 web", { target: "m1" });
const machines = [{ id: "m1", metadata: {} }];

it.each([
  ["rkt run --port=81-tcp:8080 web", true],
  ["/usr/bin/env A=1 /usr/lib/rkt/rt-prepare %N --port=80-tcp:80%i web", true],
  ["docker run -p 10.0.0.1:8080:80 web", true],
  ["podman run --publish=0.0.0.0:8080:80/tcp web", true],
  ["rkt run --port=80-udp:8080 web", false],
  ["rkt run --port=80-tcp:10.0.0.2:8080 web", false],
  ["rkt run --port=80-tcp:${PORT} web", false],
  ["rkt run web -- --port=80-tcp:8080", false],
  ["rkt run --port=80-tcp:8080 web\n[X-Fleet]\nReplaces=a.service", false],
])("%s waits for a port that another unit has: %s", (command, isWaiting) => {
  const { waiting } = reconcile({ jobs: [HOLDER, job("b@80.service", command)], machines });
  expect(/8080\/tcp is used by .*a.service/.test(waiting.get("b@80.service") ?? "")).toBe(isWaiting);
});

it("moves no unit that already shares a port, and counts none that is only loaded", () => {
  const second = { ...HOLDER, name: "b.service" };
  expect(reconcile({ jobs: [HOLDER, second], machines }).decisions).toEqual([]);
  expect(
    reconcile({
      jobs: [
        { ...HOLDER, desired: "loaded" },
        { ...second, target: undefined },
      ],
      machines,
    }).waiting.size,
  ).toBe(0);
});

it("counts no unhealthy instance for the budget of a drain", () => {
  const instance = (n: number, isUnhealthy: boolean) =>
    job(`web@${n}.service`, "true\n[X-Fleet]\nMinAvailable=1", { target: `m${n}`, isUp: true, isUnhealthy });
  const both = [
    { id: "m1", metadata: {}, cordon: "drain" as const },
    { id: "m2", metadata: {} },
  ];
  const moves = (isUnhealthy: boolean) =>
    reconcile({ jobs: [instance(1, false), instance(2, isUnhealthy)], machines: both }).decisions.length;
  expect([moves(false), moves(true)]).toEqual([1, 0]);
});
