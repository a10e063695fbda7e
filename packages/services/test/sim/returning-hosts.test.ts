// A rollback or a restore keeps today's hosts, which may not suit the earlier redirects, or a maintenance page.
import { expect, it, onTestFinished } from "vitest";
import { setMaintenance } from "../../src/handlers/ingress.ts";
import type { FileService } from "../../src/testing/sim-operator.ts";
import { SimShop } from "../../src/testing/sim-shop.ts";

const A = { host: "a.test", prefix: "" };
const B = { host: "b.test", prefix: "" };
const C = { host: "c.test", prefix: "" };
const DATABASE: FileService = { name: "db", version: 1, replicas: 1, mounts: { "/data": "shop_db" }, declared: [] };

type Place = typeof A;

function serve(name: string, version: number, ...hosts: Place[]): FileService {
  return { name, version, hosts, replicas: 1, minReadyMs: 0, network: "bridge", ports: [{ port: 80, isHttp: true }] };
}

function redirect(name: string, version: number, scope: Place, { host }: Place): FileService {
  return { ...serve(name, version, scope), redirects: [{ scope, to: `https://${host}`, status: 301 }] };
}

/** Deploys two releases, and returns the restore point of the first one. */
async function start(first: readonly FileService[], second: readonly FileService[]) {
  const shop = await SimShop.start();
  onTestFinished(() => shop[Symbol.asyncDispose]());
  await shop.deploy([DATABASE, ...first]);
  await shop.operator.call("runBackup", { volumes: [] });
  await shop.settle();
  const { points = [] } = await shop.operator.call("listBackups", { volume: "shop" });
  await shop.deploy([DATABASE, ...second]);
  return { shop, backup: points.at(-1)?.id };
}

it("asks before a redirect returns whose target has been renamed", async () => {
  const { shop, backup } = await start(
    [redirect("front", 1, A, B), serve("store", 1, B)],
    [redirect("front", 2, A, C), serve("store", 2, C)],
  );
  const problem = "a.test would redirect to b.test, which no service has any more";
  await expect(shop.operator.call("rollbackProject", {}, "shop")).rejects.toThrow(problem);
  await expect(shop.restore({ backup })).rejects.toThrow(problem);
  expect(await shop.restore({ backup, isForced: true })).toContain("restored release 1");
});

it("asks before a rollback makes two hosts redirect to each other", async () => {
  const { shop } = await start(
    [redirect("front", 1, A, B), serve("store", 1, B)],
    [serve("front", 2, A), redirect("store", 2, B, A)],
  );
  await expect(shop.operator.call("rollback", {}, "shop-front")).rejects.toThrow("would redirect in a circle");
});

it("lets a redirect to a foreign host return", async () => {
  const { shop } = await start([redirect("front", 1, A, B)], [redirect("front", 2, A, C)]);
  await shop.operator.call("rollbackProject", {}, "shop");
  expect(shop.sim.view.get("service", "shop-front")?.wanted.settings.redirects).toMatchObject([
    { to: "https://b.test" },
  ]);
});

it("refuses a restore that would hand a path with a maintenance page to an open service", async () => {
  const api = serve("api", 1, { ...A, prefix: "/api" });
  const { shop, backup } = await start([serve("front", 1, A)], [serve("front", 2, A), api]);
  const { view, fleet } = shop.sim;
  await fleet.drive(setMaintenance({ view, writer: fleet.writer }, "shop-api", { page: "Back soon", exempt: [] }));
  await expect(shop.restore({ backup })).rejects.toThrow("a.test/api would lead to shop-front");
});
