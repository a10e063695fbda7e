import { expect, it } from "vitest";
import { load } from "../testing.ts";
import { translateProject } from "./project.ts";

const FILE = `services:
  web: {image: a, ports: ["127.0.0.1:3000:3000"]}
  streaming: {image: a, ports: ["127.0.0.1:4000:4000"]}
  site: {image: a, ports: ["127.0.0.1:5000:5000"], x-fleet: {Host: a.example}}
  worker: {image: a}`;

it.each<[Record<string, string[]>, string[], number]>([
  [{}, ["web", "streaming"], 0],
  [{ web: ["m1"], streaming: ["m1"], worker: ["m2"] }, ["web", "streaming"], 0],
  [{ web: ["m1"], streaming: ["m2"] }, [], 2],
])("given the machines %j, keeps %j together for their ports on 127.0.0.1", (homes, together, warnings) => {
  const project = load(FILE);
  const services = translateProject(project, new Map(), (name) => homes[name] ?? []);
  const tied = services.filter(({ assignments }) => assignments.some(({ name }) => name === "StateDirectory"));
  expect(tied.map(({ name }) => name)).toEqual(together);
  expect([...project.report.warnings]).toHaveLength(warnings);
});
