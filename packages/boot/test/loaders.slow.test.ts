// Debian's shim, and the Secure Boot keys of Debian's OVMF.
import { hash } from "node:crypto";
import { existsSync } from "node:fs";
import { mkdir, readFile, writeFile } from "node:fs/promises";
import { dirname } from "node:path";
import { debianTree, type TempDir, tempDir } from "@keelson/testkit";
import { afterEach, beforeEach, expect, it } from "vitest";
import { UEFI_LOADERS_PATH, updateLoaders } from "../src/loaders.ts";

const KEYS = "/usr/share/OVMF/OVMF_VARS_4M";
const tree = await debianTree(["shim-signed"], "trixie");
let work: TempDir;

async function write(path: string, content: string | Uint8Array): Promise<void> {
  await mkdir(dirname(work.join(path)), { recursive: true });
  await writeFile(work.join(path), content);
}

async function updateTo(time: number, shim: string | Uint8Array = `shim ${time}`): Promise<boolean> {
  await write(`${UEFI_LOADERS_PATH}/BOOTX64.EFI`, shim);
  await write(`${UEFI_LOADERS_PATH}/grubx64.efi`, `grub ${time}`);
  await write("usr/lib/os-release", `KEELSON_SOURCE_TIME=${time}\n`);
  return await updateLoaders(work.path, work.path);
}

/** Computes the Authenticode hash, which leaves out the checksum, the signatures and their directory entry. */
function hashProgram(program: Buffer): Buffer {
  const header = program.readUInt32LE(0x3c);
  const ranges = [
    [0, header + 88],
    [header + 92, header + 168],
    [header + 176, program.readUInt32LE(header + 168)],
  ];
  return hash("sha256", Buffer.concat(ranges.map((range) => program.subarray(...range))), "buffer");
}

const installed = (name: string) => readFile(work.join("EFI/BOOT", name), "utf8");

beforeEach(async () => {
  work = await tempDir("loaders");
  await write("EFI/BOOT/BOOTX64.EFI", "shim 1");
});
afterEach(() => work[Symbol.asyncDispose]());

it("replaces both loaders once, also after an interrupted attempt, keeps other files, and never goes back", async () => {
  await write("EFI/BOOT/grubx64.efi", "grub 1");
  await write("EFI/BOOT/mmx64.efi", "the operator's");
  await write("EFI/NEXT/grubx64.efi", "gr");
  expect([await updateTo(1), await updateTo(3), await updateTo(3), await updateTo(2)]).toEqual([
    false,
    true,
    false,
    false,
  ]);
  expect(await Promise.all(["BOOTX64.EFI", "grubx64.efi", "mmx64.efi"].map(installed))).toEqual([
    "shim 3",
    "grub 3",
    "the operator's",
  ]);
});

it("leaves systemd-boot alone", async () => {
  expect(await updateTo(2)).toBe(false);
  expect(await installed("BOOTX64.EFI")).toBe("shim 1");
});

it.skipIf(!tree.ok || !existsSync(`${KEYS}.ms.fd`))("installs no shim that the firmware would refuse", async () => {
  const shim = await readFile(`${tree.ok ? tree.dir : ""}/usr/lib/shim/shimx64.efi.signed`);
  const trust = async (keys: string) =>
    write("sys/firmware/efi/efivars/db-d719b2cb-3d3a-4596-a3bc-dad00e67656f", await readFile(`${KEYS}.${keys}.fd`));
  await write("EFI/BOOT/grubx64.efi", "grub 1");
  await write("sys/firmware/efi/efivars/SecureBoot-8be4df61-93ca-11d2-aa0d-00e098032b8c", Uint8Array.of(6, 0, 0, 0, 1));
  await trust("snakeoil");
  await expect(updateTo(2, shim)).rejects.toThrow("does not trust the CA");
  expect(await installed("grubx64.efi")).toBe("grub 1");
  await trust("ms");
  const revoke = (list: Buffer) =>
    write("sys/firmware/efi/efivars/dbx-d719b2cb-3d3a-4596-a3bc-dad00e67656f", Buffer.concat([Buffer.alloc(4), list]));
  for (const list of [hashProgram(shim), await readFile(`${KEYS}.ms.fd`)]) {
    await revoke(list);
    await expect(updateTo(2, shim)).rejects.toThrow("dbx revokes the new BOOTX64.EFI");
  }
  await revoke(hash("sha256", "another program", "buffer"));
  expect(await updateTo(2, shim)).toBe(true);
});
