import { join } from "node:path";
import { argumentOf } from "@keelson/boot/core";
import { readKernelFile } from "@keelson/host/proc";
import { CLOUDS } from "../core/clouds.ts";

const DMI = ["sys_vendor", "product_name", "chassis_asset_tag"];
/** Flatcar's names. */
const ALIASES: Readonly<Record<string, string>> = { ec2: "aws", gce: "gcp" };

/** Returns the value of an argument on the kernel command line. */
export function kernelArgument(root: string, name: string): string | undefined {
  return argumentOf(readKernelFile(join(root, "proc/cmdline")), name);
}

/** Returns the platform of `ignition.platform.id=`, else the cloud or `vmware` if the firmware names it. */
export function platformOf(root: string): string | undefined {
  const given = kernelArgument(root, "ignition.platform.id");
  if (given) return ALIASES[given] ?? given;
  const names = DMI.map((name) => readKernelFile(join(root, "sys/class/dmi/id", name)).trim());
  const named = [...CLOUDS, { name: "vmware", firmware: /^VMware/ }].find(({ firmware }) =>
    names.some((name) => firmware.test(name)),
  );
  return named?.name ?? (isEc2OnXen(root) ? "aws" : undefined);
}

/** Older types of EC2 name only Xen as their vendor. Their UUID begins with `ec2`, in either byte order. */
function isEc2OnXen(root: string): boolean {
  const read = (path: string) =>
    readKernelFile(join(root, "sys", path))
      .trim()
      .toLowerCase();
  if (read("hypervisor/uuid").startsWith("ec2")) return true;
  if (read("class/dmi/id/sys_vendor") !== "xen") return false;
  return (
    read("class/dmi/id/bios_version").includes("amazon") || /^(?:ec2|....2.ec-)/.test(read("class/dmi/id/product_uuid"))
  );
}
