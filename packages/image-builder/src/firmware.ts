import { hash } from "node:crypto";
import { lstat, readFile, readlink, realpath, rm } from "node:fs/promises";
import { dirname, join, matchesGlob, relative } from "node:path";
import { ignoreMissing, listOptional, pathExists } from "@keelson/host/optional";
import { type CpioEntry, encodeCpio } from "./cpio.ts";
import { entriesBelow } from "./entries.ts";
import { runTool } from "./run-tool.ts";

const FIRMWARE = "usr/lib/firmware";
/** Directories of microcode, by the name under which the kernel looks for it (Documentation/arch/x86/microcode). */
const MICROCODE = { AuthenticAMD: "amd-ucode", GenuineIntel: "intel-ucode" };

/** Returns the microcode in a root file system as the uncompressed archive with which an initramfs must begin. Empty if there is none. */
export async function packMicrocode(rootfs: string): Promise<Uint8Array> {
  const files: CpioEntry[] = [];
  for (const [vendor, name] of Object.entries(MICROCODE)) {
    const directory = join(rootfs, FIRMWARE, name);
    const contents = await Array.fromAsync(
      (await listOptional(directory)).filter((file) => !/\.asc$|README/.test(file)),
      (file) => readFile(join(directory, file)),
    );
    const updates = vendor === "GenuineIntel" ? contents.flatMap(splitIntel) : contents;
    // The files of several processors have the same update.
    const data = Buffer.concat([...new Map(updates.map((update) => [hash("sha256", update), update])).values()]);
    if (data.length > 0) files.push({ path: `kernel/x86/microcode/${vendor}.bin`, mode: 0o100644, data });
  }
  const directories = ["kernel", "kernel/x86", "kernel/x86/microcode"].map((path) => ({ path, mode: 0o040755 }));
  return files.length === 0 ? new Uint8Array() : encodeCpio([...directories, ...files]);
}

/** Each update has its size at offset 32. The oldest ones have 0 there, and 2,048 bytes. */
function splitIntel(file: Buffer): Buffer[] {
  if (file.length === 0) return [];
  const size = file.readUInt32LE(32) || 2_048;
  return [file.subarray(0, size), ...splitIntel(file.subarray(size))];
}

/** Removes the firmware that no module of a root file system names. */
export async function reduceFirmware(rootfs: string, kernelVersion: string): Promise<void> {
  const directory = join(await realpath(rootfs), FIRMWARE);
  if (!(await pathExists(directory))) return;
  const modules = ["find", `/usr/lib/modules/${kernelVersion}/kernel`, "-type", "f"];
  const named = new Set(
    (
      await runTool([
        "chroot",
        rootfs,
        ...modules,
        "-exec",
        "modinfo",
        "-k",
        kernelVersion,
        "-F",
        "firmware",
        "{}",
        "+",
      ])
    ).split("\n"),
  );
  const patterns = [...named].filter((name) => name.includes("*"));
  const files = (await entriesBelow(directory))
    .filter((entry) => !entry.isDirectory())
    .map(({ parentPath, name }) => relative(directory, join(parentPath, name)));
  const keep = new Set(
    files.filter((file) => named.has(file) || patterns.some((pattern) => matchesGlob(file, pattern))),
  );
  for (const file of keep) {
    const path = join(directory, file);
    if ((await lstat(path).catch(ignoreMissing))?.isSymbolicLink()) keep.add(join(dirname(file), await readlink(path)));
  }
  for (const file of files) if (!keep.has(file)) await rm(join(directory, file));
  await runTool(["find", directory, "-type", "d", "-empty", "-delete"]);
}
