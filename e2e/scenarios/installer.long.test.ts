// An operator at the screen of a server that has Keelson OS and a partition with data, and power cuts during the reinstallation.
import { writeFile } from "node:fs/promises";
import { probeAcceleration, VolatileDisk } from "@keelson/cluster/qemu";
import { run } from "@keelson/host/command";
import { Prng, scaled, type TempDir, tempDir } from "@keelson/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { fileEntry } from "../harness/hypervisors.ts";
import { whyNot } from "../harness/kinds.ts";
import { Lan, whyNoLan } from "../harness/lan.ts";
import { blockWith } from "../harness/manual.ts";
import { kernelArguments } from "../harness/named-cluster.ts";
import { type Drive, Server, type ServerOptions, STEP_MS } from "../harness/server.ts";
import { Timeline } from "../harness/timeline.ts";
import { ROOT } from "../harness/tools.ts";

const reason = whyNot("qemu") ?? (await whyNoLan());
if (reason !== undefined) process.stdout.write(`skipped: the installer: ${reason}\n`);

const HEAD = "variant: keelson\nversion: 1.0.0\nstorage:\n  files:\n";
const named = (name: string) => HEAD + fileEntry("/etc/hostname", name);
const FLAGS = "--config new.bu --keep data";
const DATA_AT_MIB = 5_000;
const CUTS = Number(process.env["KEELSON_POWER_CUTS"] ?? 4);
/** The firmware has found nothing to boot, or a boot has ended in one way or the other. */
const OUTCOME = /No bootable|UEFI Interactive Shell|keelson: \S+ reached multi-user|Kernel panic|grub>|grub rescue/;

