import {
  chmod,
  constants,
  copyFile,
  cp,
  lstat,
  mkdir,
  readdir,
  readFile,
  readlink,
  rm,
  stat,
  symlink,
  writeFile,
} from "node:fs/promises";
import { basename, dirname, join, relative } from "node:path";
import { UEFI_LOADERS_PATH } from "@keelson/boot";
import { ignoreMissing } from "@keelson/host/optional";
import { compileAppArmorProfile } from "./apparmor.ts";
import { BUILD_INFO_FILE, FACTS_DIRECTORY } from "./build-info.ts";
import { createAccounts } from "./create-accounts.ts";
import { entriesBelow } from "./entries.ts";
import { ImageBuildError } from "./errors.ts";
import { uefiLoaders } from "./esp.ts";
import { EXTENSIONS_DIRECTORY } from "./extension.ts";
import { KEYS_DIRECTORY, type TrustedKey } from "./keys.ts";
import { installLiveParts } from "./live.ts";
import type { Parts } from "./prepare.ts";
import type { Programs } from "./programs.ts";
import { runTool } from "./run-tool.ts";
import { formatSbom, nodeComponents, npmComponents, SBOM_FILE } from "./sbom.ts";

/**
 * Puts the root file system together from the base and the files of this repository. Existing files are replaced, never modified, since they can be
 * hard links to the base. A tree that outlives the build must be a `copy`: a user's `chown -R` of it would reach the cache, and all later images.
 */
export async function makeRootfs(parts: Parts, target: string, how: "copy" | "link"): Promise<void> {
  const { base, definition: d, progress } = parts;
  progress.step("put the root file system together");
  await runTool(["cp", "-a", how === "link" ? "--link" : "--reflink=auto", base.rootfs, target]);
  const generators = join(target, "usr/lib/systemd/system-generators");
  await keepOnly(generators, d.generators);
  await runTool(["mv", "-T", generators, join(target, "usr/lib/systemd/optional-generators")]);
  await keepOnly(join(target, "usr/lib/udev/rules.d"), d.udevRules);
  for (const overlay of d.overlays) await copyOverlay(overlay.source, join(target, overlay.target));
  await compileAppArmorProfile(base.directory, target);
  await installNode(target, parts.node.path);
  await installPrograms(target, parts.programs);
  await writeReplacing(join(target, "usr/lib/os-release"), osRelease(d.settings.name, parts.version, parts.epoch));
  await writeFacts(join(target, FACTS_DIRECTORY), parts);
  await mkdir(join(target, UEFI_LOADERS_PATH));
  for (const [name, file] of uefiLoaders(base, d.settings.architecture))
    await copyFile(file, join(target, UEFI_LOADERS_PATH, name));
  await installLiveParts(target, base, d);
  await installExtensions(target, parts.extensions);
  await maskUnits(target, d.masks);
  // Enables units at build time instead of at boot.
  await runTool(["chroot", target, "systemctl", "preset-all", "--preset-mode=full"]);
  await runTool([
    "find",
    target,
    "-xdev",
    "-newermt",
    `@${parts.epoch}`,
    "-exec",
    "touch",
    "-h",
    "-d",
    `@${parts.epoch}`,
    "{}",
    "+",
  ]);
  await installKeys(target, parts.trust);
  if (parts.overlay !== undefined) await overlayTree(parts.overlay, target);
  await createAccounts(target, d, parts.newAccounts, (text) => progress.detail(text));
}

async function writeFacts(
  directory: string,
  { base, info, node, programs, definition, version }: Parts,
): Promise<void> {
  await writeReplacing(join(directory, "packages.json"), `${JSON.stringify(base.lock, null, 2)}\n`);
  await writeReplacing(join(directory, BUILD_INFO_FILE), `${JSON.stringify(info, null, 2)}\n`);
  const components = [...base.components, ...nodeComponents(node.version), ...npmComponents(programs.bundles)];
  await writeReplacing(join(directory, SBOM_FILE), formatSbom({ name: definition.settings.name, version }, components));
}

async function installExtensions(rootfs: string, files: readonly string[]): Promise<void> {
  for (const file of files) {
    const target = join(rootfs, EXTENSIONS_DIRECTORY, basename(file));
    await mkdir(dirname(target), { recursive: true });
    await copyFile(file, target, constants.COPYFILE_FICLONE);
    await chmod(target, 0o644);
  }
}

async function installKeys(rootfs: string, keys: readonly TrustedKey[]): Promise<void> {
  const directory = join(rootfs, KEYS_DIRECTORY);
  await mkdir(directory, { recursive: true });
  for (const { name, text } of keys) await writeFile(join(directory, name), text, { mode: 0o644 });
}

