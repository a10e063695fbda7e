// Records a cluster with a history in ../testdata/VERSION. Run it at the commit of a release:
//
//   node packages/services/test/released/record-cluster.ts
//
// The API, the controllers, the encryption and the image store are real. Machines and volumes are simulated.
import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { hashName, namePushedImage, spellImage } from "@keelson/cluster-images/core";
import type { Write } from "@keelson/coordination";
import { BlobStore } from "@keelson/images/cluster";
import { makeImage } from "@keelson/images/testing";
import type { Digest } from "@keelson/oci";
import { newKey } from "@keelson/service-records";
import type { Definition } from "@keelson/service-records/schemas";
import { VERSION } from "@keelson/types";
import { parseOptions } from "@keelson/unit";
import { HOUR_MS, MINUTE_MS } from "../../src/backups/core/policy.ts";
import { planOwners } from "../../src/credentials/core/owners.ts";
import { defineService, type FileService } from "../../src/testing/sim-operator.ts";
import { type Behaviour, simulateMounts } from "../../src/testing/sim-services.ts";
import { SimVolumes } from "../../src/testing/sim-volumes.ts";
import { Server, type StoredCluster } from "./server.ts";

const OUTPUT = join(import.meta.dirname, "../testdata", VERSION);
const PLAIN_CONTAINER = `[Service]
PrivateMounts=yes
PrivateNetwork=yes
DevicePolicy=closed
ExecStart=/usr/lib/rkt/rt-exec /var/lib/rkt/pods/named/%N app
`;

await mkdir(OUTPUT, { recursive: true });
const images = await BlobStore.open(join(OUTPUT, "images"));
const identity = await newKey();
await using sim = new SimVolumes(3);
const { fleet, view, disks } = sim;
const server = new Server(sim, identity);

const write = (writes: Write[]) =>
  fleet.drive(fleet.writer.attempt(() => ({ conditions: [], writes, then: undefined })));

/** Stores an image, and returns the name by which machines pull it. */
async function push(project: string, name: string, isConfined: boolean): Promise<string> {
  const made = makeImage([{ entries: [{ name: "name", content: name }] }]);
  const root = made.manifest as Digest;
  const { mediaType, config, layers } = JSON.parse(Buffer.from(made.manifestBytes).toString());
  const blobs = [{ mediaType, digest: root, size: made.manifestBytes.length }, config, ...layers];
  for (const blob of blobs)
    await images.addBlob(
      blob,
      () => [made.blobs.get(blob.digest) as Uint8Array],
      async () => {},
    );
  const image = namePushedImage(project, name, root);
  const pushedMs = sim.situation.nowMs;
  const architectures = ["amd64"];
  await images.addImage({ name: image, root, blobs, architectures, deployedMs: pushedMs });
  const sizeBytes = blobs.reduce((sum, { size }) => sum + size, 0);
  const imageConfig = { volumes: [], user: "" };
  const record = {
    project,
    name: spellImage(name),
    image,
    imageConfig,
    architectures,
    sizeBytes,
    pushedMs,
    isConfined,
  };
  await write([view.put("pushed", hashName(`${project} ${record.name}`), record)]);
  return image;
}

/** Returns a database with a log, a migration and an application with uploads. */
async function describeShop(version: number, behaviour?: Behaviour): Promise<Definition[]> {
  const image = await push("shop", `web:${version}`, false);
  const stateful = { replicas: 1, declared: ["/data"], minReadyMs: 0 };
  const logged = { mounts: { "/data": "shop_db", "/log": "shop_log" }, backupLog: "/log" };
  const file: FileService[] = [
    { name: "db", version: 1, image: "db:1", ...stateful, ...logged, secrets: ["shop.password"] },
    { name: "migrate", version, image, isJob: true, after: ["db"] },
    { name: "web", version, image, ...stateful, mounts: { "/data": "shop_uploads" }, after: ["migrate"], behaviour },
  ];
  return file.map(defineService);
}

function moveTo(project: string, definition: Definition): Definition {
  const name = definition.name.replace("shop", project);
  return { ...definition, name, runtime: { ...definition.runtime, project } };
}

