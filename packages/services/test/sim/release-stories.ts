// The project and the commands that the tests of releases have in common.
import { onTestFinished } from "vitest";
import { listDeployments } from "../../src/core/catalog.ts";
import { type FileService, PROJECT, SimOperator } from "../../src/testing/sim-operator.ts";
import { SimServices } from "../../src/testing/sim-services.ts";

export const ROOT = { host: "shop.example", prefix: "" };
export const OFFICE = [{ network: "192.0.2.0/24" }];

export const web = (version: number, more: Partial<FileService> = {}): FileService => ({
  name: "web",
  version,
  hosts: [ROOT],
  secrets: ["key"],
  ...more,
});
export const worker = (version: number, more: Partial<FileService> = {}): FileService => ({
  name: "worker",
  version,
  ...more,
});

/** Starts a cluster, and deploys the files in order. */
export async function start(...files: FileService[][]) {
  const sim = new SimServices(2);
  onTestFinished(() => sim[Symbol.asyncDispose]());
  const user = await SimOperator.open(sim);
  await user.setSecret("key", "first");
  for (const file of files) await user.deploy(file).then(() => user.settle());
  const finish = async <T>(command: Promise<T>) => {
    const result = await command;
    await user.settle();
    return result;
  };
  return {
    sim,
    user,
    finish,
    read: (name = "web") => sim.view.get("service", `${PROJECT}-${name}`),
    listPhases: () => listDeployments(sim.view, PROJECT).map(({ phase }) => phase),
    listRunning: async () => [...(await user.listRunning("web")), ...(await user.listRunning("worker"))].join(" "),
    rollBack: (release?: number) => finish(user.call("rollbackProject", { release }, PROJECT)),
    rollBackWeb: (revision?: number) => finish(user.call("rollback", { revision }, "shop-web")),
    crash: (unit: string) => {
      for (const { manager } of sim.fleet.machines) if (manager.pid(unit) !== undefined) manager.crash(unit);
    },
  };
}
