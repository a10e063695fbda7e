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
  return { user, deploy };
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
