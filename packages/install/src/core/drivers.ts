// Whether an image has the drivers for a machine's devices.

/**
 * Defines the shell function `driver_of`, which takes a device's directory in /sys. It prints the name of the device
 * and the driver of its controller.
 */
export const DRIVER_OF = `driver_of() {
  name=
  at=$(readlink -f "$1/device")
  while [ "$(dirname "$at")" != / ] && [ -d "$at" ]; do
    name=$(basename "$(readlink "$at/driver/module" || readlink "$at/driver")")
    case $name in '' | sd | sd_mod) at=$(dirname "$at") ;; *) break ;; esac
  done
  [ ! -e "$1/device" ] || echo "$(basename "$1") $name"
}`;

/** The modules of drivers that another kernel has built in, or has from the manufacturer. */
const MODULES: Readonly<Record<string, string>> = {
  vbd: "xen_blkfront",
  vif: "xen_netfront",
  storvsc: "hv_storvsc",
  netvsc: "hv_netvsc",
  mmcblk: "mmc_block",
  r8125: "r8169",
  r8168: "r8169",
};

/** Reports whether one of these modules is the given driver. */
export function hasDriver(modules: readonly string[], driver: string): boolean {
  const name = driver.replaceAll("-", "_");
  return modules.includes(MODULES[name] ?? name);
}
