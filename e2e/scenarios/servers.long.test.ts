// From the media of docs/start/os.md to a cluster on emulated hardware that takes a good update and refuses a bad one.
import { join } from "node:path";
import { freePort, scaled, startProcess } from "@keelson/testkit";
import { expect, it } from "vitest";
import { whyNot } from "../harness/kinds.ts";
import { whyNoLan } from "../harness/lan.ts";
import { makeOtherDisk } from "../harness/lan-machine.ts";
import { blockWith } from "../harness/manual.ts";
import { whyNoRegistry } from "../harness/registry.ts";
import { type Drive, Server, type ServerOptions, STEP_MS } from "../harness/server.ts";
import { UpdatingSite } from "../harness/updating-site.ts";

const reason = whyNot("qemu") ?? whyNoRegistry() ?? (await whyNoLan());
if (reason !== undefined) process.stdout.write(`skipped: installations on servers: ${reason}\n`);

interface Hardware {
  readonly firmware: ServerOptions["firmware"];
  readonly medium: "usb" | "pxe";
  readonly bus: Drive["bus"];
}

const HARDWARE: Readonly<Record<string, Hardware>> = {
  m1: { firmware: "bios", medium: "pxe", bus: "nvme" },
  m2: { firmware: "secure-boot", medium: "usb", bus: "sata" },
};

const GRUB = "/efi/EFI/BOOT/grubx64.efi";
/** Makes the installed GRUB differ from that of an update, in the checksum of its header, which its signature leaves out. */
const AGE_GRUB = `printf old | dd of=${GRUB} bs=1 seek=$(($(od -An -tu4 -j60 -N4 ${GRUB}) + 88)) conv=notrunc,fsync`;

/** Lets each machine boot with an empty disk, that of another Linux, and a medium that is never removed. */
function useHardware({ vms, site, image }: UpdatingSite): void {
  vms.make = async (options) => {
    const { name, directory } = options;
    const { firmware, medium, bus } = HARDWARE[name] as Hardware;
    const [other, own] = [join(directory, "other.raw"), join(directory, "disk.raw")];
    await makeOtherDisk(other);
    await site.sh(`truncate -s 6G ${own}; sha256sum ${other} >>others.sha256`);
    await site.sh(
      `${blockWith(medium === "pxe" ? "--format pxe" : "--format iso")
        .replaceAll("m1", name)
        .trim()} --from ${image}`,
    );
    const drives: Drive[] = [
      { bus, file: own, serial: "S4X1" },
      { bus: "sata", file: other },
    ];
    if (medium !== "pxe") drives.unshift({ bus: medium, file: site.work.join(`${name}.iso`) });
    return await Server.create({ ...options, firmware, drives });
  };
}

it.skipIf(reason !== undefined)(
  "with PXE and Secure Boot: install, join, serve, update and roll back",
  { timeout: scaled(4 * STEP_MS) },
  async () => {
    await using parts = new AsyncDisposableStack();
    const pxe = await freePort();
    const machines = parts.use(await UpdatingSite.create({ flavor: "metal" }, { pxe }));
    const { site } = machines;
    const poll = (name: string, script: string) =>
      expect.poll(() => site.on(name, script), { interval: 10_000, timeout: scaled(STEP_MS) });
    parts.defer(() => site.keepEvidence("servers"));
    machines.names = Object.keys(HARDWARE);
    await machines.describe(
      "mkdir m1.pxe; osctl cluster create prod --machines 2 --servers 1 --addresses 192.168.122.11,192.168.122.12",
      () => "",
    );
    parts.use(startProcess("busybox", ["httpd", "-f", "-p", `127.0.0.1:${pxe}`, "-h", site.work.join("m1.pxe")]));
    useHardware(machines);
    await machines.boot();
    site.timeline.add("harness", "the live systems are up");
    for (const name of machines.names) await poll(name, "test ! -e /run/keelson/live && hostname").toBe(`${name}\n`);
    await site.sh("osctl cluster bootstrap");
    await site.eventually("fleetctl ingress --machines m1,m2");
    const urls = await machines.deployWeb();

    await poll("m1", "cat /sys/class/watchdog/watchdog0/state").toBe("active\n");
    expect.soft(await site.on("m2", "efibootmgr")).toMatch(/\* Keelson OS/);
    expect.soft(await site.on("m2", "dmesg")).toContain("Secure boot enabled");
    await site.on("m2", AGE_GRUB);
    await machines.publish("2.0.0");
    await machines.follow("runs 2.0.0", (status) => status === "2.0.0 idle", STEP_MS);
    expect(await site.eventually("osctl logs -n m1 --boot -1 updated")).toContain("2.0.0");
    await site.on("m2", `[ "$(cksum <${GRUB})" = "$(cksum </usr/lib/keelson/uefi/grubx64.efi)" ]`);

    await machines.publish("3.0.0", { initramfsInit: "#!/bin/sh\nexit 1\n" });
    // The first machine that fails denies the version for the other one.
    await expect
      .poll(() => site.sh("locksmithctl allow"), { interval: 10_000, timeout: scaled(STEP_MS) })
      .toContain("3.0.0");
    await site.eventually("locksmithctl allow 3.0.0");
    for (const name of machines.names)
      await poll(name, "cat /run/keelson/update-status.json").toContain("rolled back from 3.0.0 to 2.0.0");
    for (const url of urls)
      expect(await site.eventually(`curl -sf --noproxy '*' -H 'Host: shop.example.com' ${url}`)).toBe("hello\n");
    await site.sh("sha256sum --check others.sha256");
    for (const name of machines.names)
      expect((await (site.machine(name) as Server).serial()).match(/Keelson OS is installed/g)).toHaveLength(1);
  },
);
