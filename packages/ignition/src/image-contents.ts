import { existsSync, globSync, readFileSync, readlinkSync } from "node:fs";
import { basename, join } from "node:path";
import type { ImageContents } from "./core/image/contents.ts";
import { MASKED, MODULES, PROGRAMS, UNITS } from "./gen/image-contents.ts";

/** Reads what a root file system has, such as `out/image/rootfs`. */
export function readImageContents(root: string): ImageContents {
  const names = (pattern: string) => new Set(globSync(pattern, { cwd: root }).map((path) => basename(path)));
  const lists = globSync("usr/lib/modules/*/modules.{dep,builtin}", { cwd: root });
  const modules = lists.flatMap((list) => readFileSync(join(root, list), "utf8").match(/[\w-]+(?=\.ko\b)/g) ?? []);
  const programs = names("usr/{bin,sbin}/*");
  if (programs.size === 0) throw new Error(`${root} is no root file system: it has no usr/bin`);
  const masks = globSync("usr/lib/systemd/system/*", { cwd: root, withFileTypes: true }).filter(
    (entry) => entry.isSymbolicLink() && readlinkSync(join(root, "usr/lib/systemd/system", entry.name)) === "/dev/null",
  );
  return {
    programs,
    units: names("{usr/lib,etc}/systemd/system/*.{service,socket,timer,path,target}"),
    modules: new Set(modules.map((name) => name.replaceAll("-", "_"))),
    masked: new Set(masks.map(({ name }) => name)),
  };
}

/** Returns what this machine has if it runs Keelson OS, with its extensions. Elsewhere returns what the image of this version has. */
export function imageContents(): ImageContents {
  const release = "/usr/lib/os-release";
  if (existsSync(release) && /^ID=keelson$/m.test(readFileSync(release, "utf8"))) return readImageContents("/");
  const [programs, units, modules, masked] = [PROGRAMS, UNITS, MODULES, MASKED].map(
    (text) => new Set(text.trim().split(/\s+/)),
  );
  return { programs, units, modules, masked } as ImageContents;
}
