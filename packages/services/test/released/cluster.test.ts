// Today's controllers and API take over the cluster that record-cluster.ts has recorded with an earlier release.
// Never record it again with a later version: this is what users have on their disks.
import { cp, readFile } from "node:fs/promises";
import { join } from "node:path";
import { hashName, listRetainedImages } from "@keelson/cluster-images/core";
import type { MemoryEtcd } from "@keelson/coordination/testing";
import { BlobStore } from "@keelson/images/cluster";
import { parseKeys } from "@keelson/service-records";
import type { Collections, Singletons } from "@keelson/service-records/schemas";
import { Prng, tempDir } from "@keelson/testkit";
import { assert } from "@keelson/types";
import { describe, expect, it, onTestFinished } from "vitest";
import { MINUTE_MS } from "../../src/backups/core/policy.ts";
import { SimVolumes } from "../../src/testing/sim-volumes.ts";
import { TestCluster } from "../../src/testing/test-cluster.ts";
import { Server, type StoredCluster } from "./server.ts";

/** Writes the keys with their original revisions, which some records refer to. */
function fillEtcd(etcd: MemoryEtcd, entries: StoredCluster["entries"]): void {
  const last = Math.max(...entries.map(({ modRevision }) => modRevision));
  for (let revision = etcd.revision + 1; revision <= last; revision++) {
    const written = entries.filter((entry) => entry.createRevision === revision || entry.modRevision === revision);
    const puts = [{ key: "filler", value: "" }, ...written].map(({ key, value }) => ({
      type: "put" as const,
      key,
      value,
    }));
    etcd.commit([], puts);
  }
}

/** Lets m1 announce the images of a store. Simulated machines keep no images themselves. */
function announceImages({ fleet, view }: SimVolumes, store: BlobStore): void {
  const report = view.put("images", "m1", { held: [...store.copies.keys()].map(hashName), failed: {}, actions: [] });
  fleet.etcd.commit([], [report]);
}

/** Boots three machines on the recorded data. */
async function boot(stored: StoredCluster) {
  // The recording has used the seed 1, whose ids must not come up again.
  const sim = new SimVolumes(3, new Prng(2), "m", "http://127.0.0.1:1");
  onTestFinished(() => sim[Symbol.asyncDispose]());
  const { fleet, view, disks } = sim;
  fillEtcd(fleet.etcd, stored.entries);
  for (const machine of fleet.machines) sim.skewsMs.set(machine, stored.wallMs - fleet.clock.wallMs());
  for (const [name, content] of Object.entries(stored.directories)) disks.directories.set(name, content);
  for (const [name, snapshots] of Object.entries(stored.repositories)) disks.repositories.set(name, new Set(snapshots));
  const [identity] = await parseKeys(stored.identity);
  assert(identity !== undefined, "the recording contains the key of m1");
  const server = new Server(sim, identity);
  await fleet.until("the application runs again", () => fleet.hosts("shop-web@1.service").length === 1);
  // Decrypting takes real time, so it must not happen while the simulated time runs.
  await server.parts.keyring.keys();

  /** Returns the versions in the unit files of a service's running replicas, such as `v2`. */
  async function listRunning(service: string): Promise<string[]> {
    const versions: string[] = [];
    for (const { manager } of fleet.machines) {
      for (const unit of manager.running().filter((name) => name.startsWith(`${service}@`)))
        versions.push(String(await manager.content(unit)).replace(/.*^ExecStart=\w+ (v\d+).*/ms, "$1"));
    }
    return versions;
  }
  async function listReleases(project: string): Promise<string[]> {
    const { releases } = await server.call("listReleases", {}, project);
    return releases.map(({ release, phase }) => `${release} ${phase}`);
  }
  function readVolume(name: string): number | undefined {
    const { machineId, path } = sim.volume(name);
    return disks.directories.get(`${machineId} ${path}`);
  }
  return { sim, fleet, view, server, listRunning, listReleases, readVolume };
}

