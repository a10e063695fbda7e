import type { Definition } from "@keelson/services/definition";
import { expect, it } from "vitest";
import { Findings } from "./findings.ts";
import type { Return } from "./situation.ts";
import { checkStoppedServices, checkUnknownServices } from "./stopped-services.ts";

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

it("refuses to end a running service whose profile the command lacks", () => {
  const project = { name: "shop", services: new Map([["web", {}]]) };
  const services = Object.entries({ "shop-web": 1, "shop-wiki": 1, "shop-old": 0 }).map(([name, wanted]) => ({
    name,
    wanted,
  }));
  const findings = new Findings();
  checkUnknownServices({ project, services } as unknown as Return, findings);
  expect(findings.problems).toEqual([expect.stringContaining("shop-wiki is running")]);
});
