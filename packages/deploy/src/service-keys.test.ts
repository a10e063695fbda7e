import { expect, it } from "vitest";
import { takeServiceKeys } from "./service-keys.ts";
import { createSpec, listResult } from "./testing.ts";

const DEFAULTS = {
  runtime: { project: "default", isGlobal: false, ports: [], drainMs: 30_000 },
  settings: { hosts: [], listeners: [], aliases: [], allowFrom: [], timeoutMs: 300_000 },
};

it.each([
  ["Replicas=1\nReplicas=0", "settings", { replicas: 0 }],
  ["Global=yes", "runtime", { isGlobal: true }],
  [
    "Port=auto/http, 5432 5432/tcp",
    "runtime",
    {
      ports: [
        { port: 0, isHttp: true },
        { port: 5432, isHttp: false },
      ],
    },
  ],
  ["Host=A.example./api/", "settings", { hosts: [{ host: "a.example", prefix: "/api" }] }],
  ["Listen=2525:25", "settings", { listeners: [{ port: 2525, target: 25 }] }],
  ['AllowFrom=* "shop"', "settings", { allowFrom: ["*", "shop"] }],
  ["Schedule=daily Europe/Berlin", "settings", { schedule: { cron: "@daily", zone: "Europe/Berlin" } }],
  ["Schedule=0 3 * * mon", "settings", { schedule: { cron: "0 3 * * mon", zone: "UTC" } }],
  ["DrainSec=0", "runtime", { drainMs: 0 }],
  ["AtMostOnce=true", "runtime", { fenceMs: 15_000 }],
  ["AtMostOnce=false", "runtime", {}],
  ["Parallelism=3", "settings", { parallelism: 3 }],
  ["MinReadySec=0", "settings", { minReadyMs: 0 }],
  ["HealthIntervalSec=1min", "settings", { healthIntervalMs: 60_000 }],
  ["HealthTimeoutSec=500ms", "settings", { healthTimeoutMs: 500 }],
  ["HealthRetries=2\n[Container]\nHealthRetries=9", "settings", { healthRetries: 2 }],
  ["[Service]\nType=oneshot", "runtime", { isJob: true }],
  ["[Service]\nTimeoutSec=0", "settings", { timeoutMs: 86_400_000 }],
  ["[Service]\nTimeoutStartSec=infinity", "settings", { timeoutMs: 86_400_000 }],
  ["[Service]\nTimeoutStartSec=3d", "settings", { timeoutMs: 259_200_000 }],
  ["DrainSec=2d", "runtime", { drainMs: 86_400_000 }],
  ["HealthRestartSec=infinity", "settings", { healthRestartMs: 86_400_000 }],
] as const)("reads %j into the %s, and leaves the other fields at their defaults", (lines, part, fields) => {
  const spec = createSpec(`[X-Fleet]\n${lines}`);
  expect(takeServiceKeys(spec)).toEqual({ ...DEFAULTS, [part]: { ...DEFAULTS[part], ...fields } });
  expect(spec.errors).toEqual([]);
});

it.each([
  ["Parallelism=0", "2: Parallelism=0 is not a number from 1 to 255"],
  ["Paralelism=2", "2: Paralelism=2 has an unknown key; did you mean Parallelism?"],
  ["MinReadySec=infinity", "2: MinReadySec=infinity is not a duration from 0s to 3600s"],
  ["HealthIntervalSec=0", "2: HealthIntervalSec=0 is not a duration from 0.1s to 300s"],
  ["HealthTimeoutSec=soon", "2: HealthTimeoutSec=soon is not a duration from 0.1s to 300s"],
  ["[Service]\nHealthRetries=2", "3: HealthRetries=2 belongs in the section [X-Fleet]"],
  ["Port=80\nPort=80/http", "3: Port=80/http contradicts an earlier Port="],
  ["Replicas=2\nGlobal=true", "2: Replicas=2 cannot be used with Global=true"],
])("refuses %j", (lines, message) => {
  const spec = createSpec(`[X-Fleet]\n${lines}`);
  takeServiceKeys(spec);
  expect(spec.errors).toEqual([`web.container:${message}`]);
});

it("leaves the keys of systemd and the scheduler in the unit, and records positions for the server", () => {
  const spec = createSpec("[X-Fleet]\nParallelism=2\nPin=false\n[Service]\nTimeoutStartSec=5");
  takeServiceKeys(spec);
  expect(listResult(spec)).toEqual(["Pin=false", "TimeoutStartSec=5"]);
  expect(spec.places["Parallelism="]).toBe("web.container:2");
});
