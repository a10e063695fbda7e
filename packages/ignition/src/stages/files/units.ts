import { existsSync, lstatSync, readdirSync, readFileSync, readlinkSync } from "node:fs";
import { rm } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { syncPath } from "@keelson/host/files";
import type { ConfigUnit } from "../../core/schema.ts";
import { unitPath } from "../../core/unit-files.ts";
import type { Root } from "./root.ts";

const MASK = "/dev/null";
const UNIT_FOLDERS = ["/etc", "/run", "/usr/local/lib", "/usr/lib"];

/** Removes the links that mask units which are not masked, and those that start units which are switched off. */
export async function removeUnitLinks(root: Root, units: readonly ConfigUnit[]): Promise<void> {
  for (const { name, mask } of units) {
    const path = root.resolve(unitPath(name));
    if (mask === false && targetOf(path) === MASK) await remove(path);
  }
  const off = new Set(units.flatMap(({ name, enabled, mask }) => (enabled === false && mask !== true ? [name] : [])));
  // The set grows while it is read.
  for (const name of off) for (const other of installedWith(root, name)) off.add(other);
  const folder = dirname(root.resolve(unitPath("x")));
  if (off.size === 0 || !existsSync(folder)) return;
  for (const name of readdirSync(folder, { recursive: true, encoding: "utf8" })) {
    const path = join(folder, name);
    const target = targetOf(path);
    if (target === undefined || target === MASK) continue;
    if ([name, target].some((one) => off.has(basename(one)) || off.has(templateOf(basename(one))))) await remove(path);
  }
}

/** Returns the units that are switched on and off together with one, see `Also=` in systemd.unit(5). */
function installedWith(root: Root, name: string): readonly string[] {
  const paths = UNIT_FOLDERS.flatMap((folder) =>
    [name, templateOf(name)].map((one) => root.resolve(`${folder}/systemd/system/${one}`)),
  );
  const path = paths.find((one) => lstatSync(one, { throwIfNoEntry: false })?.isFile());
  if (path === undefined) return [];
  return [...readFileSync(path, "utf8").matchAll(/^\s*Also\s*=(.*)$/gm)].flatMap(([, names = ""]) =>
    names.split(/\s+/).filter((one) => one !== ""),
  );
}

const templateOf = (name: string): string => name.replace(/@.+(\.[^.]+)$/, "@$1");

const targetOf = (path: string): string | undefined =>
  lstatSync(path, { throwIfNoEntry: false })?.isSymbolicLink() === true ? readlinkSync(path) : undefined;

/** Removes a link, and the folder that it leaves empty. */
async function remove(path: string): Promise<void> {
  const folder = dirname(path);
  await rm(path);
  const isEmpty = basename(folder) !== "system" && readdirSync(folder).length === 0;
  if (isEmpty) await rm(folder, { recursive: true });
  await syncPath(isEmpty ? dirname(folder) : folder);
}
