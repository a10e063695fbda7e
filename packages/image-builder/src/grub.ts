import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { ImageBuildError } from "./errors.ts";
import { SECTOR_BYTES } from "./gpt.ts";
import { runTool } from "./run-tool.ts";

/** Directory of Debian's grub-pc-bin on the build host. */
export const GRUB_DIRECTORY = "/usr/lib/grub/i386-pc";

/** Modules that `grub.cfg` needs. They are built in, since nodes have no module files. */
export const GRUB_MODULES =
  "biosdisk part_gpt fat linux boot loadenv test configfile normal echo sleep reboot serial terminal hashsum gcry_crc".split(
    " ",
  );

/** The number of disks on which GRUB looks for its script. */
const DISKS_MAX = 8;

/**
 * Returns the commands in GRUB's core image. If its own ESP is unreadable, GRUB tries those of the other disks, because
 * a BIOS often starts only its first disk. Without any ESP, as during an installation, it lets the BIOS try the next
 * device. `exit` is in the module minicmd.
 */
function embeddedConfig(espNumber: number): string {
  const start = "configfile $prefix/grub.cfg\n";
  const esps = Array.from({ length: DISKS_MAX }, (_, disk) => `hd${disk},gpt${espNumber}`);
  const others = esps.map((esp) => `set root=${esp}\nset prefix=(${esp})/grub\n${start}`);
  return `${start}${others.join("")}exit\n`;
}

/** Offsets in boot.img (grub/i386/pc/boot.h) and from the end of diskboot.img, where the block list grows downwards. */
const KERNEL_SECTOR_OFFSET = 0x5c;
const DRIVE_CHECK_OFFSET = 0x66;
const FIRST_BLOCKLIST_OFFSET = SECTOR_BYTES - 12;

/** GRUB for BIOS. */
export interface GrubImages {
  /** Code for the first sector of the disk. */
  readonly bootCode: Uint8Array;
  /** Content of the BIOS boot partition. */
  readonly core: Uint8Array;
}

/**
 * Builds GRUB for BIOS: the boot sector, and the core image, which reads `/grub/grub.cfg` on partition `espNumber` of its disk. `coreSector` is
 * the position of the core image. grub-install is not used, since it needs a device and would only set two numbers.
 */
export async function makeGrub(workDir: string, espNumber: number, coreSector: number): Promise<GrubImages> {
  const file = join(workDir, "grub-core.img");
  const config = join(workDir, "grub-embedded.cfg");
  await writeFile(config, embeddedConfig(espNumber));
  const args = ["-O", "i386-pc", "-d", GRUB_DIRECTORY, "-p", `(,gpt${espNumber})/grub`, "-c", config, "-o", file];
  await runTool(["grub-mkimage", ...args, ...GRUB_MODULES, "minicmd"]);
  const boot = await readFile(join(GRUB_DIRECTORY, "boot.img"));
  return {
    bootCode: patchBootSector(boot, coreSector),
    core: patchCore(await readFile(file), coreSector),
  };
}

/** Sets the position of the core image in the boot sector. */
export function patchBootSector(image: Uint8Array, coreSector: number): Uint8Array {
  if (image.length !== SECTOR_BYTES)
    throw new ImageBuildError(`boot.img has ${image.length} bytes, not ${SECTOR_BYTES}`);
  const sector = Buffer.from(image);
  sector.writeBigUInt64LE(BigInt(coreSector), KERNEL_SECTOR_OFFSET);
  // Enables the workaround for BIOSes that pass a wrong drive number, by replacing the jump over it.
  sector.writeUInt16LE(0x9090, DRIVE_CHECK_OFFSET);
  return sector;
}

/** Sets the position of the remaining sectors in the first sector of the core image. */
export function patchCore(image: Uint8Array, coreSector: number): Uint8Array {
  const core = Buffer.alloc(Math.ceil(image.length / SECTOR_BYTES) * SECTOR_BYTES);
  core.set(image);
  const rest = core.length / SECTOR_BYTES - 1;
  if (rest < 1 || rest > 0xffff) throw new ImageBuildError(`GRUB's core image has ${image.length} bytes`);
  core.writeBigUInt64LE(BigInt(coreSector + 1), FIRST_BLOCKLIST_OFFSET);
  core.writeUInt16LE(rest, FIRST_BLOCKLIST_OFFSET + 8);
  return core;
}
