import { once } from "node:events";
import { mkdir, readdir, writeFile } from "node:fs/promises";
import { createServer } from "node:net";
import { tempDir } from "@keelson/testkit";
import { expect, it } from "vitest";
import { MachineHost } from "../src/agent/machine-host.ts";
import { proposalOf } from "../src/testing/sim-services.ts";

const openHost = (directory: string) => MachineHost.open(directory, new Set(), () => "240.0.0.0/12");
const allocate = (host: MachineHost, project: string) =>
  host.allocate(`${project}@1.service`, {
    ...proposalOf({ version: 1 }).runtime,
    project,
    network: "bridge",
    ports: [],
  });

it("frees a subnet only when its project and all its containers are gone", async () => {
  await using directory = await tempDir("host");
  const host = await openHost(directory.path);
  for (const project of ["gone", "idle", "visited"]) {
    await allocate(host, project);
    await host.remove(`${project}@1.service`);
  }
  await mkdir(directory.join("rkt/ipam/fleet.visited"), { recursive: true });
  await writeFile(directory.join("rkt/ipam/fleet.visited/172.16.66.2"), "");
  await Promise.all([allocate(host, "running"), host.prune(new Set(["idle"]), new Set())]);
  expect(Object.values(host.state.subnets)).toEqual(["idle", "visited", "running"]);
  expect(await readdir(directory.join("rkt/net.d"))).toHaveLength(3);
});

it("serves more projects than it has subnets, one after another", async () => {
  await using directory = await tempDir("host");
  const host = await openHost(directory.path);
  await allocate(host, "kept");
  for (let i = 0; i < 400; i++) {
    await allocate(host, `preview${i}`);
    await host.remove(`preview${i}@1.service`);
  }
  expect(Object.values(host.state.subnets)).toEqual(expect.arrayContaining(["kept", "preview399"]));
});

it("does not take the machine's ports for those of a container that has not entered its network yet", async () => {
  await using directory = await tempDir("host");
  await using server = createServer().listen(0);
  await once(server, "listening");
  expect(await (await openHost(directory.path)).readOpenPorts(process.pid)).toEqual(new Set());
});
