import { Etcd } from "@keelson/etcd";
import { eventually, scaled, TestCa, tempDir } from "@keelson/testkit";
import { expect, it } from "vitest";
import { TestMachine } from "./harness.ts";

/** Returns the first JSON value of a stream of server-sent events. */
async function firstOf(url: string): Promise<unknown> {
  const response = await fetch(url);
  let text = "";
  for await (const chunk of response.body ?? []) {
    text += Buffer.from(chunk).toString();
    const line = /^data: (.*)\n\n/.exec(text)?.[1];
    if (line !== undefined) return JSON.parse(line);
  }
  throw new Error(`${url} ended without a value`);
}

it("serves a read-only page with the machines, their units, and the units' logs from any machine", async () => {
  await using dir = await tempDir("console");
  await using etcd = await Etcd.start({ inMemory: true });
  // Longer than a busy machine may stand still.
  const ca = new TestCa(dir.path);
  const { certFile, keyFile } = ca.issue("machine", { hosts: ["127.0.0.1"] });
  const files = [`--cert-file=${certFile}`, `--key-file=${keyFile}`, `--trusted-ca-file=${ca.caFile}`];
  const flags = ["--agent-ttl=20s", ...files];
  const common = { etcdServers: etcd.clientUrls, dir, flags };
  const withPage = { flags: [...flags, "--console=http://127.0.0.1:0"] };
  await using first = new TestMachine({ ...common, ...withPage, name: "m1", machineId: "1".repeat(32) });
  const brief = { flags: ["--agent-ttl=8s", ...files, "--listen=https://127.0.0.1:0"] };
  await using second = new TestMachine({ ...common, ...brief, name: "m2", machineId: "2".repeat(32) });
  await Promise.all([first.start(), second.start()]);
  const [, url = ""] = await first.fleetd.waitForLine(/"url":"([^"]+)","msg":"serving the web page"/);
  const options = [
    { section: "Service", name: "ExecStart", value: "/bin/sh -c 'echo hello from %n; exec sleep 3600'" },
    { section: "X-Fleet", name: "MachineID", value: "2".repeat(32) },
  ];
  await eventually(async () => (await first.client.machines().catch(() => [])).length === 2, { timeoutMs: 60_000 });
  await first.client.createUnit("say.service", options, "launched");
  const unit = { name: "say.service", machine: "m2", status: { text: "active (running)", tone: "good" } };
  const page = await eventually(async () => {
    const shown = (await firstOf(`${url}events`)) as { units: object[]; machines: object[] };
    return JSON.stringify(shown.units).includes("running") ? shown : undefined;
  });
  expect(page.machines).toMatchObject([
    { name: "m1", actions: [] },
    { name: "m2", actions: [] },
  ]);
  expect(page.units).toMatchObject([unit]);
  await eventually(async () => {
    const log = (await firstOf(`${url}log?unit=say.service`)) as { text?: string };
    return log.text?.includes("hello from say.service");
  });
  expect((await fetch(`${url}act?action=kill&machine=m1`, { method: "POST" })).status).toBe(403);

  // A power cut, which the other machine cannot tell from a cut network.
  await second.kill();
  // The engine takes the unit from the machine a moment after that is lost.
  await expect
    .poll(() => firstOf(`${url}events`), { timeout: scaled(60_000) })
    .toMatchObject({
      machines: [{ name: "m1" }, { name: "m2", status: { text: "lost" }, sinceMs: expect.any(Number) }],
      units: [
        { name: "say.service", status: { text: "waits for a machine" } },
        { name: "say.service", machine: "m2", status: { text: "may still run here" } },
      ],
      changes: expect.arrayContaining([expect.objectContaining({ text: expect.stringMatching(/^m2 was lost/) })]),
    });
});

it("keeps running when another program has the port of the page", async () => {
  await using dir = await tempDir("console");
  await using etcd = await Etcd.start({ inMemory: true });
  const flags = [`--console=${etcd.clientUrls[0]}`];
  await using machine = new TestMachine({
    etcdServers: etcd.clientUrls,
    dir,
    flags,
    name: "m1",
    machineId: "1".repeat(32),
  });
  await machine.start();
  await machine.fleetd.waitForLine(/continuing without the dashboard/);
  await expect.poll(() => machine.client.machines(), { timeout: scaled(60_000) }).toHaveLength(1);
});
