import { once } from "node:events";
import { request } from "node:http";
import { MemoryEtcd, MemoryStore } from "@keelson/coordination/testing";
import { SystemClock } from "@keelson/log/system";
import { eventually } from "@keelson/testkit";
import { silentLogger } from "@keelson/types";
import { parseOptions } from "@keelson/unit";
import { expect, it, onTestFinished, vi } from "vitest";
import { MemoryAgentMemory } from "../src/agent/record.ts";
import { FleetClient } from "../src/client/client.ts";
import { ALL_RIGHTS, Fleetd } from "../src/index.ts";
import { FakeUnitManager } from "../src/testing/fake-unit-manager.ts";

const NEAR = "a".repeat(32);
const FAR = "b".repeat(32);

/** Starts two machines, on which this process stands for the unit `db.service`. Returns the URL of the near one. */
async function startMachines(entries: unknown[]): Promise<string> {
  const clock = new SystemClock();
  const etcd = new MemoryEtcd(clock);
  const start = async (id: string) => {
    const manager = new FakeUnitManager(clock);
    const status = await manager.status("db.service");
    vi.spyOn(manager, "status").mockResolvedValue({ ...status, mainPid: process.pid });
    const fleetd = await Fleetd.start({
      store: new MemoryStore(etcd),
      manager,
      memory: new MemoryAgentMemory(id),
      clock,
      logger: silentLogger,
      machine: { id },
      listen: ["http://127.0.0.1:0"],
      access: { serve: async () => false, rightsOf: () => ALL_RIGHTS, audit: (_, one) => entries.push([id, one]) },
    });
    onTestFinished(() => fleetd.stop({ drain: true }));
    return fleetd;
  };
  const near = await start(NEAR);
  await start(FAR);
  await eventually(() => near.registry.view.machines().length === 2);
  const endpoint = String(near.urls[0]);
  await new FleetClient({ endpoint }).createUnit("db.service", parseOptions("[Service]\nExecStart=/db"), "inactive");
  return endpoint;
}

it.each([
  ["files", { files: { direction: "read", path: "/etc/key" } }, { direction: "read", path: "/etc/key" }],
  ["tunnel", { ports: [5432, 80] }, { ports: "5432,80" }],
])("logs the details of %s on the machine that is called, even if it fails", async (call, first, details) => {
  const entries: unknown[] = [];
  const endpoint = await startMachines(entries);
  const { status } = await fetch(`${endpoint}/fleet/v1/units/db.service/${call}?machineID=gone`, {
    method: "POST",
    headers: { "Content-Type": "application/json" },
    body: `${JSON.stringify(first)}\n`,
  });
  expect([status, entries]).toEqual([404, [[NEAR, details]]]);
});

it("logs a command before it ends, and passes its input on to another machine line by line", async () => {
  const entries: unknown[] = [];
  const client = new FleetClient({ endpoint: await startMachines(entries) });
  const echoed = Promise.withResolvers<void>();
  async function* send() {
    yield { argv: ["cat", "-"] };
    yield { stdin: btoa("first ") };
    await echoed.promise;
    yield { stdin: btoa("second") };
  }
  let output = "";
  for await (const { stdout } of client.exec("db.service", send(), { machineID: FAR })) {
    if (stdout === undefined) continue;
    expect(entries[0]).toEqual([NEAR, { program: "cat" }]);
    output += atob(stdout);
    echoed.resolve();
  }
  expect(output).toBe("first second");
});

it("survives a client that vanishes while its call is passed on", async () => {
  const endpoint = await startMachines([]);
  const url = `${endpoint}/fleet/v1/units/db.service/exec?machineID=${FAR}`;
  const call = request(url, { method: "POST", headers: { "Content-Type": "application/json" } });
  call.write(`${JSON.stringify({ argv: ["cat"] })}\n`);
  await once(call, "response");
  call.destroy();
  await once(call, "close");
  expect(await new FleetClient({ endpoint }).machines()).toHaveLength(2);
});
