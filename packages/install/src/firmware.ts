import { rm, writeFile } from "node:fs/promises";
import { ESP_PATHS } from "@keelson/boot/core";
import { pathExists } from "@keelson/host/optional";
import { markActive } from "@keelson/ignition";
import { formatErrorChain } from "@keelson/types";
import { type BiosDisk, checkBiosOrder } from "./core/bios.ts";
import { BOOT_LABEL, type BootEntry, type BootMenu, parseBootMenu, placeEntries } from "./core/boot-order.ts";
import { InstallError } from "./core/errors.ts";
import { isBootableByBios, isInstaller } from "./disks.ts";
import { tool } from "./tool.ts";

const EFI = "/sys/firmware/efi";
/** The vendor of the variables that the UEFI specification defines. */
const GLOBAL_GUID = "8be4df61-93ca-11d2-aa0d-00e098032b8c";
const ESP_NUMBER = 2;
/** A boot entry that is inactive and leads nowhere, as efivarfs expects it. */
const TRIAL_ENTRY = Buffer.concat([
  // The variable is non-volatile, and visible at boot and at run time.
  Buffer.of(7, 0, 0, 0),
  // The entry has no attributes, and a device path of four bytes.
  Buffer.of(0, 0, 0, 0, 4, 0),
  Buffer.from(`${BOOT_LABEL}\0`, "utf16le"),
  // The device path has only its end.
  Buffer.of(0x7f, 0xff, 4, 0),
]);

const readBootMenu = async (): Promise<BootMenu> => parseBootMenu(await tool(["efibootmgr", "--verbose"]));

/** Finds out whether this machine's firmware will start the new system, and returns warnings. @throws {InstallError} */
export async function checkFirmware(disks: readonly Omit<BiosDisk, "hasBootCode">[]): Promise<string[]> {
  if (await pathExists(EFI)) return await tryBootEntry();
  const candidates = disks.filter(({ disk, fate }) => fate === "system" || !isInstaller(disk));
  return checkBiosOrder(
    await Array.fromAsync(candidates, async (each) => ({ ...each, hasBootCode: await isBootableByBios(each.disk) })),
  );
}

/**
 * Has the firmware store a boot entry and delete it again, and returns a warning if that fails. efibootmgr cannot make
 * this entry, because it needs a partition that does not exist yet.
 */
async function tryBootEntry(): Promise<string[]> {
  try {
    const id = findFreeId(await readBootMenu());
    const variable = `${EFI}/efivars/Boot${id}-${GLOBAL_GUID}`;
    try {
      await writeFile(variable, TRIAL_ENTRY);
      const { entries } = await readBootMenu();
      if (!entries.some((entry) => entry.id === id)) throw new InstallError("the firmware has dropped the entry");
    } finally {
      await rm(variable, { force: true });
    }
    return [];
  } catch (error) {
    return [
      `UEFI accepts no boot entry, so you may have to choose the disk in the firmware's setup: ${formatErrorChain(error)}`,
    ];
  }
}

function findFreeId({ entries }: BootMenu): string {
  for (let number = 0; ; number++) {
    const id = number.toString(16).toUpperCase().padStart(4, "0");
    if (!entries.some((entry) => entry.id === id)) return id;
  }
}

/** Puts disks before all other disks in the boot order of this machine, or tells the operator to do that. */
export async function addBootEntries(disks: readonly string[], log: (message: string) => void): Promise<void> {
  const what = disks.length === 1 ? "the disk" : "both disks";
  if (!(await pathExists(EFI))) {
    // Only a BIOS gets this flag, because some UEFI firmware ignores the GPT of a disk that has it.
    for (const disk of disks) await markActive(disk);
    return log(`this machine uses a BIOS: put ${what} before any other disk in its boot order`);
  }
  try {
    const [first] = await replaceEntries(disks);
    log(
      `this machine uses UEFI: it starts ${BOOT_LABEL} ${first?.label === BOOT_LABEL ? "first" : "after trying the network"}`,
    );
  } catch (error) {
    log(`warning: UEFI took no boot entry, so choose ${what} in the firmware's setup: ${formatErrorChain(error)}`);
  }
}

/** Deletes the earlier entries last, so that a failure leaves them in force. Returns the new boot order. */
async function replaceEntries(disks: readonly string[]): Promise<BootEntry[]> {
  const before = await readBootMenu();
  const added = await Array.fromAsync(disks, createEntry);
  const order = placeEntries(before.order, added);
  await tool(["efibootmgr", "--quiet", "--bootorder", order.map(({ id }) => id).join()]);
  for (const { id } of before.entries.filter(({ label }) => label === BOOT_LABEL))
    await tool(["efibootmgr", "--quiet", "--delete-bootnum", "--bootnum", id]);
  return order;
}

/** Creates an entry that is not in the boot order yet. */
async function createEntry(disk: string): Promise<BootEntry> {
  const taken = (await readBootMenu()).entries.map(({ id }) => id);
  const place = ["--disk", disk, "--part", String(ESP_NUMBER), "--loader", ESP_PATHS.uefiLoader.replaceAll("/", "\\")];
  await tool(["efibootmgr", "--quiet", "--create-only", "--label", BOOT_LABEL, ...place]);
  const entry = (await readBootMenu()).entries.find(({ id }) => !taken.includes(id));
  if (entry === undefined) throw new InstallError("the firmware has dropped the entry");
  return entry;
}
