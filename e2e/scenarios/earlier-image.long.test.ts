import { join } from "node:path";
import { probeAcceleration } from "@keelson/cluster/qemu";
import { scaled, tempDir } from "@keelson/testkit";
import { expect, it } from "vitest";
import { EARLIER, EarlierStream, earlierClone } from "../harness/earlier.ts";
import { whyNot } from "../harness/kinds.ts";
import { Lan, whyNoLan } from "../harness/lan.ts";
import { prepareLanMachine } from "../harness/lan-machine.ts";
import { Timeline } from "../harness/timeline.ts";
import { UpdateServerProcess } from "../harness/update-server.ts";
import { waitFor } from "../harness/wait.ts";

const reason =
  whyNot("qemu") ?? (EARLIER === undefined ? "npm run test:long -- earlier runs it" : undefined) ?? (await whyNoLan());
if (reason !== undefined) process.stdout.write(`skipped: the update of a machine of an earlier version: ${reason}\n`);

/** The settings that docs/guides/configure.md described in version 0.1. */
const settings = (updates: string) => `echo by-hand >"$etc/hostname"
printf '%s\\n' '[Match]' 'Type=ether' 'Kind=!*' '[Network]' DHCP=yes >"$etc/systemd/network/10-lan.network"
printf '%s\\n' ETCD_NAME=by-hand ETCD_INITIAL_CLUSTER=by-hand=http://127.0.0.1:2380 ETCD_LISTEN_CLIENT_URLS=http://0.0.0.0:2379 \
  ETCD_ADVERTISE_CLIENT_URLS=http://127.0.0.1:2379 >"$etc/keelson/etcd.env"
echo FLEET_METADATA=disk=ssd >"$etc/keelson/fleet.env"
printf '%s\\n' UPDATED_CINCINNATI_BASE_URL=http://${updates} UPDATED_AGENT_TIMING_STEADY_INTERVAL_SECS=10 \
  UPDATED_UPDATES_VERIFY=sample UPDATED_HEALTH_DEADLINE_SECS=250 >"$etc/keelson/update.env"
echo core:x:500:500::/home/core:/bin/sh >>"$etc/passwd"
echo core:x:500: >>"$etc/group"
mkdir -p "$var/home/core"
echo kept >"$var/home/core/note"
chown -R 500:500 "$var/home/core"`;

it.skipIf(reason !== undefined)(
  "a machine that was set up by hand with an earlier version updates to this one, and keeps settings and data",
  { timeout: scaled(3_600_000) },
  async () => {
    const timeline = new Timeline();
    const earlier = await earlierClone(EARLIER ?? "");
    await using work = await tempDir("earlier");
    const stream = await EarlierStream.create(earlier, work.path);
    const { image } = stream;
    timeline.add("harness", "published the earlier version");

    await using server = await UpdateServerProcess.start(stream.served);
    await using lan = await Lan.create(["m1"], { updates: server.port });
    const machine = await prepareLanMachine({
      name: "m1",
      lan,
      image,
      directory: work.join("m1"),
      acceleration: await probeAcceleration("qemu-system-x86_64", join(image, "vmlinuz")),
      settings: settings(lan.addressOf("updates")),
      onEvent: (what, detail) => timeline.add("m1", detail === undefined ? what : `${what}: ${detail}`),
    });
    try {
      await machine.boot();
      const eventually = async (what: string, script: string, timeoutMs = 300_000) =>
        await waitFor(
          what,
          async () => {
            const { exitCode, stdout, stderr } = await machine.exec(script, { timeoutMs: scaled(30_000) });
            if (exitCode !== 0) throw new Error(`exit code ${exitCode}: ${stdout}${stderr}`);
            return { text: stdout.trim() };
          },
          { timeoutMs, everyMs: 1_000 },
        );
      await eventually("etcd keeps a key", "etcdctl put kept yes");
      await stream.publishCurrent();
      timeline.add("harness", "published this version");
      const isNew = `. /usr/lib/os-release && [ "$IMAGE_VERSION" = 2.0.0 ] && [ ! -e /run/keelson/trial ]`;
      await eventually("runs this version", isNew, 1_800_000);
      const found = await eventually(
        "settings and data",
        `set -e
cat /proc/sys/kernel/hostname /home/core/note; stat -Lc %U /home/core/note /var/lib/etcd
etcdctl get kept --print-value-only; grep -c disk=ssd /etc/keelson/fleet.env
! test -e /var/lib/keelson/new; ! test -e /var/lib/ignition/applied.json; systemctl is-active ssh || :
systemctl list-units --failed --plain --no-legend`,
      );
      expect(found.text.split("\n")).toEqual(["by-hand", "kept", "core", "etcd", "yes", "1", "inactive"]);
    } finally {
      await machine.kill();
    }
  },
);
