// Needs a VM, because machines that are containers share the memory and the disk of their host.
import { writeFile } from "node:fs/promises";
import { ensureImage } from "@keelson/image-builder";
import { scaled } from "@keelson/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { whyNot } from "../harness/kinds.ts";
import { whyNoLan } from "../harness/lan.ts";
import { LoadProbe } from "../harness/load-probe.ts";
import { POST_PATH, whyNoRegistry } from "../harness/registry.ts";
import { webFile } from "../harness/service-site.ts";
import { ROOT } from "../harness/tools.ts";
import { UpdatingSite } from "../harness/updating-site.ts";

const reason = whyNot("qemu") ?? whyNoRegistry() ?? (await whyNoLan());
if (reason !== undefined) process.stdout.write(`skipped: a container that takes all memory: ${reason}\n`);

const TIMEOUT_MS = 900_000;
const VOLUME = "/var/lib/rkt/volumes/hog";
/** Runs each script that the test puts into its volume, once. */
const HOG = `#!/bin/sh
until [ -s /data/next ]; do busybox sleep 1; done
busybox mv /data/next /data/current
. /data/current
`;
const SURVIVORS = "systemctl show -p Id,InvocationID,ActiveState etcd fleetd fleet-proxy fleet-dns web@1";

describe.skipIf(reason !== undefined)(
  "etcd, the proxy and other services keep running",
  { timeout: scaled(TIMEOUT_MS) },
  () => {
    const parts = new AsyncDisposableStack();
    let machines: UpdatingSite;
    let urls: string[];
    let survivors: string;
    const on = (script: string) => machines.site.on("m1", script);
    const poll = (script: string) => expect.poll(() => on(script), { interval: 3_000, timeout: scaled(240_000) });
    const runInHog = (script: string) => on(`cat >${VOLUME}/next <<'END'\n${script}\nEND`);

    beforeAll(
      async () => {
        const image = parts.use(await ensureImage({ repository: ROOT }));
        machines = parts.use(await UpdatingSite.following(image.directory, {}));
        const { site, vms, registry, registryName } = machines;
        parts.defer(() => site.keepEvidence("memory-hog"));
        machines.names = ["m1"];
        const create = `osctl cluster create prod --machines 1 --addresses ${vms.addressOf("m1")}`;
        await machines.describe(create, () => "", "http://127.0.0.1:8080");
        await machines.boot();
        await site.sh("osctl cluster bootstrap");
        urls = await machines.deployWeb();
        await registry.push("hog:1", { files: { hog: HOG }, command: ["/hog"] });
        await writeFile(
          site.work.join("hog.container"),
          webFile("Volume=hog:/data", "Backup=false\nWritableLayerMax=10M", `${registryName}/hog:1`),
        );
        await site.sh("fleetctl --request-timeout 120 deploy --no-resolve-image hog.container");
        survivors = await on(SURVIVORS);
      },
      scaled(2 * TIMEOUT_MS),
    );
    afterAll(() => parts.disposeAsync());

    it("while fleetctl stats and the history show what the control groups have counted", async () => {
      // The cache of the file is no part of the memory in use, but that of the shell's variable is.
      await runInHog(`busybox dd if=/dev/zero of=/data/cached bs=1M count=60 conv=fsync
      kept=$(busybox head -c 20000000 /dev/zero | busybox tr '\\0' x)
      : >/data/busy; while [ -e /data/busy ]; do :; done; busybox rm /data/cached; exec /hog`);
      await poll(`ls ${VOLUME}`).toContain("busy");
      const readGroup = async () => {
        const text = await on(`cd /sys/fs/cgroup$(systemctl show -P ControlGroup hog@1)
          echo uptime $(cat /proc/uptime); cat cpu.stat memory.stat /proc/meminfo; grep -H . memory.current pids.current`);
        return (name: string) => Number(new RegExp(`^${name}:? *([\\d.]+)`, "m").exec(text)?.[1]);
      };
      const before = await readGroup();
      const [hog, web] = JSON.parse(await machines.site.sh("fleetctl --request-timeout 120 stats -o json"));
      const after = await readGroup();
      const memoryBytes = after("memory.current") - after("inactive_file");
      const cpuPercent = (after("usage_usec") - before("usage_usec")) / (after("uptime") - before("uptime")) / 10_000;
      machines.site.timeline.add("m1", JSON.stringify({ hog, web, memoryBytes, cpuPercent }));
      expect(after("inactive_file")).toBeGreaterThan(30e6);
      expect(memoryBytes).toBeGreaterThan(20e6);
      expect(Math.abs(hog.memoryBytes - memoryBytes)).toBeLessThan(1e6);
      expect(hog).toMatchObject({ pids: after("pids.current"), memoryLimitBytes: 1_024 * after("MemTotal") });
      // The two periods differ, and so does the share of the CPU that other programs take in them.
      expect(hog.cpuPercent).toBeGreaterThan(cpuPercent / 3);
      expect(hog.cpuPercent).toBeLessThan(Math.min(3 * cpuPercent, 110));
      expect(web.cpuPercent).toBeLessThan(cpuPercent / 2);
      expect(web.sentBytes).toBeGreaterThan(0);
      const readPeak = async () => {
        const { steps } = JSON.parse(await on("curl -sf --unix-socket /run/fleet.sock http://m1/fleet/v1/history"));
        const rows: { service: string; memoryBytes?: number }[] = steps.flatMap((step: { rows: [] }) => step.rows);
        return Math.max(...rows.map((row) => (row.service === "hog" ? (row.memoryBytes ?? 0) : 0)));
      };
      await expect.poll(readPeak, { interval: 3_000, timeout: scaled(240_000) }).toBeGreaterThan(memoryBytes - 1e6);
      await on(`rm ${VOLUME}/busy`);
    });

    it.each([
      ["at once", ""],
      ["by a leak", 'if (i > 250) system("busybox usleep 100000")'],
    ])("while a container is killed that takes all memory %s", async (_, pause) => {
      const probe = await LoadProbe.onHost(parts, machines.site.timeline);
      const countRestarts = "systemctl show -P NRestarts hog@1";
      const before = await on(countRestarts);
      const { failures } = await probe.during({ urls, rate: 1, path: POST_PATH }, async () => {
        await runInHog(
          `exec busybox awk 'BEGIN { s = "x"; while (length(s) < 1e6) s = s s; for (;;) { kept[i++] = s i; ${pause} } }'`,
        );
        await poll(countRestarts).not.toBe(before);
      });
      const ends = await on("journalctl -o cat -u hog@1 | grep -E 'Main process exited|Failed with result' | tail -2");
      machines.site.timeline.add("m1", ends);
      expect(ends).toMatch(/oom-kill|KILL|137/);
      expect(failures).toEqual([]);
      expect(await on(SURVIVORS)).toBe(survivors);
    });

    it("while root in a container fills the disk and keeps writing", async () => {
      await runInHog(`for size in 1G 32M 1M; do while busybox fallocate -l $size /data/$((i += 1)); do :; done; done
      while :; do busybox cat /dev/zero >>/data/1; busybox sleep 1; done`);
      await poll("journalctl -o cat -n 5 -u hog@1").toMatch(/write error/);
      await machines.site.sh(
        "for i in 1 2 3; do head -c 500000 /dev/urandom | fleetctl --request-timeout 120 secret set s$i; done",
      );
      const events = await machines.site.eventually("fleetctl events | grep -B 99 'collected garbage'");
      machines.site.timeline.add("operator", events);
      expect(events).not.toContain("etcd's reserve");
      expect(await on(SURVIVORS)).toBe(survivors);
    });

    it("when the container can use the reserved blocks, by stopping it until there is space", async () => {
      await on("mount -o remount,resuid=0 /var");
      await poll("journalctl -o cat -n 5 -u hog@1").toContain("waits until there is free space");
      await machines.site.eventually("head -c 500000 /dev/urandom | fleetctl secret set s4");
      await on(`rm ${VOLUME}/[0-9]*`);
      await poll("systemctl show -P SubState hog@1").toBe("running\n");
    });

    it("when a replica outgrows its writable layer", async () => {
      await runInHog("busybox fallocate -l 20M /large; busybox sleep 9999");
      await poll("journalctl -o cat -u fleetd").toContain("wrote more than 10M outside its volumes");
      await poll("find /var/lib/rkt/pods -name large 2>&1 | wc -l").toBe("0\n");
    });

    it("when a firewall replaces all rules, and names the rule that it lacks", async () => {
      const { site } = machines;
      await on(
        "nft 'flush ruleset; table inet own { chain input { type filter hook input priority 0; udp dport 49156 iif != lo drop; }; }'",
      );
      const rule = await site.eventually("osctl status 2>&1 | grep -om 1 'iifname.*accept'");
      await on(`nft 'insert rule inet own input ${rule}'`);
      await site.eventually("! osctl status 2>&1 | grep firewall");
      expect(await on("iptables -t nat -S")).toContain("MASQUERADE");
    });

    it("after the proxy and the name server have hung", async () => {
      await on("systemctl kill --signal=STOP fleet-proxy fleet-dns");
      await poll("systemctl show -P NRestarts fleet-proxy fleet-dns").toMatch(/^1\s+1\s+$/);
      await machines.site.eventually(`curl -sf --noproxy '*' -H 'Host: shop.example.com' ${urls[0]}`);
    });
  },
);
