import { delimiter } from "node:path";
import { findOnPath } from "@keelson/host/search-path";
import { HostToolsError } from "./errors.ts";

/** Required programs and their Debian packages. */
export const BUILD_TOOLS: Readonly<Record<string, string>> = {
  mmdebstrap: "mmdebstrap",
  "dpkg-deb": "dpkg",
  "apt-get": "apt",
  "mkfs.ext4": "e2fsprogs",
  "mkfs.vfat": "dosfstools",
  mcopy: "mtools",
  "grub-mkimage": "grub-common grub-pc-bin",
  strip: "binutils",
  readelf: "binutils",
  xz: "xz-utils",
  chroot: "coreutils",
};

const SYSTEM_DIRS = ["/usr/sbin", "/sbin", "/usr/bin", "/bin"];

/** Returns the path of a program, also from the sbin directories that are missing in the PATH of users. */
export function findProgram(name: string, path = process.env["PATH"] ?? ""): string | undefined {
  return findOnPath(name, [path, ...SYSTEM_DIRS].join(delimiter));
}

/**
 * Returns why this host cannot build an image, in one line with a solution, or undefined. It only looks for programs and permissions, and starts
 * nothing.
 */
export function whyNotBuild(): string | undefined {
  if (process.platform !== "linux") return `an image is built on Linux, not on ${process.platform}`;
  const missing = Object.keys(BUILD_TOOLS).filter((name) => findProgram(name) === undefined);
  if (missing.length > 0) {
    const packages = [...new Set(missing.map((name) => BUILD_TOOLS[name]))].join(" ");
    return `${missing.join(", ")} not found: apt-get install ${packages} debian-archive-keyring`;
  }
  if (process.getuid?.() !== 0) return "building an image needs root (owners and device nodes of the root file system)";
  return undefined;
}

/** @throws {HostToolsError} when {@link whyNotBuild} has a reason. */
export function requireBuildHost(): void {
  const reason = whyNotBuild();
  if (reason !== undefined) throw new HostToolsError(reason);
}
