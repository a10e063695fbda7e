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
