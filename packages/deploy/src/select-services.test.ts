import { loadProject } from "@keelson/compose";
import { expect, it } from "vitest";
import { readComposeSpecs, selectServices } from "./index.ts";

const TEXT = `services:
  web: {image: web, depends_on: [db], pre_start: [command: migrate, command: seed]}
  db: {image: db, pre_start: [command: repair]}`;

/** Selects `web` in a cluster that has all services of the file. */
async function select({ isOneOff = false, stopped = "" }): Promise<string[]> {
  const stat = (path: string) => (path === "compose.yaml" ? { size: 0, isDirectory: false } : undefined);
  const project = loadProject({ stat, readText: () => TEXT, env: {} }, { paths: ["compose.yaml"], name: "shop" });
  const specs = await readComposeSpecs(project, async () => []);
  const existing = specs.map(({ stem }) => ({ name: `shop-${stem}`, stopped: stem === stopped ? {} : undefined }));
  return selectServices(specs, ["web"], existing, { isOneOff }).map(({ stem }) => stem);
}

it("deploys the pre_start hooks of a service with it, and leaves its running dependencies alone", async () => {
  expect(await select({})).toEqual(["web", "web-pre-start-1", "web-pre-start-2"]);
});

it("deploys only the hooks of the services that a one-off command starts", async () => {
  expect(await select({ isOneOff: true })).toEqual(["web"]);
  expect(await select({ isOneOff: true, stopped: "db" })).toEqual(["web", "db", "db-pre-start-1"]);
});
