import { writeFile } from "node:fs/promises";
import { ISOLATED_SERVER_URL, prepareIsolatedVm } from "@keelson/cluster/qemu";
import { findProgram, imageBusybox } from "@keelson/image-builder";
import { scaled, tempDir } from "@keelson/testkit";
import { expect, it } from "vitest";
import { whyNot } from "../harness/kinds.ts";
import { buildImage, must, whyNoRegistry } from "../harness/registry.ts";
import { Releases } from "../harness/releases.ts";
import { Timeline } from "../harness/timeline.ts";
import { UpdateServerProcess } from "../harness/update-server.ts";

const reason =
  whyNot("qemu") ??
  whyNoRegistry() ??
  (findProgram("qemu-system-aarch64") === undefined ? "apt-get install qemu-system-arm" : undefined);
if (reason !== undefined) process.stdout.write(`skipped: arm64: ${reason}\n`);

const STEP_MS = 1_800_000;
/** What the installation of qemu-user-static does on a host where systemd runs. */
const REGISTER = `cd /proc/sys/fs; [ -e binfmt_misc/status ] || mount -t binfmt_misc none binfmt_misc
[ -e binfmt_misc/qemu-aarch64 ] || /lib/systemd/systemd-binfmt qemu-aarch64.conf`;

it.skipIf(reason !== undefined)(
  "an arm64 VM serves etcd, runs a container and takes an update",
  { timeout: scaled(4 * STEP_MS) },
  async () => {
    const timeline = new Timeline();
    await must("sh", ["-ec", REGISTER], "/");
    await using parts = new AsyncDisposableStack();
    const [work, releases] = [parts.use(await tempDir("arm64")), parts.use(await Releases.create())];
    const { image } = await releases.publishWithImage("1.0.0", { flavor: "arm64" });
    const server = parts.use(await UpdateServerProcess.start(releases.root));
    await writeFile(work.join("busybox"), await imageBusybox(image));
    const source = await buildImage(work, {
      arm64Busybox: work.join("busybox"),
      command: ["/bin/busybox", "uname", "-m"],
    });
    await must("skopeo", ["copy", "-q", source, "oci-archive:releases/uname.tar"], releases.root);

    const update = {
      UPDATED_CINCINNATI_BASE_URL: ISOLATED_SERVER_URL,
      UPDATED_AGENT_TIMING_STEADY_INTERVAL_SECS: "15",
      UPDATED_UPDATES_VERIFY: "sample",
      UPDATED_HEALTH_DEADLINE_SECS: "900",
    };
    const vm = await prepareIsolatedVm({
      name: "m1",
      disk: `${image}/disk.img`,
      directory: work.join("vm"),
      firmware: "arm64",
      acceleration: "tcg",
      serverPort: server.port,
      settings: { "update.env": update },
      bootTimeoutMs: scaled(STEP_MS),
    });
    parts.defer(() => vm.kill());
    await vm.boot();
    const poll = (script: string) => {
      timeline.add("m1", script);
      return expect.poll(async () => (await vm.exec(`exec 2>&1; ${script}`, { timeoutMs: scaled(300_000) })).stdout, {
        interval: 10_000,
        timeout: scaled(STEP_MS),
      });
    };
    await poll("etcdctl --command-timeout=60s put cpu arm64").toBe("OK\n");
    await poll(
      `curl -fsS ${ISOLATED_SERVER_URL}/releases/uname.tar | rkt fetch --name=localhost/uname:1 - && systemd-run --quiet --wait --pipe rkt run localhost/uname:1`,
    ).toMatch(/aarch64\n$/);

    await releases.publish("2.0.0", { flavor: "arm64" });
    await poll("cat /run/keelson/update-status.json").toContain('"what":"updated"');
    await poll(
      "cat /usr/share/keelson/release-note; etcdctl --command-timeout=60s get cpu; systemctl --failed --quiet",
    ).toBe("this is 2.0.0\ncpu\narm64\n");
  },
);
