import type { Definition } from "@keelson/services/definition";
import { expect, it } from "vitest";
import { Findings } from "./findings.ts";
import type { Return } from "./situation.ts";
import { checkRunningServices, checkStoppedServices } from "./stopped-services.ts";
import { containerOf } from "./testing.ts";

const define = (name: string, isJob = false) => ({ name, settings: {}, runtime: { isJob } }) as Definition;
const DEFINITIONS = [define("web"), define("admin"), define("migrate", true)];

it.for<[Record<string, number>, string[], number]>([
  [{ web: 1, admin: 1, migrate: 0 }, [], 0],
  [{ web: 1, admin: 0 }, [], 1],
  [{ web: 1 }, [], 1],
  [{ web: 1, admin: 0 }, ["admin:stopped"], 0],
  [{ web: 0, admin: 0 }, [], 0],
])("with the replicas %j and the consent %j, refuses %i services", ([replicas, forgetData, count]) => {
  const services = Object.entries(replicas).map(([name, wanted]) => ({ name, wanted }));
  const findings = new Findings();
  checkStoppedServices(DEFINITIONS, services, forgetData, findings);
  expect(findings.problems).toHaveLength(count);
});

it.for([
  [["web", "wiki"], ["web", "wiki"], 0],
  [["web"], ["web", "wiki"], 1],
  [["web", "wiki"], ["web"], 1],
] as const)(
  "with the active services %j and the containers %j, misses %i running services",
  ([active, keys, count]) => {
    const replicas = { "shop-web": 1, "shop-wiki": 1, "shop-old": 0 };
    const services = Object.entries(replicas).map(([name, wanted]) => ({ name, wanted }));
    const docker = { containers: keys.map((key) => containerOf(key)) };
    const findings = new Findings();
    checkRunningServices({ project: { name: "shop" }, docker, services, active } as unknown as Return, findings);
    expect(findings.problems).toHaveLength(count);
  },
);
