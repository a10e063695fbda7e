import { FleetClient } from "@keelson/fleet/client";
import { Definition } from "@keelson/service-records/schemas";
import { Prng, SimClock } from "@keelson/testkit";
import { expect, it, vi } from "vitest";
import { parseRequest } from "./api/validation.ts";
import { ServicesClient } from "./client.ts";
import { createDescriber } from "./monitoring/describe.ts";
import type { SimService } from "./testing/sim-services.ts";
import { propose, TestCluster } from "./testing/test-cluster.ts";

const cluster = new TestCluster()
  .run()
  .setMachine("m2", {}, { problem: "port 80 is taken" })
  .update({ failure: { reason: "exited with status 0" } });
const SERVICE = createDescriber({
  view: cluster.view,
  machineId: "m1",
  isEmbedded: true,
  clock: new SimClock(),
  random: new Prng(1),
  membership: () => undefined,
})(cluster.read());

function answerWith(body: unknown) {
  const fleet = new FleetClient({ endpoint: "http://127.0.0.1:1" });
  vi.spyOn(fleet, "features").mockResolvedValue(new Set());
  return { client: new ServicesClient(fleet), fleet, call: vi.spyOn(fleet, "call").mockResolvedValue(body) };
}

it("gets codes next to the texts that a client of 0.4.0 looks for", async () => {
  expect(await answerWith(SERVICE).client.service("web")).toMatchObject({
    failure: { code: "clean-exit", reason: "exited with status 0" },
    problems: [{ code: "proxy" }],
    warnings: [expect.stringMatching(/^the proxy/)],
  });
});

it.each([
  [
    "0.4.0",
    {
      problems: undefined,
      isUnderway: undefined,
      volumes: undefined,
      architectures: undefined,
      failure: { reason: "" },
    },
  ],
  [
    "a later release",
    {
      phase: "verifying",
      address: "fd00::1",
      added: 1,
      failure: { reason: "", code: "new", data: "new" },
      replicas: [{ ...SERVICE.replicas[0], condition: "asleep", added: 2 }],
    },
  ],
])("returns a service of %s unchanged", async (_, fields) => {
  const services = [{ ...SERVICE, ...fields }];
  expect(JSON.stringify(await answerWith({ services }).client.services())).toBe(JSON.stringify(services));
});

it("names the field of an invalid response", async () => {
  await expect(answerWith({ services: [{ ...SERVICE, ready: "3" }] }).client.services()).rejects.toThrow(
    "services.0.ready",
  );
});

it("encodes names and queries, which the server reads back", async () => {
  const { client, call } = answerWith({ lines: [] });
  await client.call("failureLog", { unit: "a&b", revision: 2, machineID: undefined }, "$&/c");
  expect(call).toHaveBeenCalledWith("GET", "services/%24%26%2Fc/failure-log?unit=a%26b&revision=2");
  expect(parseRequest("failureLog", { unit: "a&b", revision: "2", added: "" })).toEqual({ unit: "a&b", revision: 2 });
  expect(() => parseRequest("failureLog", { revision: "two" })).toThrow(/^revision: /);
});

it("does not deploy a setting that a fleetd of 0.4.0 would drop", async () => {
  const { client, call } = answerWith({ changes: [], warnings: [] });
  const deploy = (parallelism?: number) =>
    client.deploy({ services: [Definition.parse(propose({ after: [], parallelism }))] });
  await expect(deploy(2)).rejects.toThrow("web: Parallelism= needs Keelson 0.5.0");
  expect(call.mock.calls).toMatchObject([["POST", "services", { isDryRun: true }]]);
  await expect(deploy()).resolves.toMatchObject({ changes: [] });
});

it("deploys a later setting only if the endpoint lists its feature", async () => {
  const { client, fleet, call } = answerWith({ changes: [], warnings: [], displaced: [] });
  const deploy = (service: Partial<SimService>) =>
    client.deploy({ services: [Definition.parse(propose({ after: [], ...service }))] });
  await expect(deploy({ backupLog: "/log" })).rejects.toThrow("web: BackupLog= needs Keelson 0.6.0");
  expect(call.mock.calls).toMatchObject([["POST", "services", { isDryRun: true }]]);
  await expect(deploy({ parallelism: 2 })).resolves.toMatchObject({ changes: [] });
  vi.spyOn(fleet, "features").mockResolvedValue(new Set(["backupLogs"]));
  await expect(deploy({ backupLog: "/log" })).resolves.toMatchObject({ changes: [] });
});
