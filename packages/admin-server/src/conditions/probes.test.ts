import { once } from "node:events";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import { connect } from "node:tls";
import { Keys } from "@keelson/fleet";
import { formatMachine, RegistryView } from "@keelson/fleet/internal";
import { bareCertificate, newPrivateKey } from "@keelson/trust";
import { expect, it } from "vitest";
import { createAgentProbe } from "./agents.ts";
import { createClockProbe } from "./clock.ts";
import { createDiskProbe } from "./disks.ts";

const keys = new Keys();
const empty = new RegistryView(keys);

it("measures each writable local disk once, and ends pressure only with some room to spare", async () => {
  const mounts = `1 0 8:1 /deploy / ro - ext4 /dev/sda1 rw
2 1 8:1 /var /var rw - ext4 /dev/sda1 rw,errors=remount-ro
3 2 8:2 / /var/data rw - xfs /dev/sda2 rw
4 2 8:3 / /var/broken rw - ext4 /dev/sda3 ro
5 2 8:4 / /var/archive ro - ext4 /dev/sda4 ro
6 2 0:9 / /var/lib/rkt rw - nfs4 server:/ rw
7 1 8:5 / /boot rw - ext4 /dev/sda5 rw`;
  let freeBytes = 0;
  const measured = new Set<string>();
  const probe = createDiskProbe(
    () => mounts,
    async (path) => {
      measured.add(path);
      return { totalBytes: 1_000, freeBytes, totalInodes: path.length, freeInodes: path.length };
    },
  );
  const seen: string[][] = [];
  for (freeBytes of [155, 105, 99, 105, 120, 155, 170])
    seen.push((await probe.look(empty)).map((one) => `${one.type} ${one.detail}`));
  const broken = ["ReadOnlyFilesystem /var/broken"];
  const filling = [...broken, "DiskFillingUp /var"];
  const full = [...broken, "DiskPressure /var", "DiskAlmostFull /var/data"];
  expect([seen, [...measured]]).toEqual([
    [broken, filling, full, full, filling, filling, broken],
    ["/var/lib", "/var/data"],
  ]);
});

it("does not let a disk that is filling up hide a full one of the same size", async () => {
  const probe = createDiskProbe(
    () => "1 0 8:1 / / rw - ext4 /dev/sda1 rw\n2 1 8:2 / /var/lib/rkt rw - ext4 /dev/sdb1 rw",
    async (path) => ({
      totalBytes: 1_000,
      freeBytes: path === "/var/lib/rkt" ? 10 : 120,
      totalInodes: 9,
      freeInodes: 9,
    }),
  );
  expect(await probe.look(empty)).toMatchObject([{ type: "DiskPressure", detail: "/var/lib/rkt" }]);
});

it.each([
  ["updated", {}, "updated is stopped"],
  ["updated", { SubState: "auto-restart" }, "updated keeps crashing"],
  ["updated", { SubState: "running" }, undefined],
  ["updated", { ConditionResult: false }, undefined],
  ["updated", { WantedBy: [] }, undefined],
  ["locksmithd", { Environment: ["REBOOT_STRATEGY=off"] }, undefined],
  ["fleet-proxy", {}, undefined],
] as const)("judges %s with %j", async (name, changes, expected) => {
  const stopped = {
    SubState: "dead",
    ConditionResult: true,
    WantedBy: ["multi-user.target"],
    Environment: [],
    EnvironmentFiles: [],
  };
  const [found] = await createAgentProbe(name, "m1", async () => ({ ...stopped, ...changes })).look(empty);
  expect(found?.message.split(",")[0]).toBe(expected);
});

it("compares the clock with the responses of another machine", async () => {
  let aheadMs = 0;
  const key = newPrivateKey();
  await using peer = createServer({ key, cert: bareCertificate("m1", key) }, (_, response) =>
    response.setHeader("Date", new Date(Date.now() + aheadMs).toUTCString()).end("{}"),
  );
  await once(peer.listen(0, "127.0.0.1"), "listening");
  const apiUrl = `https://127.0.0.1:${(peer.address() as AddressInfo).port}`;
  const value = formatMachine({ id: "m1", publicIp: "", metadata: {}, version: "", instance: "1", apiUrl });
  const view = new RegistryView(keys);
  view.apply(keys.machine("m1"), { key: keys.machine("m1"), value, createRevision: 1, modRevision: 1, lease: 0n });
  const probe = createClockProbe("m2", (options) => connect({ ...options, rejectUnauthorized: false }));
  expect(await probe.look(view)).toEqual([]);
  aheadMs = 300_000;
  await expect.poll(async () => (await probe.look(view))[0]?.message).toContain("300 seconds behind the clock of m1");
});
