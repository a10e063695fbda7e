// The image leaves out much of Debian's boot. Whatever a machine therefore lacks, or has in another way, needs a reason here.
import { mkdir, readFile, writeFile } from "node:fs/promises";
import { prepareIsolatedVm, probeAcceleration, type QemuMachine } from "@keelson/cluster/qemu";
import { ensureImage, imagePaths } from "@keelson/image-builder";
import { freePort, scaled, tempDir } from "@keelson/testkit";
import { expect, it } from "vitest";
import { DebianVm } from "../harness/debian-vm.ts";
import { whyNot } from "../harness/kinds.ts";
import { ROOT } from "../harness/tools.ts";

const lack = whyNot("qemu");
if (lack !== undefined) process.stdout.write(`skipped: the comparison with Debian: ${lack}\n`);

const TIMEOUT_MS = 1_800_000;

/** Prints lines of the form `KIND NAME = VALUE`. Options of mounts are limited to those that restrict something. */
const LIST_FACTS = `systemctl is-system-running --wait >/dev/null; udevadm settle
find /dev -xdev -mindepth 1 \\( -path /dev/char -o -path /dev/block -o -path /dev/disk \\) -prune -o ! -type d -printf 'device %p = %y %m %g\\n'
while read -r _ target type options _; do
  echo "mount $target = $type" $(echo "$options" | tr , '\\n' | grep -xE 'ro|nosuid|nodev|noexec' | sort)
done </proc/1/mounts
grep -r '' /proc/sys --exclude-dir=binfmt_misc 2>/dev/null | sed -E 's|^/proc/sys/([^:]*):|sysctl \\1 = |'`;

/** The settings in 50-keelson.conf need no entry. */
const REASONS: readonly (readonly [names: RegExp, reason: string])[] = [
  [
    /^device \/dev\/(vd[a-z]\d*|vport\d+p\d+)$|^sysctl net\.ipv[46]\.(conf|neigh)\.en/,
    "the two VMs have other partitions and cards",
  ],
  [
    /^device \/dev\/(vcs[au]?\d*|tty\d*|ptmx|input\/by-path\/.*-kbd)$|^mount \/run\/credentials\/.*getty@/,
    "nobody logs in on a console",
  ],
  [
    /^device \/dev\/(ttyS\d|mem|udmabuf)$/,
    "udev skips them at boot, so they belong to root, who starts all containers",
  ],
  [
    /^device \/dev\/(kvm|vfio\/vfio|uhid|nvram|vmci|vsock)$/,
    "the flavor vm runs no VMs, and talks to its hypervisor only through ports",
  ],
  [/^device \/dev\/rtc$/, "the kernel itself sets /dev/rtc0 once the clock is synchronized"],
  [/^device \/dev\/initctl$/, "there are no programs of System V"],
  [/^device \/dev\/watchdog0?$/, "every machine has a watchdog"],
  [/^mount \/(sysroot|etc|var|efi)?$/, "the layout of OSTree, and the boot entries"],
  [/^mount \/run$/, "units of other systems run scripts that they have written to /run"],
  [/^mount \/run\/lock$/, "it is a directory of /run"],
  [/^mount \/run\/credentials\/systemd-(resolved|networkd)/, "Debian uses ifupdown"],
  [/^mount \/dev\/(mqueue|hugepages)$/, "containers get mounts of their own, and the machine's programs use neither"],
  [/^mount \/proc\/sys\/fs\/binfmt_misc$/, "a machine runs only programs for its own CPU"],
  [
    /^mount \/sys\/(kernel\/(tracing|debug|config)|fs\/fuse\/connections)$/,
    "only tools for debugging and storage targets need them, and can mount them",
  ],
  [
    /^sysctl (crypto\.fips_version|kernel\.(osrelease|version|hostname|random\.(boot_id|uuid)))$/,
    "they name the kernel or the machine",
  ],
  [
    /^sysctl (fs\.(dentry-state|file-nr|inode-(nr|state)|quota\.syncs)|kernel\.(ns_last_pid|pty\.nr))$/,
    "they are counters",
  ],
  [
    /^sysctl (fs\.epoll\.max_user_watches|kernel\.threads-max|net\.ipv4\.(inet_peer_threshold|tcp_mem|udp_mem)|user\.max_\w+_namespaces|(fs\.fanotify\.max_user|user\.max_fanotify)_marks|vm\.(user_reserve|admin_reserve|min_free)_kbytes)$/,
    "the kernel derives them from the free memory",
  ],
  [/^sysctl (user\.max_inotify_\w+|net\.ipv4\.conf\.\w+\.forwarding)$/, "they follow from settings in 50-keelson.conf"],
  [/^sysctl net\.ipv4\.conf\.(default|lo)\.rp_filter$/, "the value for all interfaces is set instead"],
  [
    /^sysctl kernel\.core_uses_pid$/,
    "a service that keeps crashing must not fill the disk with a core file for each crash",
  ],
  [/^sysctl dev\.scsi\./, "Debian's initramfs loads the SCSI driver even without such a disk"],
];

