import { closeSync, openSync, readSync } from "node:fs";
import { ErofsReader, findInLayers, type UserFiles } from "@keelson/oci";

/**
 * Reads a small file of an image, such as /etc/passwd, from the EROFS files of its layers, without mounting them. Symbolic links are resolved
 * within the image.
 *
 * @param layers paths of the layers' EROFS files, base first
 * @param path absolute, in the image
 * @returns undefined when the file is missing or is not a regular file
 * @throws LayerError when a layer is damaged or the file is larger than `bytesMax`
 */
export function readImageFile(layers: readonly string[], path: string, bytesMax = 1024 * 1024): Uint8Array | undefined {
  return findFile(layers, path, bytesMax)?.bytes;
}

function findFile(layers: readonly string[], path: string, bytesMax: number) {
  const handles: number[] = [];
  try {
    const readers = layers.map((layer) => {
      const handle = openSync(layer, "r");
      handles.push(handle);
      return new ErofsReader((offset, length) => {
        const buffer = new Uint8Array(length);
        return buffer.subarray(0, readSync(handle, buffer, 0, length, offset));
      });
    });
    const found = findInLayers(readers, path);
    if (found?.inode.kind !== "file") return undefined;
    const { uid, gid, mode } = found.inode;
    return { bytes: found.reader.content(found.inode, bytesMax), access: { uid, gid, mode } };
  } finally {
    for (const handle of handles) closeSync(handle);
  }
}

/** Maximum size of an image's /etc/passwd and /etc/group. */
const USER_FILE_BYTES_MAX = 16 * 1024 * 1024;

/** Reads an image's user and group names. Links are resolved within the image. */
export function readUserFiles(layers: readonly string[]): UserFiles {
  const [passwd, group] = ["/etc/passwd", "/etc/group"].map((path) => findFile(layers, path, USER_FILE_BYTES_MAX));
  const decode = (file: typeof passwd) => file && new TextDecoder().decode(file.bytes);
  return { passwd: decode(passwd), group: decode(group), passwdAccess: passwd?.access };
}
