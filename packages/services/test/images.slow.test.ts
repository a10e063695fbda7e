import { mkdir, readFile, rm, writeFile } from "node:fs/promises";
import { listImageConditions, listImageFacts } from "@keelson/cluster-images/core";
import * as disks from "@keelson/host/disk-pressure";
import { digestOf, MANIFEST_TYPE, makeImage, startRegistry, type TestRegistry } from "@keelson/images/testing";
import { scaled, type TempDir, tempDir } from "@keelson/testkit";
import { beforeEach, expect, it, vi } from "vitest";
import { makeContentId } from "../src/testing/test-cluster.ts";
import { ImageCluster } from "./image-cluster.ts";

vi.mock("@keelson/host/disk-pressure", { spy: true });

const BASE = { entries: [{ name: "base", content: Buffer.alloc(200_000, "base") }], compression: "none" } as const;
let work: TempDir;
let registry: TestRegistry;
let cluster: ImageCluster;

const soon = <T>(look: () => T) => expect.poll(look, { interval: 20, timeout: scaled(30_000) });
/** Like `soon`, but each look is an hour after the last one. */
const later = <T>(look: () => T) =>
  soon(() => {
    cluster.clock.nowMs += 3_600_000;
    return look();
  });
const listReasons = () => [...listImageFacts(cluster.records.view)].map(({ name, reason }) => `${name} ${reason}`);
const listNotices = () => [...listImageConditions(cluster.records.view)].map(({ message }) => message);
const setFreePercent = (percent: number) =>
  vi
    .mocked(disks.measureDisk)
    .mockResolvedValue({ totalBytes: 1e9, freeBytes: percent * 1e7, totalInodes: 0, freeInodes: 0 });

function push(tag: string, architecture = "amd64") {
  const changeConfig = (config: object) => ({ ...config, architecture });
  const image = makeImage([BASE, { entries: [{ name: "version", content: tag }] }], { changeConfig });
  registry.tags.set(tag, image);
  return { ...image, name: `${registry.host}/web:${tag}@${image.manifest}` };
}

async function deploy(name: string, service?: string, machineId?: string): Promise<void> {
  cluster.deploy(name, service, machineId);
  await soon(() => cluster.listHolders(name)).toEqual(["m1", "m2"]);
}

beforeEach(async () => {
  const parts = new AsyncDisposableStack();
  setFreePercent(90);
  work = parts.use(await tempDir("cluster-images"));
  registry = parts.use(await startRegistry());
  cluster = parts.use(new ImageCluster(work));
  for (const name of ["m1", "m2", "m3", "m4"]) await cluster.start(name);
  return () => parts.disposeAsync();
});