async function readFacts(vm: QemuMachine): Promise<Map<string, string>> {
  await vm.boot();
  const { stdout } = await vm.exec(LIST_FACTS, { timeoutMs: scaled(TIMEOUT_MS) }).finally(() => vm.kill());
  await mkdir(`${ROOT}out/e2e`, { recursive: true });
  await writeFile(`${ROOT}out/e2e/facts-${vm.name}.txt`, stdout);
  return parseFacts(stdout);
}

function parseFacts(text: string): Map<string, string> {
  const lines = Array.from(text.matchAll(/^(.+?) = (.*)$/gm), ([, name = "", value = ""]) => [name, value] as const);
  return new Map(lines.map(([name, value]) => [name.startsWith("sysctl") ? name.replaceAll("/", ".") : name, value]));
}

it.skipIf(lack !== undefined)(
  "has a reason for each device, mount and sysctl that differs from Debian 13",
  { timeout: scaled(2 * TIMEOUT_MS) },
  async () => {
    await using dir = await tempDir("stock-debian");
    await using image = await ensureImage({ repository: ROOT });
    const { disk, kernel } = imagePaths(image.directory);
    // Debian's installer adds this package, and mmdebstrap does not.
    const debian = await readFacts(
      await DebianVm.create({ name: "debian", directory: dir.join("debian"), packages: ["linux-sysctl-defaults"] }),
    );
    const keelson = await readFacts(
      await prepareIsolatedVm({
        name: "keelson",
        disk,
        directory: dir.join("keelson"),
        firmware: "bios",
        acceleration: await probeAcceleration("qemu-system-x86_64", kernel),
        serverPort: await freePort(),
        settings: {},
        bootTimeoutMs: scaled(TIMEOUT_MS),
      }),
    );
    const settings = await readFile(`${ROOT}image/rootfs/usr/lib/sysctl.d/50-keelson.conf`, "utf8");
    const chosen = Array.from(
      settings.matchAll(/^-?([a-z]\S*) =/gm),
      ([, name = ""]) => new RegExp(`^sysctl ${name.replace("*", "[^.]+")}$`),
    );
    const patterns = [...chosen, ...REASONS.map(([names]) => names)];
    const differences = [...new Set([...debian.keys(), ...keelson.keys()])].filter(
      (name) => debian.get(name) !== keelson.get(name),
    );

    expect(["device /dev/net/tun", "mount /proc", "sysctl vm.swappiness"].filter((name) => !debian.has(name))).toEqual(
      [],
    );
    expect(
      differences
        .filter((name) => !patterns.some((names) => names.test(name)))
        .map(
          (name) => `${name}: Debian has ${debian.get(name) ?? "none"}, and Keelson OS ${keelson.get(name) ?? "none"}`,
        ),
    ).toEqual([]);
  },
);
