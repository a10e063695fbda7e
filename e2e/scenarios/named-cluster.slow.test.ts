import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { keepEvidenceOfFailures } from "../harness/evidence.ts";
import { whyNot, whyNotFull } from "../harness/kinds.ts";
import { whyNoLan } from "../harness/lan.ts";
import { KEYLESS, NamedCluster, PATIENCE_MS } from "../harness/named-cluster.ts";
import { whyNoRegistry } from "../harness/registry.ts";
import { Timeline } from "../harness/timeline.ts";
import { runProgram } from "../harness/tools.ts";

const reason = whyNot("qemu") ?? whyNoRegistry() ?? (await whyNoLan());
if (reason !== undefined) process.stdout.write(`skipped: machines that only know names: ${reason}\n`);

/** A service with a user that 1.0.0 does not have. A unit of the image starts it. */
const NEWCOMER = {
  "usr/lib/sysusers.d/newcomer.conf": 'u newcomer - "New in 3.0.0" /var/lib/newcomer\n',
  "usr/lib/systemd/system/newcomer.service":
    "[Service]\nUser=newcomer\nStateDirectory=newcomer\nExecStart=/bin/sh -c 'id -un >/var/lib/newcomer/me; exec sleep infinity'\n",
  "usr/lib/systemd/system/keelson-boot-report.service.d/newcomer.conf": "[Unit]\nWants=newcomer.service\n",
};

// One machine in the slow tier. Its group has three, and updates them twice.
const shortened = whyNotFull();
const count = shortened === undefined ? 3 : 1;
if (reason === undefined && shortened !== undefined) {
  process.stdout.write(`skipped: updates of machines that only know names: ${shortened}\n`);
}

/** Returns a script that succeeds when a machine runs a version that has passed its health checks. */
const runsGood = (version: string) =>
  `. /usr/lib/os-release && [ "$IMAGE_VERSION" = ${version} ] && [ ! -e /run/keelson/trial ]`;

describe.skipIf(reason !== undefined)("machines that only know names", () => {
  const timeline = new Timeline();
  let cluster: NamedCluster;
  beforeAll(async () => {
    cluster = await NamedCluster.start(count, timeline);
  }, 1_800_000);
  afterAll(async () => {
    await cluster?.[Symbol.asyncDispose]();
  });
  keepEvidenceOfFailures("named-cluster", () => cluster);

  it("boot their own disk, with the name, the name server and the time of their network", async () => {
    for (const machine of cluster.machines) {
      const show = (what: string, script: string) => cluster.eventually(machine, what, script);
      const updates = cluster.lan.serviceOf("updates").split(":")[0];
      expect(await show("name", "cat /proc/sys/kernel/hostname")).toBe(machine.name);
      expect(await show("name server", `getent hosts ${updates} | cut -d' ' -f1`)).toBe("10.77.1.2");
      const seconds = await show("clock", "test -e /run/systemd/timesync/synchronized && date +%s");
      expect(Math.abs(Number(seconds) - Date.now() / 1_000)).toBeLessThan(300);
      expect(await show("time zone", "date +%Z")).toMatch(/^CES?T$/);
      const disks = "readlink -f /dev/disk/by-partlabel/root /dev/disk/by-partlabel/esp; cat /proc/mounts";
      expect(await show("disks", disks)).toMatch(/^\/dev\/vdb4\n\/dev\/vdb2\n[\s\S]*^\/dev\/vdb4 \/var /m);
    }
  });

  it("let in who has the key, and listen on port 22 only for keys", async () => {
    for (const { name } of cluster.machines) {
      const { exitCode, stdout, stderr } = await cluster.ssh(name, "id -un; sudo id -u; cat note");
      const answer = exitCode === 0 ? stdout : stderr.replace(/^.*port 22: /s, "");
      expect(answer.trim()).toBe(name === KEYLESS ? "Connection refused" : "core\n0\nkept");
    }
    expect(await cluster.ssh("m1", "id -un", "root")).toMatchObject({ stdout: "root\n" });
  });

  it("form a cluster, pull a container and find their update server by name", async () => {
    const { machines, lan } = cluster;
    const [first] = machines;
    if (first === undefined) throw new Error("no machine");
    const { stdout: members } = await runProgram("etcdctl", ["--endpoints", first.etcdUrl, "member", "list"]);
    expect(members.trim().split("\n")).toHaveLength(count);
    for (const { name } of machines) expect(members).toContain(`started, ${name}, http://${lan.nameOf(name)}:2380`);
    const asked = 'grep -q \'"lastCheck":{[^}]*"error":null\' /run/keelson/update-status.json';
    for (const machine of machines) await cluster.eventually(machine, "has asked the update server", asked);
    const image = `${lan.serviceOf("registry")}/web:1`;
    const name = lan.nameOf("updates");
    const run = `rkt run --insecure-options=http ${image} --exec=/bin/busybox -- nslookup ${name}`;
    expect(await cluster.eventually(first, "runs a container", run)).toContain("10.77.1.2");
    expect(lan.strangeNames()).toEqual([]);
  });

  // Six boots, and two builds of the image.
  const timeout = 3_000_000;
  it.runIf(count === 1)("update, and roll back from a version whose kernel panics", { timeout }, async () => {
    const [machine] = cluster.machines;
    if (machine === undefined) throw new Error("no machine");
    await cluster.publish("2.0.0");
    await cluster.eventually(machine, "runs 2.0.0", runsGood("2.0.0"), 2 * PATIENCE_MS);
    timeline.add(machine.name, "runs 2.0.0");
    // The kernel panics when init exits.
    await cluster.publish("3.0.0", { initramfsInit: "#!/bin/sh\nexit 1\n" });
    const report = "grep -o 'rolled back from [^\"]*' /run/keelson/update-status.json";
    expect(await cluster.eventually(machine, "has rolled back", report, 3 * PATIENCE_MS)).toMatch(
      /^rolled back from 3\.0\.0 to 2\.0\.0: .*the kernel panicked/,
    );
    expect(await cluster.eventually(machine, "runs 2.0.0", `${runsGood("2.0.0")} && cat /home/core/note`)).toBe("kept");
  });

  it.skipIf(count === 1)(
    "update twice, and get the system user that is new in the second version",
    { timeout },
    async () => {
      for (const [version, files] of [["2.0.0"], ["3.0.0", NEWCOMER]] as const) {
        await cluster.publish(version, { files: files ?? {} });
        timeline.add("harness", `published ${version}`);
        for (const machine of cluster.machines) {
          await cluster.eventually(machine, `runs ${version}`, runsGood(version), PATIENCE_MS * count);
        }
      }
      for (const machine of cluster.machines) {
        const show = (what: string, script: string) => cluster.eventually(machine, what, script);
        expect(await show("new user", "cat /var/lib/newcomer/me")).toBe("newcomer");
        expect(await show("own user", "id -u core; cat /home/core/note")).toBe("500\nkept");
        const owned = "/home/core/note /var/lib/etcd /var/lib/newcomer /var/lib/systemd/timesync/clock";
        expect(await show("owners", `stat -Lc %U ${owned}`)).toBe("core\netcd\nnewcomer\nsystemd-timesync");
        expect(await show("units", "systemctl list-units --failed --plain --no-legend")).toBe("");
      }
      expect(cluster.lan.strangeNames()).toEqual([]);
    },
  );
});
