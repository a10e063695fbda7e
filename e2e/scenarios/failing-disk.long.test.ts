// The smartctl of the flavor metal, on emulated disks.
import { writeFile } from "node:fs/promises";
import { addMachineArguments, machineArguments, probeAcceleration } from "@keelson/cluster/qemu";
import { run } from "@keelson/host/command";
import { buildImage, imagePaths } from "@keelson/image-builder";
import { scaled, tempDir } from "@keelson/testkit";
import { expect, it } from "vitest";
import { whyNot } from "../harness/kinds.ts";
import { Server, STEP_MS } from "../harness/server.ts";
import { ROOT } from "../harness/tools.ts";

const reason = whyNot("qemu");
if (reason !== undefined) process.stdout.write(`skipped: a failing disk: ${reason}\n`);

it.skipIf(reason !== undefined)(
  "names the failing NVMe disk, and neither the SATA nor the SCSI disk",
  { timeout: scaled(2 * STEP_MS) },
  async () => {
    await using dir = await tempDir("failing-disk");
    await buildImage({ repository: ROOT, output: dir.join("image"), flavor: "metal" });
    const { disk, kernel } = imagePaths(dir.join("image"));
    const acceleration = await probeAcceleration("qemu-system-x86_64", kernel);
    await run(["sh", "-ec", 'cp --sparse=always "$0" system; truncate -s 64M nvme scsi', disk], {
      cwd: dir.path,
      timeoutMs: scaled(STEP_MS),
    });
    await addMachineArguments(
      dir.join("system"),
      machineArguments({ acceleration, cpus: 1, memoryMiB: 1_024, hostname: "m1" }),
    );
    await writeFile(dir.join("etcd.env"), "\n");
    await using server = await Server.create({
      name: "m1",
      directory: dir.path,
      acceleration,
      firmware: "bios",
      drives: [
        { bus: "sata", file: "system" },
        { bus: "nvme", file: "nvme", serial: "S4X2" },
        { bus: "pvscsi", file: "scsi" },
      ],
      extra: ["-global", "nvme.smart_critical_warning=4", "-fw_cfg", "name=opt/keelson/etcd.env,file=etcd.env"],
    });
    await server.boot();
    const listFailing = async () =>
      (await server.output("curl -s --unix-socket /run/fleet.sock 'http://fleet/fleet/v1/conditions?local'")).match(
        /the disk [^"]*failing[^;]*/g,
      );
    await expect
      .poll(listFailing, { interval: 5_000, timeout: scaled(STEP_MS) })
      .toEqual([
        "the disk with the serial number S4X2 (QEMU NVMe Ctrl, /dev/nvme0) is failing, because it reports that it is no longer reliable",
      ]);
    expect((await server.output("smartctl --scan-open")).match(/^\/dev\/\w+/gm)).toEqual([
      "/dev/sda",
      "/dev/sdb",
      "/dev/nvme0",
    ]);
    expect(await server.output("systemctl --failed --no-legend; cat /sys/class/watchdog/watchdog0/identity")).toBe(
      "iTCO_wdt\n",
    );
  },
);
