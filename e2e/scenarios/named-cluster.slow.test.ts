import { scaled } from "@keelson/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { keepEvidenceOfFailures } from "../harness/evidence.ts";
import { whyNot } from "../harness/kinds.ts";
import { whyNoLan } from "../harness/lan.ts";
import { NamedCluster, PATIENCE_MS } from "../harness/named-cluster.ts";
import { whyNoRegistry } from "../harness/registry.ts";
import { Timeline } from "../harness/timeline.ts";
import { runProgram } from "../harness/tools.ts";

const reason = whyNot("qemu") ?? whyNoRegistry() ?? (await whyNoLan());
if (reason !== undefined) process.stdout.write(`skipped: a machine that only knows names: ${reason}\n`);

/** A service with a user that 1.0.0 does not have. A unit of the image starts it. */
const NEWCOMER = {
  "usr/lib/sysusers.d/newcomer.conf": 'u newcomer - "New in 2.0.0" /var/lib/newcomer\n',
  "usr/lib/systemd/system/newcomer.service":
    "[Service]\nUser=newcomer\nStateDirectory=newcomer\nExecStart=/bin/sh -c 'id -un >/var/lib/newcomer/me; exec sleep infinity'\n",
  "usr/lib/systemd/system/keelson-boot-report.service.d/newcomer.conf": "[Unit]\nWants=newcomer.service\n",
};

/** Returns a script that succeeds when a machine runs a version that has passed its health checks. */
const runsGood = (version: string) =>
  `. /usr/lib/os-release && [ "$IMAGE_VERSION" = ${version} ] && [ ! -e /run/keelson/trial ]`;

describe.skipIf(reason !== undefined)("a machine that only knows names", () => {
  const timeline = new Timeline();
  let cluster: NamedCluster;
  const show = (what: string, script: string, timeoutMs?: number) =>
    cluster.eventually(cluster.machine("m1"), what, script, timeoutMs);
  beforeAll(async () => {
    cluster = await NamedCluster.start(1, timeline);
  }, scaled(1_800_000));
  afterAll(async () => {
    await cluster?.[Symbol.asyncDispose]();
  });
  keepEvidenceOfFailures("named-cluster", () => cluster);

  it("boots its own disk, with the name, the name server and the time of its network", async () => {
    const updates = cluster.lan.serviceOf("updates").split(":")[0];
    expect(await show("name", "cat /proc/sys/kernel/hostname")).toBe("m1");
    expect(await show("name server", `getent hosts ${updates} | cut -d' ' -f1`)).toBe("10.77.1.2");
    const seconds = await show("clock", "test -e /run/systemd/timesync/synchronized && date +%s");
    expect(Math.abs(Number(seconds) - Date.now() / 1_000)).toBeLessThan(300);
    expect(await show("time zone", "date +%Z")).toMatch(/^CES?T$/);
    const disks = "readlink -f /dev/disk/by-partlabel/root /dev/disk/by-partlabel/esp; cat /proc/mounts";
    expect(await show("disks", disks)).toMatch(/^\/dev\/vdb4\n\/dev\/vdb2\n[\s\S]*^\/dev\/vdb4 \/var /m);
  });

  it("admits the users that have a key", async () => {
    expect(await cluster.ssh("m1", "id -un; sudo id -u; cat note")).toMatchObject({ stdout: "core\n0\nkept\n" });
    expect(await cluster.ssh("m1", "id -un", "root")).toMatchObject({ stdout: "root\n" });
  });

  it("forms a cluster, pulls a container and finds its update server by name", async () => {
    const { lan } = cluster;
    const { stdout } = await runProgram("etcdctl", ["--endpoints", cluster.machine("m1").etcdUrl, "member", "list"]);
    expect(stdout.trim().split("\n")).toEqual([
      expect.stringContaining(`started, m1, http://${lan.nameOf("m1")}:2380`),
    ]);
    await show(
      "has asked the update server",
      'grep -q \'"lastCheck":{[^}]*"error":null\' /run/keelson/update-status.json',
    );
    const image = `${lan.serviceOf("registry")}/web:1`;
    const run = `rkt run --insecure-options=http ${image} --exec=/bin/busybox -- nslookup ${lan.nameOf("updates")}`;
    expect(await show("runs a container", run)).toContain("10.77.1.2");
    expect(lan.strangeNames()).toEqual([]);
  });

  // These two tests need six boots, and two builds of the image.
  it("updates, and gets the system user that is new in that version", { timeout: scaled(1_500_000) }, async () => {
    await cluster.publish("2.0.0", { files: NEWCOMER });
    await show("runs 2.0.0", runsGood("2.0.0"), 2 * PATIENCE_MS);
    expect(await show("new user", "cat /var/lib/newcomer/me")).toBe("newcomer");
    expect(await show("own user", "id -u core; cat /home/core/note")).toBe("500\nkept");
    const owned = "/home/core/note /var/lib/etcd /var/lib/newcomer /var/lib/systemd/timesync/clock";
    expect(await show("owners", `stat -Lc %U ${owned}`)).toBe("core\netcd\nnewcomer\nsystemd-timesync");
    expect(await show("units", "systemctl list-units --failed --plain --no-legend")).toBe("");
  });

  it("rolls back from a version whose kernel panics", { timeout: scaled(1_500_000) }, async () => {
    // The kernel panics when init exits.
    await cluster.publish("3.0.0", { files: NEWCOMER, initramfsInit: "#!/bin/sh\nexit 1\n" });
    const report = "grep -o 'rolled back from [^\"]*' /run/keelson/update-status.json";
    expect(await show("has rolled back", report, 3 * PATIENCE_MS)).toMatch(
      /^rolled back from 3\.0\.0 to 2\.0\.0: .*the kernel panicked/,
    );
    expect(await show("runs 2.0.0", `${runsGood("2.0.0")} && cat /home/core/note`)).toBe("kept");
  });
});
