import type { ErofsReader } from "@keelson/oci";
import { hostId, type UserNamespace } from "./user-namespace.ts";

type Layer = Pick<ErofsReader, "root" | "inode" | "entries">;

interface UnmappedFile {
  readonly path: string;
  readonly uid: number;
  readonly gid: number;
}

/** Returns a file of an image whose owner or group does not exist in a user namespace. `layers` begin with the base. */
export function findUnmappedFile(layers: readonly Layer[], { uids, gids }: UserNamespace): UnmappedFile | undefined {
  /** Whether each path of the higher layers is a directory. Anything else, including the mark of a deletion, hides all that lies below it. */
  const higher = new Map<string, boolean>();
  for (const layer of layers.toReversed()) {
    const directories = [{ path: "", inode: layer.root() }];
    for (const directory of directories) {
      for (const { name, inodeOffset } of layer.entries(directory.inode)) {
        const [path, inode] = [`${directory.path}/${name}`, layer.inode(inodeOffset)];
        const { uid, gid, kind } = inode;
        if (!higher.has(path)) {
          if (hostId(uids, uid) === undefined || hostId(gids, gid) === undefined) return { path, uid, gid };
          higher.set(path, kind === "directory");
        }
        if (kind === "directory" && higher.get(path) === true) directories.push({ path, inode });
      }
    }
  }
  return undefined;
}
