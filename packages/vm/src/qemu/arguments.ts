import { tscArguments } from "./tsc.ts";

/** CPU virtualization: KVM or emulation (TCG). */
export type Acceleration = "kvm" | "tcg";

/**
 * Boot method of a VM. `direct`: QEMU loads the kernel. `bios`: SeaBIOS and the boot loader in the disk's MBR. `uefi`: OVMF, with the
 * machine's own variables.
 */
export type Firmware =
  | { readonly kind: "direct"; readonly kernel: string; readonly initramfs: string; readonly options?: string }
  | { readonly kind: "bios" }
  | { readonly kind: "uefi"; readonly code: string; readonly variables: string; readonly isSecure?: boolean };

/** Disk of a VM: a file, or the socket of an NBD server. With `snapshot`, writes to the file are discarded at the end. */
export type VmDisk =
  | { readonly file: string; readonly format: "qcow2" | "raw"; readonly snapshot?: boolean }
  | { readonly nbdSocket: string };

/** Configuration of a VM. */
export interface VmOptions {
  /** Default amd64. */
  readonly architecture?: "amd64" | "arm64";
  readonly acceleration: Acceleration;
  readonly cpus: number;
  readonly memoryMiB: number;
  readonly firmware: Firmware;
  /** Undefined if `extra` has the disks. */
  readonly disk: VmDisk | undefined;
  readonly machineId?: string | undefined;
  readonly hostname?: string | undefined;
  /** fw_cfg files: paths on the host by name. */
  readonly fwCfg?: Readonly<Record<string, string>>;
  /** Further arguments: serial port, network interfaces, sockets. */
  readonly extra?: readonly string[];
  /** Additional kernel arguments for direct boots. A boot loader has its own. */
  readonly kernelArguments?: readonly string[];
  /** Whether the console shows only errors and the boot report. Default true, because each line takes milliseconds. */
  readonly isQuiet?: boolean;
}

/**
 * A CPU model without features that are slow to emulate (AVX2 in glibc, `rep movsb`), and with RDRAND, so that the kernel's random numbers
 * are available early. A boot takes a third less CPU time than with `max`.
 */
const EMULATED_CPU = "qemu64,+rdrand,+ssse3,+sse4.1,+sse4.2,+popcnt,+cx16";

/**
 * Kernel arguments for emulated machines: no mitigations for speculative execution, no self-tests of ciphers, no security modules without
 * a policy. A boot takes 30 % fewer instructions. With `norandmaps` libraries keep their addresses, so QEMU does not translate them again
 * for each process: that saves another quarter of the time.
 */
const EMULATED_KERNEL = [
  "mitigations=off",
  "norandmaps",
  "lsm=landlock,yama,apparmor",
  "nowatchdog",
  "no_timer_check",
  "cryptomgr.notests",
];

/** Returns the machine's own kernel arguments, which do not depend on the image. */
export function machineArguments(options: Omit<VmOptions, "disk" | "firmware">): string[] {
  return [
    options.architecture === "arm64" ? "console=ttyAMA0" : "console=ttyS0",
    "panic=-1",
    ...(options.isQuiet === false ? ["systemd.show_status=1"] : ["quiet"]),
    ...(options.acceleration === "tcg" ? [...EMULATED_KERNEL, ...tscArguments()] : []),
    ...(options.machineId === undefined ? [] : [`systemd.machine_id=${options.machineId}`]),
    ...(options.hostname === undefined ? [] : [`systemd.hostname=${options.hostname}`]),
    ...(options.kernelArguments ?? []),
  ];
}

/** Returns the command line for a kernel that QEMU loads. */
export function kernelCommandLine(options: VmOptions): string {
  const entry = options.firmware.kind === "direct" ? options.firmware.options : undefined;
  const first = entry === undefined ? ["root=PARTLABEL=root"] : [...entry.split(" "), "keelson.loader=direct"];
  return [...new Set([...first, ...machineArguments(options)])].join(" ");
}

