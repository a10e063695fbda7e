import { mkdir, readFile, rm } from "node:fs/promises";
import { dirname, join } from "node:path";
import { createFile, syncPath } from "@keelson/host/files";
import { listOptional } from "@keelson/host/optional";
import { lazyLibc } from "@keelson/log/system";
import { BootStateError } from "./core/errors.ts";
import { ESP_PATHS } from "./core/layout.ts";
import { checkSecureBoot } from "./secure-boot.ts";

/** Directory of a deployment with shim and GRUB, under the names that they have on the ESP. */
export const UEFI_LOADERS_PATH = "usr/lib/keelson/uefi";
/** File beside them on the ESP, with the time of the version that they are from. */
const LOADER_STAMP = "version";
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
  if (Number(time) <= Number(installed.get(LOADER_STAMP)?.toString() ?? 0)) return false;
  await checkSecureBoot(wanted, root);

  const files = new Map([...installed, ...wanted, [LOADER_STAMP, Buffer.from(time)]]);
  await rm(next, { recursive: true, force: true });
  await mkdir(next);
  for (const [name, content] of files) await createFile(join(next, name), content);
  await syncPath(dirname(next));
  if (!hasAll(await readFiles(next), files)) throw new BootStateError(`${next} reads back differently: check the disk`);
  await exchange(next, current);
  return true;
}

/**
 * Swaps two names of a directory durably. The old files stay until the next change, so their blocks have not been
 * reused if a power cut undoes the swap.
 */
export async function exchange(next: string, current: string): Promise<void> {
  if (libc().renameat2(AT_FDCWD, next, AT_FDCWD, current, RENAME_EXCHANGE) !== 0)
    throw new BootStateError(`cannot exchange ${next} and ${current}: errno ${libc().errno()}`);
  for (const path of [current, next, dirname(next)]) await syncPath(path);
}

/** Returns the shim and the GRUB of the running system, by their names. */
export const readOwnLoaders = (): Promise<ReadonlyMap<string, Uint8Array>> => readFiles(`/${UEFI_LOADERS_PATH}`);

/** Reports whether an ESP has the shim and the GRUB of the running system. */
export async function hasOwnLoaders(esp: string): Promise<boolean> {
  return hasAll(await readFiles(join(esp, dirname(ESP_PATHS.uefiLoader))), await readFiles(`/${UEFI_LOADERS_PATH}`));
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