describe.skipIf(reason !== undefined)("the flavor metal", { timeout: scaled(2 * STEP_MS) }, () => {
  const parts = new AsyncDisposableStack();
  const timeline = new Timeline();
  let work: TempDir;
  let disk: VolatileDisk;
  let live: Server;
  let servers = 0;

  async function sh(script: string): Promise<string> {
    const env = { ...process.env, PATH: `${ROOT}bin:${process.env["PATH"]}` };
    return (await run(["sh", "-euc", script], { cwd: work.path, env, timeoutMs: scaled(STEP_MS) })).stdout;
  }

  async function server(firmware: ServerOptions["firmware"], drives: readonly Drive[], lan?: Lan): Promise<Server> {
    const acceleration = await probeAcceleration("qemu-system-x86_64", work.join("image/vmlinuz"));
    return await Server.create({
      name: "server",
      directory: work.join(`server-${servers++}`),
      acceleration,
      firmware,
      drives,
      ...(lan && { lan }),
    });
  }

  /** Installs from this host, which is faster than an emulated live system. */
  const install = (flags: string, target = "disk") =>
    sh(
      `loop=$(losetup --find --show ${target}); trap 'losetup -d $loop' EXIT; osctl install $loop --image image/disk.img --yes ${flags}`,
    );

  async function expectData(): Promise<void> {
    expect(await sh("sfdisk --dump disk")).toMatch(new RegExp(`start= *${DATA_AT_MIB * 2_048},.*name="data"`));
    await sh(`cmp -n 8M -i ${DATA_AT_MIB}M:0 disk data`);
  }

  /** Boots a copy of the disk, and returns its host name, `nothing`, or how the boot has failed. */
  async function boots(firmware: "bios" | "uefi"): Promise<string> {
    await sh("qemu-img create -f qcow2 -F raw -b disk copy");
    await using machine = await server(firmware, [{ bus: "sata", file: "../copy", format: "qcow2" }]);
    const outcome = await machine.bootUntil(OUTCOME);
    return /bootable|Shell/.test(outcome) ? "nothing" : (/(\S+) reached/.exec(outcome)?.[1] ?? outcome);
  }

  beforeAll(async () => {
    work = parts.use(await tempDir("installer"));
    for (const name of ["old", "new"]) await writeFile(work.join(`${name}.bu`), named(name));
    await sh(`osctl build --flavor metal --version 1.0.0 --kernel-arguments '${kernelArguments()}' --output image
      osctl image --format iso --from image --output live.iso
      truncate -s 6G disk twin; truncate -s 500M small; head -c 8M /dev/urandom >data
      echo 'start=${DATA_AT_MIB}MiB, size=8MiB, name=data' | sfdisk --label gpt disk
      dd if=data of=disk bs=1M seek=${DATA_AT_MIB} conv=notrunc`);
    await install("--config old.bu --keep data");
    disk = parts.use(await VolatileDisk.open(work.join("disk"), work.join("disk.sock")));
    await disk.startRecording();
    live = parts.use(
      await server("bios", [
        { bus: "disc", file: "../live.iso" },
        { bus: "sata", file: `nbd:unix:${disk.socket}`, serial: "S4X1" },
        { bus: "nvme", file: "../twin" },
        { bus: "usb", file: "../small" },
      ]),
    );
  }, scaled(STEP_MS));
  afterAll(() => parts.disposeAsync(), scaled(STEP_MS));

  it("starts a live system that says so and lists the disks", async () => {
    await live.boot();
    await live.untilScreen(/Nothing is installed.*live #/);
    await live.type("osctl install");
    expect(await live.untilScreen(/CONTENTS.*live #/)).toMatch(/6\.4 GB +QEMU HARDDISK +S4X1 +sata +Keelson OS, data/);
    await live.screenshot("live");
  });

  it.each([
    ["'size>1G'", "2 disks fit size>1G"],
    ["/dev/sr0", "is the medium of this live system"],
    ["serial=S4X1 --keep dada", "there is no partition dada to keep"],
    ["transport=nvme", "has Keelson OS, too"],
    ["transport=usb", "the disk is too small: it has 525 MB"],
  ])("refuses %s", async (words, why) => {
    expect(await live.output(`osctl install --no-config --yes ${words}`)).toContain(why);
  });

  it("installs after a plan and a yes, and keeps the data", async () => {
    await live.output(`printf %s '${named("new")}' >/tmp/new.bu`);
    await live.type(`osctl install serial=S4X1 ${FLAGS}`);
    await live.untilScreen(/DELETE 4 root.*keep +6 data.*Only 'yes'/);
    await live.type("yes");
    expect(await live.untilScreen(/Only 'yes'.*live #/)).toContain("Keelson OS is installed");
    await live.screenshot("installer");
    await live.kill();
    disk.stopRecording();
    await disk.cut("lose", Math.random);
    await expectData();
    expect(await boots("uefi")).toBe("new");
  });

  it(`boots completely or not at all after ${CUTS} power cuts, and the same command completes it`, async () => {
    const seed = process.env["SEED"] ?? String(Date.now());
    process.stdout.write(`power cuts during the installation: SEED=${seed}\n`);
    const random = new Prng(seed);
    const end = disk.recorded;
    // The partition table changes in the first and the last requests. Every run cuts there, and some cuts fall in between.
    const draws = [() => end - random.between(2, 12), () => random.between(1, 11), () => random.between(12, end - 12)];
    const moments = Array.from({ length: CUTS }, (_, i) => draws[i % draws.length]?.() ?? 0);
    for (const moment of moments.toSorted((a, b) => a - b)) {
      const { lostWrites, tornWrites } = await disk.rewind(moment, "some", () => random.float());
      const outcomes = [await boots("bios"), await boots("uefi")];
      timeline.add(
        "server",
        `cut at request ${moment} of ${end}, ${lostWrites} lost, ${tornWrites} torn: BIOS and UEFI boot ${outcomes.join(" and ")}`,
      );
      // A medium that finds its ESP does not install again, so that disk must boot.
      const hasEsp = (await sh("sfdisk --dump disk")).includes("disk2 :");
      const allowed = moment < 12 ? ["old", "nothing"] : [hasEsp ? "new" : "nothing"];
      for (const outcome of outcomes) expect(allowed).toContain(outcome);
      await install(FLAGS);
      await expectData();
      await sh('e2fsck -fn "disk?offset=$(($(partx -g -n 4 -o START disk) * 512))"');
    }
    await disk.rewind(end >> 1, "some", () => random.float());
    await install(FLAGS);
    expect(await boots("bios")).toBe("new");
  });

  it("has the files of a data partition, and its DHCP lease, after a reinstallation", async () => {
    await using lan = await Lan.create(["server"], {});
    await writeFile(
      work.join("data.bu"),
      named("data") + blockWith("by-partlabel", "guides/install").replace("storage:\n", ""),
    );
    await sh(`truncate -s 41G large; ${blockWith("sfdisk", "guides/install").replace("/dev/sda", "large")}`);
    for (const lines of ["x\n", "x\nx\n"]) {
      await install("--config data.bu --keep data", "large");
      await using machine = await server("bios", [{ bus: "sata", file: "../large" }], lan);
      await machine.boot();
      await machine.untilScreen(/This machine is/);
      expect(await machine.output("echo x >>/var/data/file; sync; cat /var/data/file")).toBe(lines);
      await expect
        .poll(() => machine.output("cat /run/systemd/netif/leases/*"), { interval: 2_000, timeout: scaled(300_000) })
        .toContain(`CLIENTID=01${lan.cardOf("server").mac.replaceAll(":", "")}`);
    }
  });

  it("refuses a damaged medium", async () => {
    await sh("cp live.iso damaged.iso; echo scratch | dd of=damaged.iso bs=1M seek=150 conv=notrunc");
    await using machine = await server("secure-boot", [{ bus: "disc", file: "../damaged.iso" }]);
    expect(await machine.bootUntil(/cannot start: .*\s*\n|reached multi-user/)).toContain("the medium is damaged");
    await machine.screenshot("damaged");
  });

  it("starts from a stick with FAT, as Rufus writes it, and does not offer that stick", async () => {
    await sh(
      "xorriso -osirrox on -indev live.iso -extract / files; mkfs.vfat -F 32 -C stick 400000; mcopy -s -i stick files/* ::/",
    );
    await using machine = await server("uefi", [{ bus: "usb", file: "../stick" }]);
    await machine.boot();
    expect(await machine.output("osctl install")).toContain("no disk was found");
  });

  it("shows on the screen why a machine has not configured itself", async () => {
    await writeFile(work.join("bad.bu"), `${named("bad")}      user: { name: alice }\n`);
    await sh("osctl image --format raw --from image --config bad.bu --output bad");
    await using machine = await server("uefi", [{ bus: "nvme", file: "../bad" }]);
    expect(await machine.bootUntil(/is not configured[^]*tries again|reached multi-user/)).toContain("alice");
    await machine.screenshot("not-configured");
  });

  it("has at most 190 MB when compressed", async () => {
    const megabytes = Number(await sh("zstd -9 --long -c <image/disk.img | wc -c")) / 1e6;
    timeline.add("image", `${megabytes.toFixed(1)} MB`);
    expect(megabytes).toBeLessThanOrEqual(190);
  });
});
