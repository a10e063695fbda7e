import { loadProject } from "@keelson/compose";
import { expect, it } from "vitest";
import {
  checkProfiles,
  listUnsent,
  readAllProfiles,
  readComposeSpecs,
  readDefinitions,
  selectServices,
} from "./index.ts";

const TEXT = `services:
  web: {image: web, depends_on: [db], pre_start: [command: migrate, command: seed]}
  db: {image: db, pre_start: [command: repair]}`;

const OPTIONS = { paths: ["compose.yaml"], name: "shop" };

function load(text: string) {
  const stat = (path: string) => (path === "compose.yaml" ? { size: 0, isDirectory: false } : undefined);
  return loadProject({ stat, readText: () => text, env: {} }, OPTIONS);
}

const readSpecs = (text: string) => readComposeSpecs(load(text), async () => []);

/** Selects `web` in a cluster that has all services of the file. */
async function select({ isOneOff = false, stopped = "" }): Promise<string[]> {
  const specs = await readSpecs(TEXT);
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

const MIGRATING = `services:
  db: {image: db}
  migrate: {image: web, depends_on: [db]}
  report: {image: web, x-fleet: {Schedule: "@daily"}}
  web: {image: web, depends_on: {migrate: {condition: service_completed_successfully}}}
  worker: {image: web, depends_on: [web, report]}`;

it("deploys the migration that a service needs, but not for a one-off command", async () => {
  const specs = await readSpecs(MIGRATING);
  const existing = specs.map(({ stem }) => ({ name: `shop-${stem}` }));
  const listChosen = (name: string, isOneOff = false) =>
    selectServices(specs, [name], existing, { isOneOff }).map(({ stem }) => stem);
  expect(listChosen("web")).toEqual(["migrate", "web"]);
  expect(listChosen("worker")).toEqual(["migrate", "worker"]);
  expect(listChosen("web", true)).toEqual(["web"]);
});

it("gives the image of --image to the named service and its migration, whatever its repository", async () => {
  const host = {
    readFile: async () => undefined,
    quadletFiles: async () => [],
    warn: () => {},
    signal: new AbortController().signal,
  };
  const only = ["web"];
  const composeSpecs = selectServices(await readSpecs(MIGRATING), only, []);
  const options = { composeSpecs, only, existing: [], image: "localhost/other:2", isResolving: false };
  const { definitions } = await readDefinitions(host, [], options);
  const replaced = definitions.filter(({ image }) => image === options.image);
  expect(replaced.map(({ name }) => name)).toEqual(["shop-migrate", "shop-web"]);
});

const SITE = `services:
  web: {image: web, depends_on: [api], x-fleet: {Port: 80/http, Host: a.test, AllowIP: 192.0.2.1}}
  api: {image: api, x-fleet: {Port: 80/http, Host: a.test/api}}`;

it("refuses a path without the service from which it inherits a list, unless the cluster has that list", async () => {
  const specs = await readSpecs(SITE);
  const problem = "a.test/api of shop-api inherits AllowIP= from shop-web";
  expect(() => selectServices(specs, ["api"], [])).toThrow(problem);
  expect(() => selectServices(specs, ["web"], [], { isOneOff: true })).toThrow(problem);
  expect(() => selectServices(specs, ["api"], [{ name: "shop-web", release: 1, access: [] }])).toThrow(problem);
  const wider = [{ place: "a.test", networks: ["192.0.2.0/24"] }];
  expect(() => selectServices(specs, ["api"], [{ name: "shop-web", release: 1, access: wider }])).toThrow(problem);

  const access = [{ place: "a.test", networks: ["192.0.2.1"] }];
  expect(selectServices(specs, ["api"], [{ name: "shop-web", release: 1, access }])).toHaveLength(1);
  expect(selectServices(specs, ["web"], [])).toHaveLength(2);
});

const SITE_WITH_ADMIN = `services:
  web: {image: web, x-fleet: {Port: 80/http, Host: b.test}}
  admin: {image: web, x-fleet: {Port: 80/http, Host: b.test/admin, AllowIP: 192.0.2.1}}`;

it("refuses a new host without the service that restricts one of its paths", async () => {
  const specs = await readSpecs(SITE_WITH_ADMIN);
  const select = (name: string, url: string) => selectServices(specs, ["web"], [{ name, endpoints: [url] }]);
  expect(() => select("shop-web", "http://a.test")).toThrow("b.test/admin would lead to shop-web without");
  expect(() => select("shop-admin", "http://a.test/admin")).toThrow("Deploy shop-admin too");
  expect(select("shop-admin", "https://b.test/admin")).toHaveLength(1);
  expect(select("shop-web", "http://b.test")).toHaveLength(1);
});

it("refuses to lift the list of a path that the file moves to a service which is left out", async () => {
  const specs = await readSpecs(SITE_WITH_ADMIN);
  const access = [{ place: "b.test" }, { place: "b.test/admin", networks: ["192.0.2.1"] }];
  expect(() => selectServices(specs, ["web"], [{ name: "shop-web", release: 1, access }])).toThrow("shop-admin too");
});

it("refuses a path that would inherit from an open one which the file no longer has", async () => {
  const specs = await readSpecs(SITE.replace("a.test/api", "a.test/api/reports"));
  const access = [{ place: "a.test", networks: ["192.0.2.1"] }, { place: "a.test/api" }];
  expect(() => selectServices(specs, ["api"], [{ name: "shop-web", release: 1, access }])).toThrow("shop-web too");
});

/** Deploys a file whose second service has an inactive profile, while the cluster restricts `place` of `web`. */
async function deployWithProfile(text: string, place: string): Promise<void> {
  const project = load(text.replace("admin: {", "admin: {profiles: [ops], env_file: missing.env, "));
  const active = await readComposeSpecs(project, async () => []);
  const all = await readAllProfiles(project, OPTIONS, async () => []);
  const access = [{ place, networks: ["192.0.2.1"] }];
  const existing = [{ name: "shop-web", release: 1, access, endpoints: ["https://b.test"] }];
  expect(active[0]?.errors).toEqual([]);
  checkProfiles({ all, active, selected: active }, existing);
}

it("refuses to open a path that the file restricts in a service of an inactive profile", async () => {
  await expect(deployWithProfile(SITE_WITH_ADMIN, "b.test/admin")).rejects.toThrow("shop-admin too, with --profile");
});

it("ignores an inactive service whose path is not restricted now, or that is an alternative to an active one", async () => {
  await expect(deployWithProfile(SITE_WITH_ADMIN, "b.test/other")).resolves.toBeUndefined();
  const alternative = SITE_WITH_ADMIN.replace("b.test/admin", "b.test");
  await expect(deployWithProfile(alternative, "b.test")).resolves.toBeUndefined();
});

it("reports the lists of a service in an inactive profile, which may still be running", async () => {
  const text = `services:
  web: { image: web }
  admin: { image: admin, profiles: [tools], x-fleet: { Port: 80/http, Host: admin.example, AllowIP: 192.0.2.1 } }
`;
  const active = await readSpecs(text);
  const all = await readAllProfiles(load(text), OPTIONS, async () => []);
  expect(listUnsent({ all, active, selected: active })).toMatchObject([
    { name: expect.stringMatching(/admin$/), allowedClients: [{ network: expect.stringContaining("192.0.2.1") }] },
  ]);
});
