import { ESP_PATHS } from "@keelson/boot/core";
import { pathExists } from "@keelson/host/optional";
import { formatErrorChain } from "@keelson/types";
import { tool } from "./tool.ts";

const BOOT_LABEL = "Keelson OS";

/** Puts disks first in the boot order of this machine, or tells the operator to do that. */
export async function addBootEntries(disks: readonly string[], log: (message: string) => void): Promise<void> {
  const [what, entries] = disks.length === 1 ? ["the disk", "entry is"] : ["both disks", "entries are"];
  if (!(await pathExists("/sys/firmware/efi")))
    return log(`this machine uses a BIOS: put ${what} first in its boot order`);
  const loader = ESP_PATHS.uefiLoader.replaceAll("/", "\\");
  try {
    await tool(["efibootmgr", "--quiet", "--delete-bootnum", "--label", BOOT_LABEL], { check: false });
    // Each new entry becomes the first.
    for (const disk of disks.toReversed())
      await tool([
        "efibootmgr",
        "--quiet",
        "--create",
        "--disk",
        disk,
        "--part",
        "2",
        "--label",
        BOOT_LABEL,
        "--loader",
        loader,
      ]);
    log(`this machine uses UEFI: its first boot ${entries} ${BOOT_LABEL}`);
  } catch (error) {
    log(`UEFI took no boot entry, so choose ${what} in its setup: ${formatErrorChain(error)}`);
  }
}
