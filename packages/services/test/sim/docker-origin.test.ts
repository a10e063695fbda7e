// What the cluster does with the paths that a takeover from Docker uses in place.
import { expect, it, onTestFinished } from "vitest";
import { defineService } from "../../src/testing/sim-operator.ts";
import { SimShop } from "../../src/testing/sim-shop.ts";

const USERS = "/srv/shop/htpasswd";
const SITE = "/srv/shop/site";
const COMMANDS = [
  `/usr/lib/rkt/rt-create existing ${USERS}`,
  // In this order, the simulated container does not write to it.
  `/rt-prepare --mount=volume=users,target=/users --volume=users,kind=host,source=${USERS},readOnly=true`,
];

async function start() {
  const shop = await SimShop.start();
  onTestFinished(() => shop[Symbol.asyncDispose]());
  const app = defineService({ name: "app", version: 1, replicas: 1, minReadyMs: 0, mounts: { "/data": "shop_db" } });
  const options = [...app.options, ...COMMANDS.map((value) => ({ section: "Service", name: "ExecStartPre", value }))];
  await shop.operator.call("deploy", { services: [{ ...app, options }] });
  await shop.settle();
  const { machineId } = shop.sim.volume("shop_db");
  shop.sim.disks.directories.set(`${machineId} ${USERS}`, 1);
  await shop.operator.call("runBackup", { volumes: ["shop"] });
  await shop.settle();
  const listReplaced = () =>
    [...shop.sim.view.all("volume").values()].filter((one) => one.replaced).map((one) => one.path);
  return { shop, listReplaced };
}

it.for(["shop", "shop-app"])("backs up a file that %s only reads, but restores it only by its name", async (volume) => {
  const { shop, listReplaced } = await start();
  const { plan } = await shop.operator.call("planRestore", { volume });
  expect(plan.join()).not.toMatch(/htpasswd returns|no backup/);
  await shop.restore({ volume });
  expect(listReplaced()).toEqual(["/var/lib/rkt/volumes/shop_db"]);
  await shop.restore({ volume: USERS });
  expect(listReplaced()).toContain(USERS);
});

it("recovers that file after the loss of the cluster, and still knows where it came from", async () => {
  const { shop, listReplaced } = await start();
  const origin = { paths: [{ source: "./htpasswd", path: USERS }], keepsPorts: true };
  await shop.operator.call("setOrigin", { origin }, "shop");
  await shop.recover();
  expect(listReplaced()).toContain(USERS);
  expect(await shop.operator.listRunning("app")).toEqual(["v1"]);
  expect(await shop.operator.call("getOrigin", {}, "shop")).toEqual({ origin });
});

/** Deploys a service that writes to `./site/uploads`, and also mounts the directory above it. */
async function startNested(above: { readonly isFromDocker: boolean; readonly isReadOnly: boolean }) {
  const shop = await SimShop.start();
  onTestFinished(() => shop[Symbol.asyncDispose]());
  const app = defineService({ name: "app", version: 1, replicas: 1, minReadyMs: 0, mounts: { "/data": "shop_db" } });
  const commands = [
    `/usr/lib/rkt/rt-create existing ${SITE}/uploads`,
    ...(above.isFromDocker ? [`/usr/lib/rkt/rt-create existing ${SITE}`] : []),
    `/rt-prepare --mount=volume=up,target=/uploads --volume=up,kind=host,source=${SITE}/uploads`,
    `/rt-prepare --mount=volume=site,target=/www --volume=site,kind=host,source=${SITE},readOnly=${above.isReadOnly}`,
  ];
  const options = [...app.options, ...commands.map((value) => ({ section: "Service", name: "ExecStartPre", value }))];
  await shop.operator.call("deploy", { services: [{ ...app, options }] });
  await shop.settle();
  shop.sim.disks.directories.set(`${shop.sim.volume("shop_db").machineId} ${SITE}`, 1);
  await shop.operator.call("runBackup", { volumes: ["shop"] });
  await shop.settle();
  return shop;
}

it.for(["shop", "shop-app"])(
  "restores a read-only directory with a part that %s writes only by force",
  async (volume) => {
    const shop = await startNested({ isFromDocker: true, isReadOnly: true });
    await expect(shop.restore({ volume })).rejects.toThrow(`${SITE} can only be restored as a whole`);
    await shop.restore({ volume, isForced: true });
    expect(shop.sim.volume("site").replaced).toBeDefined();
  },
);

it("backs up a directory of the host that contains a path from Docker", async () => {
  const shop = await startNested({ isFromDocker: false, isReadOnly: false });
  expect(shop.sim.volume("site").backups).not.toEqual([]);
});

it("restores the directory with the project's Compose file only by force", async () => {
  const shop = await startNested({ isFromDocker: true, isReadOnly: false });
  await shop.operator.call("planRestore", { volume: "shop" });
  await shop.operator.call("setOrigin", { origin: { paths: [{ source: ".", path: SITE }], keepsPorts: true } }, "shop");
  await expect(shop.restore({ volume: "shop" })).rejects.toThrow("such as compose.yaml and .env");
});