/** Returns two services without volumes. */
function describeBlog(version: number, behaviour?: Behaviour): Definition[] {
  const file: FileService[] = [
    {
      name: "front",
      version,
      replicas: 2,
      timeoutMs: MINUTE_MS,
      behaviour,
      hosts: [{ host: "blog.test", prefix: "" }],
    },
    { name: "worker", version, replicas: 1 },
  ];
  return file.map((service) => moveTo("blog", defineService(service)));
}

/** Returns a service that the credential of `docs` may deploy. */
function describeDocs(name: string, image: string, more = ""): Definition {
  const plain = defineService({ name, version: 1, image, network: "bridge", replicas: 1 });
  const prepare = `ExecStartPre=/usr/lib/rkt/rt-prepare %N --net=none ${image}\n`;
  return { ...moveTo("docs", plain), options: [...parseOptions(PLAIN_CONTAINER + prepare + more)] };
}

// Each start and each second changes the content of a unit's volumes.
const mounts = new Map<string, string[]>();
let writes = 0;
function touch(machineId: string, unit: string): void {
  for (const path of mounts.get(unit) ?? []) disks.directories.set(`${machineId} ${path}`, ++writes);
}
sim.onStart = ({ id }, unit, content) => {
  mounts.set(unit, [...simulateMounts(unit, content).values()]);
  touch(id, unit);
};
fleet.clock.every(1_000, () => {
  for (const { id, manager } of fleet.machines) for (const unit of manager.running()) touch(id, unit);
});

async function deployShop(version: number, behaviour?: Behaviour, more: Definition[] = []): Promise<void> {
  const services = [...(await describeShop(version, behaviour)), ...more];
  const orphans = version === 2 ? ["shop-mailer"] : [];
  await server.call("deploy", { services, orphans, isPruning: true, isAtomic: behaviour !== undefined });
  await server.settle("shop");
  for (let i = 0; i < 3; i++) await sim.skip(MINUTE_MS);
}

await fleet.until("all machines are registered", () => view.fleet.machines().length === 3);
for (const id of ["m2", "m3"])
  await write([view.put("holder", id, { recipient: (await newKey()).recipient, version: VERSION })]);
await write([view.putSingle("network", { blocksMetadata: true, blocksRouting: true })]);
await server.call("setSecret", { value: btoa("first") }, "shop.password");
// The very first deploy through the API would look at the routes of this host.
await sim.complete({ name: "other", version: 1, replicas: 0 });
const variables = { AWS_ACCESS_KEY_ID: "example-id", AWS_SECRET_ACCESS_KEY: "example-secret" };
await server.call("configureBackups", { location: { url: "s3:https://s3.example.com/backups", variables } });
await sim.settle();

await deployShop(1, undefined, [defineService({ name: "mailer", version: 1, replicas: 1, minReadyMs: 0 })]);
await sim.skip(HOUR_MS);
await sim.skip(MINUTE_MS);
await server.call("setSecret", { value: btoa("second") }, "shop.password");
await server.settle("shop");
await deployShop(2);
await server.call("runBackup", { volumes: [] });
await sim.settle();
await deployShop(3, "fail");

const docsImage = await push("docs", "site:1", true);
const docs = [
  describeDocs("site", docsImage, "[X-Fleet]\nConflicts=docs-search@*\n"),
  describeDocs("search", docsImage),
];
await server.call("deploy", { services: docs }, "", "docs");
await server.settle("docs");

await server.call("deploy", { services: describeBlog(1) });
await server.settle("blog");
await write(planOwners(view, sim.situation.nowMs).flatMap((change) => change.writes));
await server.call("deploy", { services: describeBlog(2, "unready"), isAtomic: true });
await fleet.until("only the worker is replaced", () => view.get("service", "blog-worker")?.good?.revision === 2);

const entries = fleet.etcd.read([{ prefix: "" }]).entries.filter(({ lease }) => lease === 0n);
const cluster: StoredCluster = {
  wallMs: sim.situation.nowMs,
  identity: identity.secret,
  entries: entries.map(({ key, value, createRevision, modRevision }) => ({ key, value, createRevision, modRevision })),
  directories: Object.fromEntries(disks.directories),
  repositories: Object.fromEntries(disks.repositories.entries().map(([name, snapshots]) => [name, [...snapshots]])),
};
await writeFile(join(OUTPUT, "cluster.json"), `${JSON.stringify(cluster, undefined, 2)}\n`);
