// An image can declare a volume that the unit does not name. rkt keeps it in a directory of the unit, and names it after its mount point.

const SCRATCH = /^\/(?:tmp|run|dev|proc|sys|var\/(?:tmp|run|lock|cache|log))(?:\/|$)/;
/** The last part is neither `.` nor `..`, which would contain other volumes. */
const UNNAMED = /\/volumes\/\.units\/[^/]+\/(?!\.\.?$)([^/]+)$/;

/** Reports whether a path in a container holds only temporary files, such as `/tmp` and `/var/cache/nginx`. */
export function isScratchPath(path: string): boolean {
  return SCRATCH.test(path);
}

/** Returns the name of the directory for the unnamed volume at a mount point. */
export function nameUnnamedVolume(target: string): string {
  return encodeURIComponent(target.toWellFormed()).slice(-200);
}

/** Returns the directory of the machine in which a unit keeps the unnamed volume at a mount point. */
export function unnamedVolumePath(unit: string, target: string): string {
  return `/var/lib/rkt/volumes/.units/${unit.replace(/\.service$/, "")}/${nameUnnamedVolume(target)}`;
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
