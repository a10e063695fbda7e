import { expect, it } from "vitest";
import { ServiceSpec } from "./spec.ts";
import { explainStartOrder, startBackendsFirst } from "./start-order.ts";
import { createSpec, defineService } from "./testing.ts";

const base = await defineService({ "compose.yaml": "services: {web: {image: web}}" });

/** Takes a key of the unit, and the ports that the image declares. */
function define(name: string, key: string, ports: number[], after: string[] = []) {
  const { path, result } = createSpec(`[${key.startsWith("Listen") ? "X-Fleet" : "Container"}]\n${key}`);
  const definition = { ...base, name, after, imageConfig: { volumes: [], user: "", ports } };
  return [definition, new ServiceSpec({ format: "compose", path, assignments: result })] as const;
}

it.each<[string, string, number[], string[]]>([
  ["Listen=80", "", [5432], ["db"]],
  ["PublishPort=80:80", "PublishPort=127.0.0.1:5432:5432", [5432], ["db"]],
  ["PublishPort=127.0.0.1:80:80", "", [5432], ["db"]],
  ["Listen=80", "Listen=5432", [5432], []],
  ["Listen=80", "", [], []],
  ["", "", [5432], []],
])("lets a new service with %j wait for one with %j and the ports %j: %j", (web, db, ports, after) => {
  const services = new Map([define("web", web, [80]), define("db", db, ports)]);
  expect(startBackendsFirst(services, []).map((one) => one.after)).toEqual([after, []]);
});

it("waits neither for a backend that exists, nor for one that names its own dependencies", () => {
  const web = define("web", "Listen=80", [80]);
  const [first] = startBackendsFirst(new Map([web, define("db", "", [5432])]), [{ name: "db" }]);
  expect(first).toMatchObject({ after: [], dependsOn: ["db"] });
  expect(startBackendsFirst(new Map([web, define("db", "", [5432], ["web"])]), [])[0]?.after).toEqual([]);
});

it("explains a wait only if the file does not ask for it", () => {
  const services = new Map([define("web", "Listen=80", [80]), define("db", "", [5432]), define("job", "", [], ["db"])]);
  expect(explainStartOrder(startBackendsFirst(services, []))).toEqual([
    expect.stringMatching(/^web: starts after db /),
  ]);
  expect(explainStartOrder(startBackendsFirst(services, [{ name: "db" }]))).toEqual([]);
});
