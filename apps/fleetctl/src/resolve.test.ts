import { FleetClient } from "@keelson/fleet/client";
import { ServicesClient } from "@keelson/services/client";
import { serviceName, shortenName } from "@keelson/services/definition";
import { expect, it } from "vitest";
import type { Context, Io } from "./io.ts";
import { resolveName, resolveReplica } from "./resolve.ts";
import { answerCalls, HELLO, TestFleet } from "./testing.ts";

const fleet = new TestFleet();

function connect(): Context {
  const client = new FleetClient({ endpoint: fleet.fleets[0]?.urls[0] ?? "" });
  return { client, services: new ServicesClient(client), env: {}, io: {} as Io };
}

it("says why a unit has no process", async () => {
  fleet.files["hello.service"] = HELLO;
  await fleet.fleetctl("start hello.service");
  expect(await resolveReplica(connect(), "hello")).toMatchObject({ unit: "hello.service" });
  await fleet.fleetctl("stop hello.service");
  const explain = () => resolveReplica(connect(), "hello").catch((error: Error) => error.message);
  await expect.poll(explain).toContain("hello.service is not running: it is inactive");
});

it("prefers a ready replica that outlasts a deploy, and says that a service is stopped", async () => {
  const replicas = ["ready", "down", "ready"].map((condition, index) => ({
    unit: `web@${index}.service`,
    index,
    condition,
    machine: "m1",
  }));
  const services = [
    { name: "web", project: "default", replicas },
    { name: "db", project: "default", replicas: [], stopped: { replicas: 1 } },
  ];
  answerCalls({ listServices: () => ({ services }) });
  expect(await resolveReplica(connect(), "web")).toMatchObject({ unit: "web@2.service" });
  await expect(resolveReplica(connect(), "web", { index: 7 })).rejects.toThrow("web has no replica web@7.service");
  await expect(resolveReplica(connect(), "db")).rejects.toThrow("db is stopped");
});

it("never takes a name for that of another project when -p names one", async () => {
  const long = "x".repeat(60);
  const services = [
    ["db", "default"],
    ["shop-web", "shop"],
    ["blog-web", "blog"],
    [serviceName(shortenName(long), "web"), shortenName(long)],
  ].map(([name, project]) => ({ name, project, replicas: [] }));
  answerCalls({ listServices: () => ({ services }) });
  const resolve = (projectName: string, arg: string) => resolveName({ ...connect(), projectName }, arg, {});
  for (const arg of ["web", "shop-web"]) expect(await resolve("shop", arg)).toMatchObject({ name: "shop-web" });
  for (const arg of ["db", "db@1", "blog"])
    await expect(resolve("shop", arg)).rejects.toThrow(`${arg} does not belong to the project shop`);
  expect(await resolve(long, "web")).toMatchObject({ name: services[3]?.name });
});

it("runs a command in a service of another project only if no project is selected", async () => {
  const requests = answerCalls({
    listServices: () => ({ services: [{ name: "shop-web", project: "shop", replicas: [] }] }),
    runCommand: () => ({ changes: [{ name: "shop-web-run-1" }] }),
  });
  const line = "run --no-block web -- reset";
  const refused = await fleet.fleetctl(line, { COMPOSE_PROJECT_NAME: "staging" });
  expect(refused).toMatchObject({ exitCode: 1, stderr: expect.stringContaining("there is no service web") });
  expect(requests.map(([call]) => call)).not.toContain("runCommand");
  expect(await fleet.fleetctl(line)).toMatchObject({ exitCode: 0 });
});
