import type { Stats } from "node:fs";

/**
 * Returns the `UID:GID` that a sent file gets on the machine, or undefined if the container could not be sure to read it.
 *
 * An owner that somebody has chosen with chown is kept, as with Compose. But the ID of the person who deploys means nothing on a server, so that person's
 * files go to the user of the container.
 *
 * @param user the container's user; empty for root, and undefined if the image is unknown
 */
export function chooseOwner(
  { uid, gid }: Pick<Stats, "uid" | "gid">,
  user: string | undefined,
  ownUid = process.getuid?.(),
): string | undefined {
  if (uid !== (ownUid ?? uid) && uid !== 0) return `${uid}:${gid}`;
  if (isRoot(user)) return `${uid}:${gid}`;
  const [, userId, groupId = "0"] = /^(\d+)(?::(\d+))?$/.exec(user ?? "") ?? [];
  return userId && `${userId}:${groupId}`;
}

/** Returns the `UID:GID` of a directory to which a container writes. */
export function chooseDirectoryOwner(
  found: Pick<Stats, "uid" | "gid">,
  user: string | undefined,
  ownUid = process.getuid?.(),
): string {
  // root can write anyway, and the owner must not change with the person who deploys, or each of them would restart the service.
  if (found.uid === ownUid && isRoot(user ?? "")) return "0:0";
  return chooseOwner(found, user, ownUid) ?? `${found.uid}:${found.gid}`;
}

/** Reports whether a directory must stay writable for everybody, as after `chmod 777`, because the ID of the container's user is not known. */
export const needsOpenMode = (mode: number, user = ""): boolean =>
  (mode & 0o002) !== 0 && !isRoot(user) && !/^\d+(?::\d+)?$/.test(user);

/**
 * Reports whether somebody has let a particular group write to a file. For the group of the person who deploys, that is
 * usually just the effect of the umask 002, which root does not have.
 */
export function isSharedWithGroup({ gid, mode }: Pick<Stats, "gid" | "mode">, ownGid = process.getgid?.()): boolean {
  return (mode & 0o022) === 0o020 && (gid !== ownGid || gid === 0);
}

/** Reports whether the user of a container is known to be root. */
export const isRoot = (user: string | undefined): boolean => user !== undefined && /^(?:|root|0)(?::|$)/.test(user);
