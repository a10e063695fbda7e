import { formatBytes } from "@keelson/cli";
import { buildImage, defaultOutput, type ImageManifest, readManifest } from "@keelson/image-builder";
import { Command } from "commander";
import type { Io } from "../io.ts";
import { addSourceOptions, type SourceFlags, sourceOptions } from "./source.ts";

interface BuildFlags extends SourceFlags {
  output?: string;
  json?: boolean;
}

export function buildCommand(io: Io): Command {
  const command = new Command("build").summary("build the bootable image from Debian packages and this repository");
  return addSourceOptions(command)
    .option("--version <version>", "version of the image (default: from package.json and git)")
    .option("--output <dir>", "directory of the image (default: out/image)")
    .option("--json", "print the manifest as JSON")
    .action(async (flags: BuildFlags) => {
      const manifest = await buildImage({ ...(await sourceOptions(flags, io)), output: flags.output });
      const output = flags.output ?? defaultOutput(io.repository, flags.flavor);
      io.out(flags.json === true ? `${JSON.stringify(manifest, null, 2)}\n` : summary(manifest, output));
    });
}

export function manifestCommand(io: Io): Command {
  return new Command("manifest")
    .summary("print the packages and sizes of the built image")
    .option("--output <dir>", "directory of the image (default: out/image)")
    .option("--json", "print the manifest as JSON")
    .action(async (flags: { output?: string; json?: boolean }) => {
      const directory = flags.output ?? defaultOutput(io.repository);
      const manifest = await readManifest(directory);
      io.out(flags.json === true ? `${JSON.stringify(manifest, null, 2)}\n` : summary(manifest, directory));
    });
}

/** Formats the manifest as text. */
export function summary(manifest: ImageManifest, output: string): string {
  const { sizes } = manifest;
  return [
    `${manifest.name} ${manifest.version}: kernel ${manifest.kernel}, Node ${manifest.node}, ${manifest.packages} packages`,
    `root file system ${formatBytes(sizes.rootfsBytes)}, disk ${formatBytes(sizes.diskUsedBytes)} used, kernel ${formatBytes(sizes.kernelBytes)}, ` +
      `initramfs ${formatBytes(sizes.initramfsBytes)}, ${manifest.setuidFiles} setuid files`,
    `programs: ${manifest.programs.map((p) => p.name).join(" ")}`,
    `commit ${manifest.commit}`,
    `in ${output}, built in ${(manifest.buildMs / 1000).toFixed(1)} s. Next: osctl ${(manifest.flavor ?? "vm") === "vm" ? "run" : "image"}`,
    "",
  ].join("\n");
}