describe.each(["0.6.0"])("a cluster of release %s", async (release) => {
  const directory = join(import.meta.dirname, "../testdata", release);
  const stored: StoredCluster = JSON.parse(await readFile(join(directory, "cluster.json"), "utf8"));

  /** Opens a copy of the image store, because opening a store may change it. */
  async function openImages(): Promise<BlobStore> {
    const copy = await tempDir("released-images");
    onTestFinished(() => copy[Symbol.asyncDispose]());
    await cp(join(directory, "images"), copy.path, { recursive: true });
    return await BlobStore.open(copy.path);
  }

  it("has no record that today's code skips as unreadable", () => {
    const cluster = new TestCluster();
    for (const { key, value } of stored.entries) cluster.set(key, value);
    const prefix = `${cluster.keys.prefix}services/`;
    const paths = stored.entries.filter(({ key }) => key.startsWith(prefix)).map(({ key }) => key.slice(prefix.length));
    const read = (path: string) => {
      const [kind, name] = path.split("/") as [keyof Collections | "cluster", string];
      return kind === "cluster" ? cluster.view.single(name as keyof Singletons) : cluster.view.get(kind, name);
    };
    expect(paths).toContain("deployment/blog.2");
    expect(paths.filter((path) => read(path) === undefined)).toEqual([]);
  });

  it("starts its services on their data, and lists its releases", async () => {
    const { fleet, server, listRunning, listReleases, readVolume } = await boot(stored);
    await fleet.run(5_000);
    const { services } = await server.call("listServices", {});
    expect(Object.fromEntries(services.map(({ name, phase }) => [name, phase]))).toEqual({
      "blog-front": "deploying",
      "blog-worker": "deployed",
      "docs-search": "deployed",
      "docs-site": "deployed",
      other: "deployed",
      "shop-db": "deployed",
      "shop-migrate": "deployed",
      "shop-web": "reverted",
    });
    expect([await listRunning("shop-db"), await listRunning("shop-web")]).toEqual([["v1"], ["v2"]]);
    expect(fleet.hosts("shop-db@1.service")).toEqual(["m2"]);
    expect(readVolume("shop_db")).toBe(stored.directories["m2 /var/lib/rkt/volumes/shop_db"]);
    expect(await listReleases("shop")).toEqual(["1 deployed", "2 deployed", "3 reverted"]);
  });

  it("finishes the atomic deploy that was under way", async () => {
    const { sim, server, listRunning, listReleases } = await boot(stored);
    expect(await listReleases("blog")).toEqual(["1 deployed", "2 rolling-out"]);
    sim.isEveryReplicaListening = true;
    await server.settle("blog");
    expect(await listReleases("blog")).toEqual(["1 deployed", "2 deployed"]);
    expect([await listRunning("blog-front"), await listRunning("blog-worker")]).toEqual([["v2", "v2"], ["v2"]]);
  });

  it("reverts all services of that deploy if one never becomes ready", async () => {
    const { server, listRunning, listReleases } = await boot(stored);
    await server.settle("blog");
    expect(await listReleases("blog")).toEqual(["1 deployed", "2 reverted"]);
    expect([await listRunning("blog-front"), await listRunning("blog-worker")]).toEqual([["v1", "v1"], ["v1"]]);
  });

  it("rolls a project back, and brings back the service that was pruned", async () => {
    const { server, listRunning } = await boot(stored);
    // Two migrations have run since.
    await expect(server.call("rollbackProject", { release: 1 }, "shop")).rejects.toThrow("add --force");
    await server.call("rollbackProject", { release: 1, isForced: true }, "shop");
    await server.settle("shop");
    expect([await listRunning("shop-web"), await listRunning("shop-mailer")]).toEqual([["v1"], ["v1"]]);
  });

  it("restores a project with its release, its uploads and its log", async () => {
    const { sim, server, listRunning, readVolume } = await boot(stored);
    const { points } = await server.call("listBackups", { volume: "shop" });
    expect(new Set(points?.map((point) => point.release))).toEqual(new Set([1, 2, 3]));
    // Release 1 ran for the first hour.
    const atMs = Date.UTC(2026, 0, 1, 0, 30);
    announceImages(sim, await openImages());
    await server.call("restoreBackup", { volume: "shop", atMs });
    await server.settle("shop");
    expect([await listRunning("shop-web"), await listRunning("shop-mailer")]).toEqual([["v1"], ["v1"]]);
    // A simulated volume contains the number of its last write.
    expect(["shop_db", "shop_log", "shop_uploads"].map(readVolume)).toEqual([6, 55, 8]);
    const restored = sim.disks.history.flatMap(({ task }) => (task.type === "restore" ? task.volumes : []));
    expect(restored.find(({ path }) => path.endsWith("shop_log"))?.replay).toEqual({ untilMs: atMs });
  });

  it("keeps shipping the log", async () => {
    const { sim } = await boot(stored);
    const { machineId, path } = sim.volume("shop_log");
    sim.disks.directories.set(`${machineId} ${path}`, 1_000);
    for (let minutes = 0; minutes < 2; minutes++) await sim.skip(MINUTE_MS);
    expect(sim.volume("shop_log").backups.at(-1)).toMatchObject({ snapshot: "00001000", log: expect.any(Object) });
  });

  it("decrypts its secrets, their earlier values, and the credentials of its backups", async () => {
    const { fleet, view, server } = await boot(stored);
    const read = async (content: string | undefined) => {
      assert(content !== undefined, "the secret exists");
      return String(await fleet.drive(server.parts.contents.read(content)));
    };
    expect(await read(view.get("secret", "shop.password")?.content)).toBe("second");
    const values = new Set<string>();
    for (const { secrets } of view.all("saved").values()) values.add(await read(secrets["shop.password"]));
    expect(values).toEqual(new Set(["first", "second"]));
    expect(await server.call("exportBackupKey", {})).toMatchObject({
      backupKey: expect.stringMatching(/^[0-9a-f]{64}$/),
      location: { url: "s3:https://s3.example.com/backups", variables: { AWS_SECRET_ACCESS_KEY: "example-secret" } },
    });
  });

  it("remembers what the credential of a project has pushed and deployed", async () => {
    const { view } = await boot(stored);
    const confined = [...view.all("pushed").values()].filter(({ isConfined }) => isConfined);
    expect(confined).toMatchObject([{ project: "docs", name: "site:1" }]);
    expect(view.get("owner", "docs-search")).toMatchObject({ project: "docs", namedBy: ["docs-site"] });
  });

  it("has intact copies of the images that its services and restore points need", async () => {
    const { view } = await boot(stored);
    const store = await openImages();
    const needed = [...listRetainedImages(view).keys()].filter((name) => name.startsWith("fleet.internal/"));
    expect(needed).toHaveLength(4);
    expect(new Set(store.copies.keys())).toEqual(new Set(needed));
    for (const blob of store.listBlobs()) expect(await store.verify(blob, new AbortController().signal)).toEqual([]);
  });
});
