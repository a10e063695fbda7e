/** Boot method: `bios` is GRUB, also on UEFI firmware; `uefi` is systemd-boot; `direct` is a hypervisor that loads the kernel. */
export type Firmware = "bios" | "uefi" | "direct";

/** A boot entry: a deployment with its kernel. */
export interface BootEntry {
  /** `keelson-<number>`. */
  readonly id: string;
  /** Number of the entry; increases with each new one. Among good entries, systemd-boot boots the highest number. */
  readonly number: number;
  /** OS version, for display. */
  readonly version?: string;
  /** `<commit>.<serial>`. */
  readonly deployment: string;
  /** Checksum of kernel and initramfs, which names their directory on the ESP. */
  readonly bootcsum: string;
  /** Kernel command line with `ostree=` and `keelson.entry=`, but without `keelson.loader=`, which each loader's file adds. */
  readonly options: string;
}

/** An entry on trial. */
export interface Trial {
  readonly id: string;
  /** Number of tries left. At 0, the last good entry boots. */
  readonly triesLeft: number;
  readonly triesDone: number;
}

/** State of one boot loader. */
export interface LoaderView {
  /** Id of the last good entry. */
  readonly default: string | undefined;
  readonly trial?: Trial;
}

/** State on the ESP that determines what boots. */
export interface BootState {
  /** Sorted by number, ascending. */
  readonly entries: readonly BootEntry[];
  /** State of GRUB, which also applies to direct boots. */
  readonly grub: LoaderView;
  readonly systemdBoot: LoaderView;
}

/** Returns the loader state that applies to a boot method. */
export function viewOf(state: BootState, firmware: Firmware): LoaderView {
  return firmware === "uefi" ? state.systemdBoot : state.grub;
}
