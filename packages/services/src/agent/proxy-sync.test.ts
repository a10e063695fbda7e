import { expect, it } from "vitest";
import { SimServices } from "../testing/sim-services.ts";

it("reports a missing key of the proxies only when it stays missing", async () => {
  await using sim = new SimServices(1);
  sim.hasProxyKey = false;
  const problems = () => [...sim.view.all("proxy").values()].map(({ problem }) => problem);
  await sim.fleet.run(3_000);
  await sim.fleet.drive(sim.deploy([{ version: 1, replicas: 0 }]));
  await sim.fleet.run(10_000);
  expect(problems()).toEqual([undefined]);
  await sim.fleet.run(60_000);
  expect(problems()).toEqual(["no key"]);
});

it("does not claim a floating address that another machine has on any interface", async () => {
  await using sim = new SimServices(2);
  const { fleet, view } = sim;
  await fleet.run(3_000);
  await sim.complete({ version: 1, replicas: 0, hosts: [{ host: "shop.example", prefix: "" }] });
  const [first, second] = [fleet.machines[0]!, fleet.machines[1]!];
  const state = JSON.stringify({ ...view.get("proxy", second.id), addresses: ["203.0.113.12"] });
  const float = async (floatingAddress: string) => {
    const writes = [
      view.putSingle("ingress", { machines: [first.id], trusted: [], floatingAddress }),
      { type: "put" as const, key: fleet.registry.keys.state("proxy", second.id), value: state },
    ];
    await fleet.drive(fleet.writer.attempt(() => ({ conditions: [], writes, then: undefined })));
    await fleet.run(1_000);
    return [sim.tableOf(first)?.ingress?.floating?.address, view.get("proxy", first.id)?.problem];
  };
  expect(await float("203.0.113.100")).toEqual(["203.0.113.100", undefined]);
  expect(await float("203.0.113.12")).toEqual([undefined, expect.stringContaining("is an address of m2")]);
});
