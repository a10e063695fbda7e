import { existsSync } from "node:fs";
import { mkdir, mkdtempDisposable, rename, writeFile } from "node:fs/promises";
import { join } from "node:path";
import {
  CHANNEL_ARGUMENTS,
  machineArguments,
  probeAcceleration,
  QemuMachine,
  qemuArguments,
} from "@keelson/cluster/qemu";
import { run } from "@keelson/host/command";
import { defaultCacheDir, inheritedAptOptions, resolveMirror } from "@keelson/image-builder";
import { keyOf } from "@keelson/image-builder/internal";
import { scaled } from "@keelson/testkit";
import type { Lan } from "./lan.ts";
import { ROOT } from "./tools.ts";

const STEP_MS = 1_800_000;
const DISK_BYTES = 6 * 2 ** 30;
const ROOT_OFFSET = 2 ** 20;

/** What a hosting company installs on a virtual server. */
const INSTALLED = [
  "ca-certificates",
  "curl",
  "dbus",
  "e2fsprogs",
  "grub-pc-bin",
  "grub2-common",
  "ifupdown",
  "iproute2",
  "linux-image-cloud-amd64",
  "netbase",
  "openssh-server",
  "sudo",
  "systemd",
  "systemd-sysv",
  "udev",
  "zstd",
];

/** Turns the tree `$1` into the disk `$2`, with Debian's GRUB in its boot sector. */
const MAKE_DISK = `truncate -s ${DISK_BYTES} "$2"
echo 'start=${ROOT_OFFSET / 512}, type=83, bootable' | sfdisk -q "$2"
echo 'LABEL=debian / ext4 defaults 0 1' >"$1/etc/fstab"
mkfs.ext4 -q -F -L debian -E offset=${ROOT_OFFSET} -d "$1" "$2" ${(DISK_BYTES - ROOT_OFFSET) / 1_024}k
mount -o loop,offset=${ROOT_OFFSET} "$2" "$1"
mkdir -p "$1/boot/grub"
cp -r "$1/usr/lib/grub/i386-pc" "$1/boot/grub"
chroot "$1" grub-mkimage -O i386-pc -p '(hd0,msdos1)/boot/grub' biosdisk part_msdos ext2 >"$2.core"
dd if="$1/usr/lib/grub/i386-pc/boot.img" of="$2" bs=440 count=1 conv=notrunc status=none
dd if="$2.core" of="$2" bs=512 seek=1 conv=notrunc status=none
cp -L "$1/vmlinuz" "$2.kernel"
umount "$1"`;

/** Gives Debian the two units through which a {@link QemuMachine} sees a boot and runs commands. */
const ADD_CHANNEL = `mkdir -p "$root/usr/lib/keelson"
cp ${ROOT}image/rootfs/usr/lib/keelson/boot-report ${ROOT}image/rootfs/usr/lib/keelson/debug-channel "$root/usr/lib/keelson"
for unit in keelson-boot-report keelson-debug; do
  grep -v ^Condition ${ROOT}image/rootfs/usr/lib/systemd/system/$unit.service >"$root/etc/systemd/system/$unit.service"
  ln -s ../$unit.service "$root/etc/systemd/system/multi-user.target.wants"
done`;

export interface DebianDiskOptions {
  /** Packages to install in addition to those of a plain server. */
  readonly packages?: readonly string[];
  /** Packages in apt's cache, which the machine can install without a network. */
  readonly cached?: readonly string[];
}

export interface DebianVmOptions extends DebianDiskOptions {
  readonly name: string;
  /** A directory for the machine's files. Its disk is `disk.raw`, with the serial number `DEBIAN1`. */
  readonly directory: string;
  /** Default 1,024. */
  readonly memoryMiB?: number;
  /** A script that changes the disk before the first boot. The root file system is mounted at `$root`. */
  readonly prepare?: string;
  /** Connects the card `eth0` to this network. The machine does not configure it unless `prepare` says how. */
  readonly lan?: Lan;
  /** Further arguments of QEMU. */
  readonly extra?: readonly string[];
}

