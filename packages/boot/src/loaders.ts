import { X509Certificate } from "node:crypto";
import { mkdir, readFile, rm } from "node:fs/promises";
import { dirname, join } from "node:path";
import { createFile, syncPath } from "@keelson/host/files";
import { ignoreMissing, listOptional } from "@keelson/host/optional";
import { lazyLibc } from "@keelson/log/system";
import { BootStateError } from "./core/errors.ts";
import { ESP_PATHS } from "./core/layout.ts";

/** Directory of a deployment with shim and GRUB, under the names that they have on the ESP. */
export const UEFI_LOADERS_PATH = "usr/lib/keelson/uefi";
/** File beside them on the ESP, with the time of the version that they are from. */
const STAMP = "version";
const VARIABLES = "sys/firmware/efi/efivars";
const AT_FDCWD = -100;
const RENAME_EXCHANGE = 2;

const libc = lazyLibc(
  { renameat2: { arguments: ["i32", "string", "i32", "string", "u32"], return: "i32" } },
  (reason) => new BootStateError(reason),
);

/**
 * Replaces shim and GRUB on the ESP by those of the system at `root`, which must be marked good. Both change in one exchange of directories, as with
 * bootupd. They never go back, since a newer shim can have revoked the older ones. Returns whether they have changed.
 * @throws BootStateError with the old ones in place
 */
export async function updateLoaders(esp: string, root = "/"): Promise<boolean> {
  const current = join(esp, dirname(ESP_PATHS.uefiLoader));
  const next = join(current, "../NEXT");
  const [installed, wanted] = [await readFiles(current), await readFiles(join(root, UEFI_LOADERS_PATH))];
  // A machine that was installed with systemd-boot has no GRUB, and keeps its loader.
  if (wanted.keys().some((name) => !installed.has(name)) || hasAll(installed, wanted)) return false;
  const [, time = "0"] =
    /^KEELSON_SOURCE_TIME=(\d+)/m.exec(await readFile(join(root, "usr/lib/os-release"), "utf8")) ?? [];
  if (Number(time) <= Number(installed.get(STAMP)?.toString() ?? 0)) return false;
  for (const [name, program] of wanted) if (name.startsWith("BOOT")) await checkTrusted(program, root);

  const files = new Map([...installed, ...wanted, [STAMP, Buffer.from(time)]]);
  await rm(next, { recursive: true, force: true });
  await mkdir(next);
  for (const [name, content] of files) await createFile(join(next, name), content);
  await syncPath(dirname(next));
  if (!hasAll(await readFiles(next), files)) throw new BootStateError(`${next} reads back differently: check the disk`);
  if (libc().renameat2(AT_FDCWD, next, AT_FDCWD, current, RENAME_EXCHANGE) !== 0)
    throw new BootStateError(`cannot exchange ${next} and ${current}: errno ${libc().errno()}`);
  // The old files stay until the next change, so no power cut finds them reused.
  for (const path of [current, next, dirname(next)]) await syncPath(path);
  return true;
}

async function readFiles(directory: string): Promise<Map<string, Buffer>> {
  return new Map(
    await Array.fromAsync(
      await listOptional(directory),
      async (name) => [name, await readFile(join(directory, name))] as const,
    ),
  );
}

function hasAll(files: ReadonlyMap<string, Buffer>, wanted: ReadonlyMap<string, Buffer>): boolean {
  return wanted.entries().every(([name, content]) => files.get(name)?.equals(content));
}

/** Older firmware lacks Microsoft's CA of 2023, and would no longer boot. */
async function checkTrusted(shim: Buffer, root: string): Promise<void> {
  // A variable begins with four bytes of attributes.
  const variable = async (name: string) =>
    (await readFile(join(root, VARIABLES, name)).catch(ignoreMissing))?.subarray(4);
  if ((await variable("SecureBoot-8be4df61-93ca-11d2-aa0d-00e098032b8c"))?.[0] !== 1) return;
  const trusted = certificatesIn((await variable("db-d719b2cb-3d3a-4596-a3bc-dad00e67656f")) ?? Buffer.alloc(0));
  // The fifth data directory of a PE32+ file has the offset of its signatures.
  const start = shim.readUInt32LE(shim.readUInt32LE(0x3c) + 168);
  const signers = start === 0 ? [] : certificatesIn(shim.subarray(start));
  if (!signers.some((signer) => trusted.some((ca) => signer.checkIssued(ca))))
    throw new BootStateError("the firmware does not trust the CA of the new shim: update its Secure Boot keys");
}

/** Finds the certificates in signature lists or in PKCS #7, each of which begins with two sequences and its version. */
function certificatesIn(data: Buffer): X509Certificate[] {
  const starts = [...data.toString("hex").matchAll(/3082....3082....a003020102/g)]
    .map(({ index }) => index / 2)
    .filter(Number.isInteger);
  return starts.map((at) => new X509Certificate(data.subarray(at, at + 4 + data.readUInt16BE(at + 2))));
}
