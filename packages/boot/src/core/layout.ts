/** GPT names of the partitions, in disk order. */
export const PARTITION_NAMES = { bios: "bios", esp: "esp", bootlog: "keelson-bootlog", root: "root" } as const;
/** Name and label of the partition in which an installed machine finds its configuration. */
export const CONFIG_LABEL = "keelson-config";
/** Names of the system's partitions. Others on its disk have an operator's data. */
export const OWN_PARTITIONS: readonly string[] = [...Object.values(PARTITION_NAMES), CONFIG_LABEL];

/** Default number of boots of a trial before the last good entry boots again. */
export const TRIES_DEFAULT = 3;
/** Maximum number of tries: one digit, because GRUB's scripts have no arithmetic. */
export const TRIES_MAX = 9;

/** Absolute paths on the ESP. */
export const ESP_PATHS = {
  /** systemd-boot's entries (Boot Loader Specification type 1). */
  entries: "/loader/entries",
  loaderConf: "/loader/loader.conf",
  grub: "/grub",
  grubConfig: "/grub/grub.cfg",
  grubenv: "/grub/grubenv",
  /** Directory that has a subdirectory for each kernel with its initramfs, named by their checksum. */
  kernels: "/keelson",
  /** The program that UEFI firmware starts: shim, or systemd-boot on machines that were installed with it. */
  uefiLoader: "/EFI/BOOT/BOOTX64.EFI",
  /** The program that shim starts. */
  uefiGrub: "/EFI/BOOT/grubx64.efi",
  /** The script that Debian's signed GRUB reads. */
  uefiGrubConfig: "/EFI/debian/grub.cfg",
} as const;

/** Returns the paths of a kernel and its initramfs on the ESP. */
export function kernelPaths(bootcsum: string): { directory: string; kernel: string; initramfs: string } {
  const directory = `${ESP_PATHS.kernels}/${bootcsum}`;
  return { directory, kernel: `${directory}/vmlinuz`, initramfs: `${directory}/initramfs` };
}

/** Returns the path of the file with a kernel's checksum for GRUB. */
export function kernelCrcPath(bootcsum: string): string {
  return `${kernelPaths(bootcsum).kernel}.crc32`;
}

/** Returns the path of an entry's file for GRUB. */
export function grubEntryPath(id: string): string {
  return `${ESP_PATHS.grub}/${id}.cfg`;
}

/** Returns the value of the `ostree=` argument for a deployment. */
export function deploymentPath(deployment: string): string {
  return `${DEPLOYMENTS}/${deployment}`;
}
const DEPLOYMENTS = "/ostree/deploy/keelson/deploy";

/** Returns the deployment id in the value of an `ostree=` argument, or undefined if it has another form. */
export function deploymentOf(ostreeArgument: string): string | undefined {
  const prefix = `${DEPLOYMENTS}/`;
  const id = ostreeArgument.startsWith(prefix) ? ostreeArgument.slice(prefix.length) : "";
  return /^[0-9a-f]{64}\.\d{1,9}$/.test(id) ? id : undefined;
}
