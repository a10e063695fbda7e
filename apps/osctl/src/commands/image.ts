import { lstat } from "node:fs/promises";
import { resolve } from "node:path";
import { pathExists } from "@keelson/host/optional";
import { defaultOutput, type Flavor, flavored, ImageBuildError, pinImage, readManifest } from "@keelson/image-builder";
import { FORMATS, type Format, makeMedium } from "@keelson/install/media";
import { Command, Option } from "commander";
import type { Io } from "../io.ts";
import { keepOption } from "./install.ts";
import { readMachineFile } from "./machine-file.ts";
import { flavorOption } from "./source.ts";

interface ImageFlags {
  readonly format: Format;
  readonly flavor?: Flavor;
  readonly from?: string;
  readonly output?: string;
  readonly config?: string;
  readonly disk?: string;
  readonly keep?: readonly string[];
}

export function imageCommand(io: Io): Command {
  return new Command("image")
    .summary("write the built image as a disk for a hypervisor or cloud, as an ISO, or for PXE")
    .addOption(
      new Option("--format <name>", "iso and pxe start a live system with osctl install")
        .choices(FORMATS)
        .makeOptionMandatory(),
    )
    .addOption(flavorOption("metal for iso and pxe, else vm"))
    .option("--from <dir>", "directory of osctl build (default: that of the flavor)")
    .option("-o, --output <path>", "file, or directory for pxe (default: keelson-VERSION.FORMAT)")
    .option("--config <file>", "Butane or Ignition file to put inside")
    .option("--disk <choice>", "install on this disk without a question, as in osctl install")
    .addOption(keepOption())
    .action(async (flags: ImageFlags) => {
      const { format, disk, keep = [], flavor = format === "iso" || format === "pxe" ? "metal" : "vm" } = flags;
      const config = flags.config === undefined ? undefined : await readMachineFile(flags.config, io);
      const from = resolve(flags.from ?? defaultOutput(io.repository, flavor));
      if (!(await pathExists(from)))
        throw new ImageBuildError(`no image in ${from}: run osctl build --flavor ${flavor}`);
      // A build may replace the link meanwhile. A copy of the directory stays.
      await using pinned = (await lstat(from)).isSymbolicLink() ? await pinImage(from) : undefined;
      const image = pinned?.directory ?? from;
      const manifest = await readManifest(image);
      const {
        output = `${flavored(`keelson-${manifest.version}`, manifest.flavor)}.${format === "gce" ? "tar.gz" : format}`,
      } = flags;
      await makeMedium({
        image,
        format,
        output,
        config,
        disk,
        keep,
        log: (message) => io.err(`${message}\n`),
        signal: io.signal,
      });
      io.out(`${output}\n`);
      if (disk !== undefined) io.err(`Any machine that boots it loses the data on its disk ${disk}.\n`);
    });
}