/** Returns QEMU's arguments. Doubles commas in paths, as QEMU's option syntax requires. */
export function qemuArguments(options: VmOptions): string[] {
  const isArm = options.architecture === "arm64";
  const tcg = options.acceleration === "tcg";
  return [
    ["-nodefaults", "-no-user-config"],
    ["-display", "none"],
    ["-machine", isArm ? "virt" : "q35,hpet=off,vmport=off"],
    ["-accel", tcg ? "tcg,thread=multi" : "kvm"],
    ["-cpu", tcg ? (isArm ? "cortex-a72" : EMULATED_CPU) : "host"],
    ["-smp", String(options.cpus)],
    ["-m", String(options.memoryMiB)],
    firmwareArguments(options),
    options.disk === undefined ? [] : diskArguments(options.disk),
    ...Object.entries(options.fwCfg ?? {}).map(([name, file]) => [
      "-fw_cfg",
      `name=${name},file=${escapeCommas(file)}`,
    ]),
    options.extra ?? [],
  ].flat();
}

function firmwareArguments(options: VmOptions): string[] {
  const { firmware, machineId } = options;
  // With a boot loader, the kernel does not get our command line. systemd takes the machine id from the firmware's UUID.
  const uuid = machineId === undefined ? [] : ["-uuid", uuidOf(machineId)];
  switch (firmware.kind) {
    case "direct":
      // End QEMU at a reset, so that the next start selects the kernel again.
      return [
        ["-no-reboot", "-kernel", firmware.kernel, "-initrd", firmware.initramfs],
        ["-append", kernelCommandLine(options)],
      ].flat();
    case "bios":
      return uuid;
    case "uefi":
      return [
        ["-drive", `if=pflash,unit=0,format=raw,readonly=on,file=${escapeCommas(firmware.code)}`],
        ["-drive", `if=pflash,unit=1,format=raw,file=${escapeCommas(firmware.variables)}`],
        firmware.isSecure === true
          ? ["-machine", "smm=on", "-global", "driver=cfi.pflash01,property=secure,value=on"]
          : [],
        uuid,
      ].flat();
  }
}

/**
 * Returns the arguments for the disk. Flushed writes must survive SIGKILL of QEMU, with which tests simulate a power cut. `cache=unsafe`
 * guarantees that: each write is in the host's page cache before the guest sees it as complete, qcow2 writes its tables at each flush, and
 * only the host's fsync is omitted, which matters only if the host crashes. Unlike on a real disk, unflushed writes survive too. To lose
 * them, QEMU passes writes and flushes to the NBD server of `disk/volatile-disk.ts`, which discards unflushed writes.
 */
function diskArguments(disk: VmDisk): string[] {
  const drive =
    "nbdSocket" in disk
      ? `driver=raw,file.driver=nbd,file.server.type=unix,file.server.path=${escapeCommas(disk.nbdSocket)},cache=writeback`
      : `file=${escapeCommas(disk.file)},format=${disk.format},cache=unsafe${disk.snapshot === true ? ",snapshot=on" : ""}`;
  return ["-drive", `if=none,id=root,${drive}`, "-device", "virtio-blk-pci,drive=root,bootindex=1"];
}

/** Doubles commas, as QEMU's option syntax requires. */
export function escapeCommas(path: string): string {
  return path.replaceAll(",", ",,");
}

function uuidOf(hex: string): string {
  return hex.replace(/^(.{8})(.{4})(.{4})(.{4})(.{12})$/, "$1-$2-$3-$4-$5");
}

/** Arguments for the serial console, QEMU's control socket, and the virtio ports for commands and for the journal. Paths are relative. */
export const CHANNEL_ARGUMENTS: readonly string[] = [
  ["-chardev", "file,id=console,path=console.log,append=on"],
  ["-serial", "chardev:console"],
  ["-qmp", "unix:qmp.sock,server=on,wait=off"],
  ["-device", "virtio-serial-pci"],
  ["-chardev", "socket,id=debug,path=debug.sock,server=on,wait=off"],
  ["-device", "virtserialport,chardev=debug,name=keelson.debug"],
  ["-chardev", "file,id=journal,path=journal.log,append=on"],
  ["-device", "virtserialport,chardev=journal,name=keelson.journal"],
].flat();
