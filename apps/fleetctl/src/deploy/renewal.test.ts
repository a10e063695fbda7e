import { writeFile } from "node:fs/promises";
import { readComposeSpecs, readDefinitions, readProject } from "@keelson/deploy";
import type { ServiceEntity, VolumeEntity } from "@keelson/services/client";
import { tempDir } from "@keelson/testkit";
import { assert, expect, it } from "vitest";
import type { Context } from "../io.ts";
import { FAILED, SUCCEEDED, VOLUME } from "../testing.ts";
import { planRenewal, renewVolumes } from "./renewal.ts";

const ROOT = "/var/lib/rkt/volumes";
const ANONYMOUS = `${ROOT}/shop_web.app.node_modules.1`;
const UNNAMED = `${ROOT}/.units/shop-web@1/%2Fdata`;
const OTHERS = [`${ROOT}/shop_db.1`, `${ROOT}/.units/blog-web@1/%2Fdata`, `${ROOT}/blog_web.app.node_modules.1`];
const FILE = "name: shop\nservices: {web: {image: web, volumes: [/app/node_modules, db.1:/db]}}\nvolumes: {db.1: }";

const serviceOf = (name: string, path: string) => ({ name, volumes: [{ path }] }) as unknown as ServiceEntity;

interface Cluster {
  readonly existing?: readonly ServiceEntity[];
  readonly features?: readonly string[];
  readonly state?: VolumeEntity["state"];
  readonly operation?: typeof SUCCEEDED;
}

/** Returns the calls that have changed something. */
async function renew(cluster: Cluster = {}) {
  const { existing = [serviceOf("shop-web", ANONYMOUS)], features = ["renewedVolumes"], state = "in-use" } = cluster;
  await using directory = await tempDir("renewal");
  await writeFile(directory.join("compose.yaml"), FILE);
  const { signal } = new AbortController();
  const host = { readFile: async () => undefined, quadletFiles: async () => [], warn: () => {}, signal };
  const project = readProject(host, {}, { paths: [directory.path] });
  const composeSpecs = await readComposeSpecs(project, async () => []);
  const options = { composeSpecs, existing: [], image: undefined, isResolving: false };
  const { definitions } = await readDefinitions(host, [], options);
  const calls: unknown[] = [];
  const volumes = [ANONYMOUS, UNNAMED, ...OTHERS].map((path) => ({ ...VOLUME, path, state }));
  const call = async (name: string, request: object) => {
    if (name !== "listVolumes") calls.push([name, request]);
    return { volumes, operations: [cluster.operation ?? SUCCEEDED] };
  };
  const context = {
    io: { out: () => {}, err: () => {}, sleep: async () => {}, nowMs: () => 0, signal },
    env: {},
    client: { features: async () => new Set(features) },
    services: { call, services: async () => [] },
  } as unknown as Context;
  const renewal = await planRenewal(context, project, definitions, existing);
  assert(renewal !== undefined);
  await renewVolumes(context, renewal);
  return calls;
}

it("stops a service, and then renews its anonymous and unnamed volumes, but no others", async () => {
  expect(await renew()).toEqual([
    ["stopProject", { services: ["shop-web"] }],
    ["importVolume", { volume: `${ANONYMOUS}@m1`, isEmpty: true }],
    ["importVolume", { volume: `${UNNAMED}@m1`, isEmpty: true }],
  ]);
});

it("renews the volumes of a destroyed service without stopping the rest of its project", async () => {
  expect(await renew({ existing: [] })).toHaveLength(2);
});

it.each<[Cluster, string]>([
  [{ features: [] }, "needs Keelson 0.7.0"],
  [{ state: "offline" }, "is offline"],
  [{ existing: [serviceOf("shop-worker", ANONYMOUS)] }, "shop-worker also uses the volume"],
  [{ operation: FAILED }, "Nothing was deployed. Repeat the command, or run fleetctl start shop-web"],
])("explains why it cannot go on with %j", async (cluster, message) => {
  await expect(renew(cluster)).rejects.toThrow(message);
});
