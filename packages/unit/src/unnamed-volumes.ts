// An image can declare a volume that the unit does not name. rkt keeps it in a directory of the unit, and names it after its mount point.

const SCRATCH = /^\/(?:tmp|run|dev|proc|sys|var\/(?:tmp|run|lock|cache|log))(?:\/|$)/;
const UNNAMED = /\/volumes\/\.units\/[^/]+\/([^/]+)$/;

/** Reports whether a path in a container holds only temporary files, such as `/tmp` and `/var/cache/nginx`. */
export function isScratchPath(path: string): boolean {
  return SCRATCH.test(path);
}

/** Returns where a container mounts the unnamed volume in a directory of the machine. Returns undefined for any other directory. */
export function unnamedVolumeTarget(directory: string): string | undefined {
  const name = UNNAMED.exec(directory)?.[1];
  try {
    return name && decodeURIComponent(name);
  } catch {
    return name; // The name of a very long path has been cut in the middle of an escape.
  }
}
