// Compose secrets with `file:` or `environment:`, which are files of a revision, in backups and restores.
import { expect, it } from "vitest";
import { defineService } from "../../src/testing/sim-operator.ts";
import { describeShop } from "../../src/testing/sim-shop.ts";
import { start } from "./shop-stories.ts";

const API = { name: "api", version: 1, replicas: 1, after: ["db"] };
const SECRETS: Readonly<Record<string, string[]>> = { "shop-db": ["password"], "shop-api": ["password", "token"] };

/** Deploys a shop with secrets, and then replaces their values. */
async function rotateSecrets() {
  const story = await start({});
  const { shop, sim, operator, pass, now } = story;
  const deploy = async (value: string) => {
    const services = [...describeShop(1), API].map(defineService).map((service) => {
      const files = (SECRETS[service.name] ?? []).map((name) => ({
        name: `secret ${name}`,
        entries: [{ path: `secrets/${name}/data`, data: btoa(name + value) }],
      }));
      return { ...service, runtime: { ...service.runtime, files } };
    });
    await operator.call("deploy", { services });
    await shop.settle();
    await pass(2);
    return sim.view.get("service", "shop-api")?.wanted.runtime.files ?? [];
  };
  const earlier = await deploy("one");
  await operator.call("runBackup", { volumes: ["shop"] });
  await shop.settle();
  const atMs = now();
  return { ...story, atMs, earlier, later: await deploy("two") };
}

it("backs up a database after its password has changed", async () => {
  const { sim, atMs } = await rotateSecrets();
  expect(sim.volume("shop_db").backups.at(-1)?.atMs).toBeGreaterThan(atMs);
});

it("restores the password of the database with its data, and keeps today's other secrets", async () => {
  const { shop, sim, atMs, earlier, later } = await rotateSecrets();
  await shop.restore({ atMs });
  expect(sim.view.get("service", "shop-api")?.good?.runtime.files).toEqual([earlier[0], later[1]]);
  expect(sim.view.get("restore", "shop")?.plan).toEqual(
    expect.arrayContaining([
      expect.stringContaining("the secret password of shop-api returns to what it was"),
      "the secret token of shop-api has changed since, and keeps its present value",
    ]),
  );
});
