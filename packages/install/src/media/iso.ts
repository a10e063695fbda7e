import { cp, mkdir, readFile, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { ESP_PATHS, UEFI_LOADERS_PATH, uefiGrubConfig } from "@keelson/boot";
import { imagePaths } from "@keelson/image-builder";
import { GRUB_DIRECTORY, GRUB_MODULES } from "@keelson/image-builder/internal";
import { type LiveSystem, prepareLive } from "./live.ts";
import { hostTool, type MediumOptions } from "./options.ts";

const ESP_TYPE = "C12A7328-F81F-11D2-BA4B-00A0C93EC93B";
const ESP_KIB = 8_192;

/** Writes one ISO for discs and sticks, for BIOS and UEFI, and returns its path. */
export async function writeIso(options: MediumOptions, work: string): Promise<string[]> {
  const live = await prepareLive(options);
  const { kernel, rootfs } = imagePaths(options.image);
  const payload = `/keelson/${live.checksum}.img`;
  const findMenu = `search --no-floppy --file --set=root ${payload}\nset prefix=($root)/boot\n`;
  const files = {
    [payload]: live.payload,
    "/boot/vmlinuz": await readFile(kernel),
    "/boot/initrd.img": live.initrd,
    "/boot/grub.cfg": menuOf(live),
    // The signed GRUB looks for this on the disc, or in the ESP of a stick.
    [ESP_PATHS.uefiGrubConfig]: `${findMenu}source $prefix/grub.cfg\n`,
    "../early.cfg": findMenu,
  };
  for (const [path, content] of Object.entries(files)) {
    await mkdir(dirname(join(work, "tree", path)), { recursive: true });
    await writeFile(join(work, "tree", path), content);
  }
  await cp(join(rootfs, UEFI_LOADERS_PATH), join(work, "tree", dirname(ESP_PATHS.uefiLoader)), { recursive: true });

  const here = { cwd: work, signal: options.signal };
  await hostTool("dosfstools", ["mkfs.vfat", "-C", "esp.img", String(ESP_KIB)], here);
  await hostTool("mtools", ["mcopy", "-s", "-i", "esp.img", "tree/EFI", "::/"], here);
  const grub = ["-O", "i386-pc-eltorito", "-p", "/boot", "-c", "early.cfg", "-o", "tree/boot/bios.img"];
  await hostTool("grub-common", ["grub-mkimage", ...grub, ...GRUB_MODULES, "iso9660", "search"], here);
  const layout = [
    ["-quiet", "-V", "KEELSON_LIVE", "-r", "-o", "iso"],
    ["--grub2-mbr", join(GRUB_DIRECTORY, "boot_hybrid.img")],
    ["-b", "boot/bios.img", "-no-emul-boot", "-boot-load-size", "4", "-boot-info-table", "--grub2-boot-info"],
    ["-append_partition", "2", ESP_TYPE, "esp.img", "-appended_part_as_gpt"],
    ["-eltorito-alt-boot", "-e", "--interval:appended_partition_2:all::", "-no-emul-boot"],
  ];
  await hostTool("xorriso", ["xorrisofs", ...layout.flat(), "tree"], here);
  return [join(work, "iso")];
}

/** A medium that has installed, and is still first in the boot order, starts the installed system. */
function menuOf({ version, kernelArguments, volumeId }: LiveSystem): string {
  const entry = (title: string, ...more: string[]) =>
    `menuentry '${title}' { linux /boot/vmlinuz ${[...kernelArguments, ...more].map((word) => `'${word}'`).join(" ")}; initrd /boot/initrd.img; }`;
  const automatic = [
    `if search --no-floppy --fs-uuid --set=installed ${volumeId}; then`,
    `menuentry 'The installed system' { set root=$installed\n${uefiGrubConfig()}}`,
    "else",
    entry(`Install Keelson OS ${version}: erases a disk without a question`, "keelson.install"),
    "fi",
  ];
  return [
    "set timeout=5",
    'if [ "$grub_platform" = pc ]; then if serial --unit=0 --speed=115200; then terminal_input --append serial; terminal_output --append serial; fi; fi',
    ...(volumeId === undefined ? [] : automatic),
    entry(`Keelson OS ${version}, live system`),
    "",
  ].join("\n");
}
