// A service changes its network mode, and then returns to the version from before.
import { expect, it, onTestFinished } from "vitest";
import { type FileService, SimOperator } from "../../src/testing/sim-operator.ts";
import { SimServices } from "../../src/testing/sim-services.ts";

const WEB: FileService = { name: "web", version: 1, replicas: 1, minReadyMs: 0, ports: [] };
const LISTENING: FileService = {
  ...WEB,
  network: "bridge",
  ports: [{ port: 8123, isHttp: false }],
  listeners: [{ port: 8123, target: 8123 }],
};
const ON_HOST: FileService = { ...WEB, version: 2, network: "host" };

async function start() {
  const sim = new SimServices(1);
  onTestFinished(() => sim[Symbol.asyncDispose]());
  const user = await SimOperator.open(sim);
  const deploy = async (...args: Parameters<SimOperator["deploy"]>) => {
    await user.deploy(...args);
    await user.settle();
  };
  return { sim, user, deploy };
}

it("asks before a rollback from the machine's network leaves a service without a port", async () => {
  const { user, deploy } = await start();
  await deploy([LISTENING]);
  await deploy([ON_HOST]);
  await expect(user.call("rollbackProject", {}, "shop")).rejects.toThrow("shop-web would have no port left");
});

it("leaves a service on the machine's network when an atomic deploy fails", async () => {
  const { user, deploy } = await start();
  await deploy([LISTENING]);
  await deploy([ON_HOST, { ...WEB, name: "worker", after: ["web"], behaviour: "fail" }], { isAtomic: true });
  expect(await user.listRunning("web")).toEqual(["v2"]);
});

it("does not roll a service without a network back into that of another container", async () => {
  const { user, deploy } = await start();
  await deploy([{ ...WEB, network: "none", text: "[Unit]\nJoinsNamespaceOf=vpn@1.service" }]);
  await deploy([{ ...WEB, version: 2, network: "none" }]);
  await expect(user.call("rollbackProject", {}, "shop")).rejects.toThrow("would have a network again");
});

it("reverts a service whose only volume keeps it next to another one", async () => {
  const { user, deploy } = await start();
  const pinned = { ...LISTENING, text: "StateDirectory=rkt/projects/.pins/shop.web" };
  await deploy([pinned]);
  const worker: FileService = { ...WEB, name: "worker", after: ["web"], behaviour: "fail" };
  await deploy([{ ...pinned, version: 2 }, worker], { isAtomic: true });
  expect(await user.listRunning("web")).toEqual(["v1"]);
});

it("never makes the earlier code of a service public through the network that it has joined", async () => {
  const { user, deploy } = await start();
  const hosts = [{ host: "shop.example", prefix: "" }];
  const open: FileService = { ...WEB, name: "vpn", network: "bridge", ports: [{ port: 80, isHttp: true }], hosts };
  const closed = { ...open, logins: [{ user: "ann", hash: `{SHA}${"a".repeat(27)}=` }] };
  const joined: FileService = { ...WEB, network: "none", text: "[Unit]\nJoinsNamespaceOf=shop-vpn@1.service" };
  const fixed = { ...joined, version: 2 };
  await deploy([closed, joined]);
  await expect(deploy([open, fixed])).rejects.toThrow("the old version of shop-web would be public at shop.example");
  await deploy([closed, fixed]);
  await deploy([open, fixed]);
  await expect(user.call("rollback", { revision: 1 }, "shop-web")).rejects.toThrow("would be public at shop.example");
});

it("does not bring a pruned service back into the machine's network that it had left", async () => {
  const { user, deploy } = await start();
  const site = { ...WEB, name: "site" };
  await deploy([ON_HOST, site]);
  await deploy([{ ...WEB, network: "bridge" }, site]);
  await deploy([{ ...site, version: 2 }], { isPruning: true });
  await expect(user.call("rollbackProject", { release: 1 }, "shop")).rejects.toThrow("network of its machine again");
});

it("does not reopen an IPv6 port that a paused deploy has closed", async () => {
  const { sim, user, deploy } = await start();
  const closed = { ...LISTENING, listeners: [], mounts: { "/data": "shop_rows" } };
  await deploy([{ ...closed, ipv6Ports: [{ port: 8123, target: 8123 }] }]);
  await user.deploy([{ ...closed, version: 2, behaviour: "unready" }]);
  await sim.fleet.until("the deploy has paused", () => sim.view.get("service", "shop-web")?.phase === "paused");
  await user.call("rollbackProject", { isForced: true }, "shop");
  await user.settle();
  expect(await user.listRunning("web")).toEqual(["v1"]);
  expect(sim.view.get("service", "shop-web")?.wanted.settings.ipv6Ports).toEqual([]);
});
