import { randomBytes } from "node:crypto";
import { mkdir, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import {
  type Acceleration,
  CHANNEL_ARGUMENTS,
  decideDirectBoot,
  QemuMachine,
  qemuArguments,
} from "@keelson/cluster/qemu";
import { run } from "@keelson/host/command";
import { scaled } from "@keelson/testkit";
import type { Lan } from "./lan.ts";

const BOOT_TIMEOUT_MS = 600_000;

const LONG_AGO = new Date("2001-02-03T04:05:06Z");

export interface LanMachineOptions {
  readonly name: string;
  readonly lan: Lan;
  /** Directory of `osctl build`. */
  readonly image: string;
  /** Directory for the machine's files. */
  readonly directory: string;
  readonly acceleration: Acceleration;
  /** Configuration of the machine, Ignition or Butane. */
  readonly config?: string;
  /** Script that writes settings to the disk, as operators of version 0.1 did. `$etc` and `$var` are the machine's directories. */
  readonly settings?: string;
  /** Returns the time of the hardware clock at each power-on. Default: in 2001. */
  readonly clock?: () => Date;
  /** Returns further arguments of QEMU at each power-on. */
  readonly qemuArguments?: () => readonly string[];
  readonly onEvent?: (what: string, detail?: string) => void;
}

/**
 * Prepares a VM in a {@link Lan}. Its configuration is on a disc called cidata, as from Proxmox or libvirt. At power-on its clock is in 2001, and with `config` a disk of another Linux comes before its
 * own: both have partitions `root` and `esp`.
 */
export async function prepareLanMachine(options: LanMachineOptions): Promise<QemuMachine> {
  const { name, lan, image, directory, acceleration, onEvent } = options;
  const { tap, address, mac } = lan.cardOf(name);
  await mkdir(directory, { recursive: true });
  const at = (file: string) => join(directory, file);
  await run(["cp", "--sparse=always", join(image, "disk.img"), at("disk.raw")]);
  const { config, settings } = options;
  if (settings !== undefined) await writeSettings(at("disk.raw"), settings);
  if (config !== undefined) {
    await makeOtherDisk(at("other.raw"));
    await makeConfigDisc(at("cidata.iso"), name, config);
  }
  await writeFile(at("debug"), "1\n");
  const urlOf = (port: number) => `http://${address}:${port}`;
  const extra = [
    CHANNEL_ARGUMENTS,
    ["-netdev", `tap,id=lan,ifname=${tap},script=no,downscript=no`],
    ["-device", `virtio-net-pci,netdev=lan,mac=${mac},romfile=`],
  ].flat();
  const program = ["nsenter", `--net=/run/netns/${lan.namespace}`, "setpriv", "--pdeathsig", "KILL"];
  const disk = (id: string) => [
    ["-drive", `if=none,id=${id},file=${id}.raw,format=raw`],
    ["-device", `virtio-blk-pci,drive=${id}`],
  ];
  return new QemuMachine({
    spec: { name, machineId: randomBytes(16).toString("hex"), metadata: {} },
    directory,
    power: {
      async prepareBoot() {
        const { entry, ...firmware } = await decideDirectBoot(at("disk.raw"), at("kernels"));
        const vm = qemuArguments({
          acceleration,
          cpus: 1,
          memoryMiB: 768,
          firmware: { kind: "direct", ...firmware },
          disk: { file: at("disk.raw"), format: "raw" },
          fwCfg: { "opt/keelson/debug": at("debug") },
          extra: ["-rtc", `base=${(options.clock?.() ?? LONG_AGO).toISOString().slice(0, 19)}`, ...extra],
        });
        return {
          argv: [
            ...program,
            "qemu-system-x86_64",
            ...(config === undefined ? [] : disk("other").flat()),
            ...vm,
            ...(options.qemuArguments?.() ?? []),
            // Proxmox and libvirt use a CD-ROM drive.
            ...(config === undefined ? [] : ["-drive", "if=ide,file=cidata.iso,format=raw,media=cdrom"]),
          ],
          entry,
        };
      },
      async settle() {},
      async cut() {
        return { unflushedWrites: 0, lostWrites: 0, tornWrites: 0 };
      },
    },
    volatile: undefined,
    etcdUrl: urlOf(2379),
    fleetUrl: urlOf(49153),
    urlOf,
    bootTimeoutMs: scaled(BOOT_TIMEOUT_MS),
    onEvent: ({ what, detail }) => onEvent?.(what, detail),
  });
}

/** Runs a script with the root partition of a disk mounted. */
async function writeSettings(disk: string, script: string): Promise<void> {
  const mounted = `set -eu
mkdir "$0.mount"
mount -o "loop,offset=$(($(partx -g -n 4 -o START "$0") * 512))" "$0" "$0.mount"
etc=$(echo "$0.mount"/ostree/deploy/keelson/deploy/*/etc)
var=$0.mount/ostree/deploy/keelson/var
mkdir "$etc/keelson"
${script}
umount "$0.mount"`;
  await run(["unshare", "--mount", "sh", "-c", mounted, disk], { timeoutMs: scaled(60_000) });
  await rm(`${disk}.mount`, { recursive: true });
}

/** Makes a disc with a configuration, as `cloud-localds` does. */
async function makeConfigDisc(disc: string, name: string, config: string): Promise<void> {
  await writeFile(`${disc}.user-data`, config);
  await writeFile(`${disc}.meta-data`, `instance-id: ${name}\n`);
  const files = ["user-data", "meta-data"].map((file) => `${file}=${disc}.${file}`);
  await run(["xorrisofs", "-quiet", "-V", "cidata", "-J", "-r", "-o", disc, "-graft-points", ...files]);
}

/** Makes a disk as an installer of another Linux does: an ESP, and a root partition with a file system. */
export async function makeOtherDisk(disk: string): Promise<void> {
  const script = `set -eu
truncate -s 67M "$0"
printf 'label: gpt\\nstart=2048, size=65536, name=esp\\nsize=65536, name=root\\n' | sfdisk -q "$0"
mkfs.ext4 -q -F -E "offset=$((67584 * 512))" "$0" 32M`;
  await run(["sh", "-c", script, disk], { timeoutMs: scaled(60_000) });
}