it("downloads each blob once, even if two images share it and several machines pull at once", async () => {
  const images = [push("1"), push("2")];
  for (const [i, { name }] of images.entries()) cluster.deploy(name, `web${i}`);
  await Promise.all([...images, ...images].map(({ name }) => cluster.pull(name)));
  for (const { name } of images) await soon(() => cluster.listHolders(name)).toEqual(["m1", "m2"]);
  const digests = [...new Set(images.flatMap(({ blobs }) => [...blobs.keys()]))].sort();
  expect(registry.seen.map(({ url }) => url.replace(/.*\//, "")).sort()).toEqual(digests);
  expect([await cluster.listBlobs("m2"), await cluster.listBlobs("m3")]).toEqual([digests, []]);
});

it("reads the configuration of an image from its registry, and nothing if the registry lacks it", async () => {
  const changeConfig = (config: object) => ({ ...config, config: { User: "70", Volumes: { "/data/": {} } } });
  const image = makeImage([BASE], { changeConfig });
  registry.tags.set("db", image);
  const name = `${registry.host}/web@${image.manifest}`;
  expect(await cluster.readConfig("m1", name)).toEqual({ user: "70", volumes: ["/data"] });
  registry.tags.clear();
  expect(await cluster.readConfig("m1", name)).toBeUndefined();
});

it("replaces the copy of a lost server without the registry, and collects surplus and unused copies", async () => {
  const { name, config } = push("1");
  await deploy(name);
  registry.tags.clear();
  expect(await cluster.pull(name)).toBe(config);
  await cluster.lose("m1");
  await later(() => cluster.listHolders(name)).toEqual(["m2", "m3"]);
  expect(listReasons()).toEqual(["m3 ImageCopied"]);
  await cluster.start("m1");
  await later(() => cluster.listBlobs("m3")).toEqual([]);
  await soon(() => cluster.listHolders(name)).toEqual(["m1", "m2"]);
  cluster.records.put("service", "web", undefined);
  await later(() => cluster.listBlobs("m1")).toEqual([]);
});

it.each(["changed", "truncated", "deleted"])("passes over a file that was %s, and repairs it", async (damage) => {
  const { name, config, layers } = push("1");
  await deploy(name);
  registry.tags.clear();
  const path = work.join("m1/images/blobs", layers[0]?.replace(":", "-") ?? "");
  const bytes = await readFile(path);
  await (damage === "deleted" ? rm(path) : writeFile(path, damage === "changed" ? bytes.fill(1) : ""));
  expect(await cluster.pull(name)).toBe(config);
  await soon(async () => digestOf(await readFile(path))).toBe(layers[0]);
  expect(listReasons()).toEqual(["m1 ImageDamaged"]);
});

it("lets a worker read only its own images, and a user who is not an admin none", async () => {
  const [own, other] = [push("1"), push("2")];
  await deploy(own.name);
  await deploy(other.name, "other", "m1");
  const base = `${cluster.records.view.fleet.machine("m1")?.record.apiUrl}/v2/${registry.host.replace(":", "-")}/web`;
  const ask = async (path: string, init?: RequestInit) => (await fetch(`${base}/${path}`, init)).status;
  expect(await ask(`blobs/${other.layers[1]}`)).toBe(200);
  cluster.caller = "m4";
  expect(await ask(`blobs/${own.layers[1]}`, { headers: { range: "bytes=5-" } })).toBe(206);
  expect(await ask(`blobs/${own.layers[1]}`, { method: "DELETE" })).toBe(405);
  expect([await ask(`blobs/${other.layers[1]}`), await ask(`manifests/${other.manifest}`)]).toEqual([404, 404]);
  cluster.caller = "reader";
  expect(await ask(`blobs/${own.layers[1]}`)).toBe(403);
});

it("applies the pulling machine's policy to the cluster's copy", async () => {
  const { name } = push("1");
  await deploy(name);
  await mkdir(work.join(".config/containers"), { recursive: true });
  await writeFile(work.join(".config/containers/policy.json"), '{"default":[{"type":"reject"}]}');
  await expect(cluster.pull(name)).rejects.toThrow("rejects it");
});

it("reports an image that needs a login, retries without writing, and stores it once registry-auth is set", async () => {
  const { name, config } = push("1");
  registry.misbehave = ({ headers }, response) =>
    headers.authorization !== `Basic ${btoa("ci:token")}` &&
    response.writeHead(401, { "www-authenticate": "Basic" }).end().writableEnded;
  cluster.deploy(name);
  await expect(cluster.pull(name)).rejects.toThrow(new RegExp(`^http://${registry.host} wants a login.*auth.json$`));
  await soon(listNotices).toEqual([expect.stringMatching(/has no copy of .* wants a login/)]);
  const [writes, requests] = [cluster.writes, registry.seen.length];
  await later(() => registry.seen.length).toBeGreaterThan(requests + 6);
  expect(cluster.writes).toBe(writes);
  cluster.auth = JSON.stringify({ auths: { [registry.host]: { auth: btoa("ci:token") } } });
  cluster.records.put("secret", "registry-auth", { content: makeContentId(1), updatedMs: 0 });
  await soon(listNotices).toEqual([]);
  expect(await cluster.pull(name)).toBe(config);
});

it("follows the registry for a tag, and uses its copy of the tag only when the registry fails", async () => {
  const [first, second, name] = [push("1"), push("2"), `${registry.host}/web:1`];
  await deploy(name);
  expect(await cluster.pull(name)).toBe(first.config);
  expect(registry.seen.filter(({ url }) => url.includes("/blobs/"))).toHaveLength(3);
  registry.tags.set("1", second);
  expect(await cluster.pull(name, { store: "newer" })).toBe(second.config);
  registry.tags.clear();
  expect(await cluster.pull(name)).toBe(first.config);
  await expect(cluster.pull(name, { store: "newer" })).rejects.toThrow("is not there");
  registry.tags.set("1", second);
  cluster.deploy(name);
  await soon(() => cluster.listBlobs("m2")).toContain(second.manifest);
});

it("asks no registry for an image with Pull=never", async () => {
  cluster.command = "rt-prepare %N --pull-policy=never";
  cluster.deploy(`${registry.host}/imported:1`, "imported");
  await deploy(push("1").name);
  expect(registry.seen.filter(({ url }) => url.includes("imported"))).toEqual([]);
});

it("stores the architectures that the cluster has, and adds a new machine's", async () => {
  const builds = ["amd64", "arm64", "s390x"].map((one) => ({ ...push(one, one), architecture: one }));
  const manifests = builds.map(({ manifest: digest, manifestBytes: { length: size }, architecture }) => ({
    mediaType: MANIFEST_TYPE,
    digest,
    size,
    platform: { os: "linux", architecture },
  }));
  const index = Buffer.from(JSON.stringify({ schemaVersion: 2, manifests }));
  builds[0]?.blobs.set(digestOf(index), index);
  const name = `${registry.host}/web@${digestOf(index)}`;
  await deploy(name);
  cluster.records.setMachine("m5", {}, { architecture: "arm64" }).setMachine("m6", {}, { architecture: "riscv64" });
  await soon(() => cluster.listBlobs("m2")).toContain(builds[1]?.manifest);
  registry.tags.clear();
  await soon(() => cluster.pull(name, { architecture: "arm64" })).toBe(builds[1]?.config);
  expect(await cluster.listBlobs("m1")).not.toContain(builds[2]?.config);
});

it("evicts old revisions when the disk fills up, and then leaves new images to the registry", async () => {
  const [oldest, previous, current, next] = [push("1"), push("2"), push("3"), push("4")];
  for (const { name } of [oldest, previous, current]) await deploy(name);
  setFreePercent(8);
  await soon(() => cluster.listHolders(oldest.name)).toEqual([]);
  expect([listReasons(), listNotices()]).toEqual([["m1 ImageEvicted", "m2 ImageEvicted"], []]);
  cluster.deploy(next.name, "next");
  expect(await cluster.pull(next.name)).toBe(next.config);
  await soon(listNotices).toEqual([expect.stringContaining("too little free space")]);
  expect(cluster.listHolders(previous.name)).toEqual(["m1", "m2"]);
});
