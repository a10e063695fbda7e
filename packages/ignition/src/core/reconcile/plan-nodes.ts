import { encodeDataUrl } from "../data-url.ts";
import { planOf, type Step } from "../plan.ts";
import { type Config, FILE, LINK, RESOURCE } from "../schema.ts";
import { complete } from "../shape.ts";
import { unitFiles, unitPath } from "../unit-files.ts";

/** A file, directory or link that a configuration puts on a machine. */
export type NodeStep = Extract<Step, { readonly does: "directory" | "file" | "link" }>;

const PUBLIC = 0o644;
const PRIVATE = 0o600;

/** Returns where the SSH keys of users are. */
export interface KeyFiles {
  /** @returns undefined if the user does not exist */
  keys(user: string): { readonly path: string; readonly uid: number; readonly gid: number } | undefined;
}

/**
 * Returns everything that a configuration puts into the file system, in the order in which it is written: also units and SSH keys, as the files
 * and links that they are.
 */
export function nodesOf(config: Config, keyFiles: KeyFiles): readonly NodeStep[] {
  const { units } = config.systemd;
  const keys = keyNodes(config, keyFiles).map(({ file }) => file);
  const files = [...unitFiles(units).map(({ path, text }) => textFile(path, text)), ...keys];
  const links = units
    .filter(({ mask }) => mask === true)
    .map(({ name }) => complete(LINK, { path: unitPath(name), target: "/dev/null", overwrite: true }));
  const taken = new Set([...files, ...links].map(({ path }) => path));
  const isFree = ({ path }: { readonly path: string }) => !taken.has(path);
  const storage = {
    ...config.storage,
    files: [...config.storage.files.filter(isFree), ...files],
    links: [...config.storage.links.filter(isFree), ...links],
  };
  return planOf({ ...config, storage }).filter(
    (step): step is NodeStep => step.does === "directory" || step.does === "file" || step.does === "link",
  );
}

/** Returns the files with the SSH keys of users. */
export function keyNodes({ passwd }: Config, keyFiles: KeyFiles): readonly Extract<NodeStep, { does: "file" }>[] {
  return passwd.users.flatMap(({ name, sshAuthorizedKeys, shouldExist }) => {
    const place = sshAuthorizedKeys.length === 0 || shouldExist === false ? undefined : keyFiles.keys(name);
    if (place === undefined) return [];
    const file = textFile(place.path, `${sshAuthorizedKeys.join("\n")}\n`);
    return [{ does: "file", file: { ...file, mode: PRIVATE, user: { id: place.uid }, group: { id: place.gid } } }];
  });
}

/** Returns the path of a node. */
export function pathOf(step: NodeStep): string {
  if (step.does === "directory") return step.directory.path;
  return step.does === "file" ? step.file.path : step.link.path;
}

function textFile(path: string, text: string) {
  const { source } = encodeDataUrl(new TextEncoder().encode(text), undefined);
  return complete(FILE, { path, mode: PUBLIC, overwrite: true, contents: complete(RESOURCE, { source }) });
}
