import { lstatSync } from "node:fs";
import { chmod, lchown } from "node:fs/promises";
import type { Owner } from "../../core/schema.ts";

/** Returns the numbers of an owner by name. */
export interface Owners {
  uid(name: string): number;
  gid(name: string): number;
}

/** The numbers of an owner. */
export interface Ids {
  readonly uid: number;
  readonly gid: number;
}

/** Returns the numbers of an owner. What the configuration does not name stays as it was, or is that of this process. */
export function ownerOf(
  { user, group }: { readonly user: Owner; readonly group: Owner },
  owners: Owners,
  known: Ids = { uid: process.getuid?.() ?? 0, gid: process.getgid?.() ?? 0 },
): Ids {
  return {
    uid: user.id ?? ((user.name ?? "") === "" ? known.uid : owners.uid(user.name ?? "")),
    gid: group.id ?? ((group.name ?? "") === "" ? known.gid : owners.gid(group.name ?? "")),
  };
}

/** Sets the owner and the permissions of a file or a directory. */
export async function setAccess(path: string, access: Ids & { readonly mode: number }): Promise<void> {
  // Before the mode, since a new owner clears the setuid and setgid bits.
  await setOwner(path, access);
  await chmod(path, access.mode);
}

/** Changes the owner if it is another one, so that a user can apply a configuration to a folder of its own. */
export async function setOwner(path: string, { uid, gid }: Ids): Promise<void> {
  const found = lstatSync(path);
  if (found.uid !== uid || found.gid !== gid) await lchown(path, uid, gid);
}