/** A VM that boots Debian 13 through the BIOS, with Debian's own GRUB, kernel, AppArmor support, sshd and apt. */
export class DebianVm extends QemuMachine implements AsyncDisposable {
  static async create(options: DebianVmOptions): Promise<DebianVm> {
    const { name, directory, memoryMiB = 1_024, prepare = "", lan, extra = [] } = options;
    const original = await debianDisk(options);
    const acceleration = await probeAcceleration("qemu-system-x86_64", `${original}.kernel`);
    const vm = { acceleration, cpus: 1, memoryMiB };
    // Debian's own choice of security modules includes AppArmor.
    const words = machineArguments(vm).filter((word) => !/^(?:lsm|audit)=/.test(word));
    await mkdir(directory, { recursive: true });
    await writeFile(join(directory, "debug"), "1\n");
    const disk = join(directory, "disk.raw");
    await run(["cp", "--sparse=always", original, disk], { timeoutMs: scaled(STEP_MS) });
    await changeDebianDisk(
      disk,
      `echo ${name} >"$root/etc/hostname"
printf '%s\\n' 'linux /vmlinuz root=LABEL=debian ro net.ifnames=0 ${words.join(" ")}' 'initrd /initrd.img' boot >"$root/boot/grub/grub.cfg"
${ADD_CHANNEL}
${prepare}`,
    );
    const card = lan?.cardOf(name);
    const devices = [
      ["-drive", "if=none,id=root,file=disk.raw,format=raw,cache=unsafe"],
      ["-device", "virtio-blk-pci,drive=root,serial=DEBIAN1,bootindex=1"],
      card === undefined ? [] : ["-netdev", `tap,id=lan,ifname=${card.tap},script=no,downscript=no`],
      card === undefined ? [] : ["-device", `virtio-net-pci,netdev=lan,mac=${card.mac},romfile=`],
    ];
    const argv = [
      ...(lan === undefined ? [] : ["nsenter", `--net=/run/netns/${lan.namespace}`]),
      "setpriv",
      "--pdeathsig",
      "KILL",
      "qemu-system-x86_64",
      ...qemuArguments({
        ...vm,
        disk: undefined,
        firmware: { kind: "bios" },
        // Keelson OS takes commands, too, if it is installed on this machine.
        fwCfg: { "opt/keelson/debug": "debug" },
        extra: [...CHANNEL_ARGUMENTS, ...devices.flat(), ...extra],
      }),
    ];
    const urlOf = (port: number) => `http://${card?.address}:${port}`;
    return new DebianVm({
      spec: { name, machineId: "", metadata: {} },
      directory,
      power: {
        prepareBoot: async () => ({ argv }),
        settle: async () => {},
        cut: async () => ({ unflushedWrites: 0, lostWrites: 0, tornWrites: 0 }),
      },
      volatile: undefined,
      etcdUrl: urlOf(2379),
      fleetUrl: urlOf(49153),
      urlOf,
      bootTimeoutMs: scaled(STEP_MS),
    });
  }

  /** Runs a script as root, and returns its output. @throws Error with the output unless it succeeds */
  async run(script: string): Promise<string> {
    const { exitCode, stdout, stderr } = await this.exec(`set -e\n${script}`, { timeoutMs: scaled(STEP_MS) });
    if (exitCode !== 0)
      throw new Error(`exit code ${exitCode}: ${script}\n${stdout.slice(-4000)}${stderr.slice(-4000)}`);
    return stdout;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.kill();
  }
}

/** Runs a script on this host with the root file system of a stopped machine mounted at `$root`. */
async function changeDebianDisk(disk: string, script: string): Promise<void> {
  await using root = await mkdtempDisposable(`${disk}.root-`);
  const mounted = `root=$1; mount -o loop,offset=${ROOT_OFFSET} "$2" "$root"\n${script}\ncd /; umount "$root"`;
  await run(["unshare", "--mount", "sh", "-euc", mounted, "sh", root.path, disk], { timeoutMs: scaled(STEP_MS) });
}

/** Returns the path of a raw disk with Debian 13, from the cache or installed by mmdebstrap in about two minutes. */
export async function debianDisk({ packages = [], cached = [] }: DebianDiskOptions): Promise<string> {
  const options = [
    "--mode=root",
    "--variant=apt",
    "--format=directory",
    // The lists of packages, and the cache below.
    "--skip=cleanup/apt",
    `--include=${[...INSTALLED, ...packages].join(",")}`,
    '--aptopt=APT::Install-Recommends "false"',
    ...(await inheritedAptOptions()).map((line) => `--aptopt=${line}`),
    `--customize-hook=chroot "$1" apt-get -q -y --download-only install ${cached.join(" ")}`,
  ];
  const target = join(defaultCacheDir(), `test-disk-trixie-${keyOf(options, MAKE_DISK)}`);
  if (existsSync(target)) return target;
  await mkdir(defaultCacheDir(), { recursive: true });
  await using work = await mkdtempDisposable(`${target}.work-`);
  const [root, disk] = [join(work.path, "root"), join(work.path, "disk")];
  // mmdebstrap mounts /proc, /sys and /dev in the new root.
  await run(["unshare", "--mount", "mmdebstrap", ...options, "trixie", root, await resolveMirror({})], {
    timeoutMs: scaled(STEP_MS),
    ownGroup: true,
  });
  await run(["unshare", "--mount", "sh", "-euc", MAKE_DISK, "sh", root, disk], { timeoutMs: scaled(STEP_MS) });
  await rename(`${disk}.kernel`, `${target}.kernel`);
  await rename(disk, target);
  return target;
}
