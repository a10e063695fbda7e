import { listRetainedImages, listScheduledImages } from "@keelson/cluster-images/core";
import * as disks from "@keelson/host/disk-pressure";
import { makeImage, startRegistry } from "@keelson/images/testing";
import { scaled, tempDir } from "@keelson/testkit";
import { expect, it, vi } from "vitest";
import { propose, TestCluster } from "../src/testing/test-cluster.ts";
import { ImageCluster } from "./image-cluster.ts";

vi.mock("@keelson/host/disk-pressure", { spy: true });

it("downloads an image without a digest that only a restore point uses", async () => {
  vi.mocked(disks.measureDisk).mockResolvedValue({ totalBytes: 1e9, freeBytes: 9e8, totalInodes: 0, freeInodes: 0 });
  await using work = await tempDir("retained-images");
  await using registry = await startRegistry();
  await using cluster = new ImageCluster(work);
  registry.tags.set("1", makeImage([{ entries: [{ name: "version", content: "1" }] }]));
  const image = `${registry.host}/web:1`;
  const services = { web: { file: "web.1", hash: "", image, contents: [] } };
  const stamp = { lineage: "", release: "shop.1" };
  cluster.records.put("saved", "shop.1", { project: "shop", number: 1, services, secrets: {}, volumes: {} });
  cluster.records.put("volume", "db", {
    id: "db",
    path: "/db",
    machineId: "m1",
    machineName: "m1",
    oldCopies: [],
    servers: [],
    failures: {},
    backups: [{ id: "1", atMs: 1, cause: "user", snapshot: "a".repeat(64), files: 0, sizeBytes: 0, stamp }],
  });
  await cluster.start("m1");
  await expect.poll(() => cluster.listHolders(image), { timeout: scaled(10_000) }).toEqual(["m1"]);
});

it("needs the current and the previous image, and schedules only the current one", () => {
  const cluster = new TestCluster().startUnit("plain.service", [
    { section: "Service", name: "ExecStart", value: "/a" },
  ]);
  for (const version of [1, 2, 3]) cluster.run({ ...propose({ version }), image: `web:${version}` });
  cluster.deploy({ ...propose({ name: "api" }), image: "docker.io/web:3" }, { nowMs: 5 });
  expect([...listRetainedImages(cluster.view).values()]).toMatchObject([
    { name: "docker.io/library/web:3", neededBy: ["api", "web"], deployedMs: 5 },
    { name: "docker.io/library/web:2", neededBy: ["web"] },
    { name: "docker.io/library/web:1", neededBy: [] },
  ]);
  expect(new Set(listScheduledImages(cluster.view, "m1").map(({ image }) => image))).toEqual(new Set(["web:3"]));
  expect(listScheduledImages(cluster.view, "m2")).toEqual([]);
});

it.each([undefined, "localhost/web:1", "web:$TAG", "web:%i"])("does not keep the image %s", (image) => {
  expect(listRetainedImages(new TestCluster().run({ ...propose(), image }).view).size).toBe(0);
});

it("keeps the large files of a revision, and shows them only to the machines that run it", () => {
  const image = `fleet.internal/default/files-0:1@sha256:${"a".repeat(64)}`;
  const { view } = new TestCluster().run(propose({}, { archives: [{ path: "files/site", image }] }));
  expect(listRetainedImages(view).get(image)).toMatchObject({ neededBy: ["web"] });
  expect(["m1", "m2"].map((id) => listScheduledImages(view, id).some(({ name }) => name === image))).toEqual([
    true,
    false,
  ]);
});