/** Returns the content of /usr/lib/os-release. `epoch` is the time of the source, for the check of the clock. */
export function osRelease(name: string, version: string, epoch: number): string {
  return [
    'NAME="Keelson OS"',
    `ID=${name}`,
    "ID_LIKE=debian",
    `VERSION_ID=${version}`,
    `IMAGE_ID=${name}`,
    `IMAGE_VERSION=${version}`,
    `PRETTY_NAME="Keelson OS ${version}"`,
    'ANSI_COLOR="0;36"',
    `KEELSON_SOURCE_TIME=${epoch}`,
    "",
  ].join("\n");
}

async function writeReplacing(path: string, content: string, mode = 0o644): Promise<void> {
  await mkdir(dirname(path), { recursive: true });
  await rm(path, { force: true });
  await writeFile(path, content, { mode });
  await chmod(path, mode);
}

/** Copies files of this repository with owner root, mode 0755 for directories and executables, and 0644 for other files. */
async function copyOverlay(source: string, target: string): Promise<void> {
  // image/rootfs has a link at the earlier place of the scripts that start containers. Their own overlay replaces it.
  const found = await lstat(target).catch(ignoreMissing);
  if (found?.isSymbolicLink() === true) await rm(target);
  for (const entry of await entriesBelow(source)) {
    const path = join(entry.parentPath, entry.name);
    if (entry.isSymbolicLink()) {
      await rm(join(target, relative(source, path)), { force: true });
      await symlink(await readlink(path), join(target, relative(source, path)));
    }
    if (!entry.isFile()) continue;
    const executable = ((await stat(path)).mode & 0o100) !== 0;
    await writeReplacing(
      join(target, relative(source, path)),
      await readFile(path, "utf8"),
      executable ? 0o755 : 0o644,
    );
  }
}

/** Adds Node to a root file system, where the wrappers of {@link installPrograms} expect it. */
export async function installNode(target: string, node: string): Promise<void> {
  const lib = join(target, "usr/lib/keelson");
  await mkdir(lib, { recursive: true });
  // Not a link: builds change the file's times, which ends a dpkg-deb that reads it for another build.
  await copyFile(node, join(lib, "node"), constants.COPYFILE_FICLONE);
  await chmod(join(lib, "node"), 0o755);
}

/** Adds programs to a root file system: bundles in /usr/lib/keelson, and wrappers in /usr/bin. */
export async function installPrograms(
  target: string,
  { bundles, folders }: Pick<Programs, "bundles" | "folders">,
): Promise<void> {
  const lib = join(target, "usr/lib/keelson");
  for (const { name, file } of bundles) {
    await writeReplacing(join(lib, `${name}.mjs`), await readFile(file, "utf8"));
    await writeReplacing(
      join(target, "usr/bin", name),
      `#!/bin/sh\nexec /usr/lib/keelson/node /usr/lib/keelson/${name}.mjs "$@"\n`,
      0o755,
    );
  }
  for (const folder of folders) {
    await cp(folder, join(lib, basename(folder)), { recursive: true });
  }
}

async function maskUnits(target: string, units: readonly string[]): Promise<void> {
  const dir = join(target, "usr/lib/systemd/system");
  for (const unit of units) {
    await rm(join(dir, unit), { force: true });
    await symlink("/dev/null", join(dir, unit));
  }
  // Removes links to masked units in .wants directories, which systemd would report at every boot.
  const masked = new Set(units);
  for (const entry of await entriesBelow(dir)) {
    if (entry.isSymbolicLink() && entry.parentPath.endsWith(".wants") && masked.has(entry.name)) {
      await rm(join(entry.parentPath, entry.name));
    }
  }
}

async function keepOnly(directory: string, names: readonly string[]): Promise<void> {
  const present = await readdir(directory);
  const absent = names.filter((name) => !present.includes(name));
  if (absent.length > 0)
    throw new ImageBuildError(`${directory} lacks ${absent.join(", ")}, which image/ wants to keep`);
  for (const name of present) if (!names.includes(name)) await rm(join(directory, name));
}

/** Copies the files of a directory over a tree, with their links and modes. Existing files are replaced, never modified. */
async function overlayTree(source: string, target: string): Promise<void> {
  await mkdir(target, { recursive: true });
  for (const entry of await readdir(source, { withFileTypes: true })) {
    const [from, to] = [join(source, entry.name), join(target, entry.name)];
    const there = await lstat(to).catch(ignoreMissing);
    if (entry.isDirectory() && there?.isSymbolicLink() !== true) {
      await overlayTree(from, to);
      continue;
    }
    if (there !== undefined && !there.isDirectory()) await rm(to);
    await mkdir(dirname(to), { recursive: true });
    await runTool(["cp", "-a", "--no-target-directory", from, to]);
  }
}
