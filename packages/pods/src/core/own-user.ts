import { type ResolvedUser, resolveUser, type UserFiles, UserLookupError } from "@keelson/oci";
import * as z from "zod";

/** Fields of an app's plan. */
export const ownUserSchema = {
  /** Content of /etc/passwd and /etc/group, if the image's do not have the app's user or group. */
  userFiles: z.strictObject({ passwd: z.string().optional(), group: z.string().optional() }).optional(),
} as const;

/** Longest file of an image that gets an entry. The plan has its content. */
const LENGTH_MAX = 1024 * 1024;

/**
 * Gives a user and a group that the image does not know an entry in its /etc/passwd and /etc/group, as podman does. Programs such as ssh, git and Java
 * ask for the name of their user. An image without these files gets none.
 */
export function ownUserPlan(user: ResolvedUser, files: UserFiles): z.infer<z.ZodObject<typeof ownUserSchema>> {
  const passwd = withEntry(files.passwd, user.uid, `${user.uid}:*:${user.uid}:${user.gid}:container user:/:/bin/sh`);
  const group = withEntry(files.group, user.gid, `${user.gid}:x:${user.gid}:${user.uid}`);
  if (passwd === undefined && group === undefined) return {};
  return { userFiles: { ...(passwd === undefined ? {} : { passwd }), ...(group === undefined ? {} : { group }) } };
}

/**
 * Reports whether an image expects its entrypoint to add an unknown user to /etc/passwd, which it has made writable for that. Such an entrypoint,
 * like Airflow's, sets up the user's home directory only if it finds no entry.
 */
export function addsOwnUser(user: ResolvedUser, { passwd = "", passwdAccess }: UserFiles): boolean {
  if (passwdAccess === undefined || hasEntry(passwd, user.uid)) return false;
  const { uid, gid, mode } = passwdAccess;
  const writeBit = uid === user.uid ? 0o200 : gid === user.gid ? 0o020 : 0o002;
  return user.uid !== 0 && (mode & writeBit) !== 0;
}

/** Returns the home directory of an image's own user, unless that is root or unknown. */
export function findHome(user: string, files: UserFiles): string | undefined {
  try {
    const { uid, home } = resolveUser(user, files);
    return uid === 0 ? undefined : home;
  } catch (error) {
    if (error instanceof UserLookupError) return undefined;
    throw error;
  }
}

/** The ID is the third field in both files. */
const hasEntry = (text: string, id: number): boolean => new RegExp(`^[^:#][^:]*:[^:]*:0*${id}(:|$)`, "m").test(text);

/** Returns the file with another line, unless it has the ID already. */
function withEntry(text: string | undefined, id: number, line: string): string | undefined {
  if (text === undefined || text.length > LENGTH_MAX) return undefined;
  if (hasEntry(text, id)) return undefined;
  return `${text}${text === "" || text.endsWith("\n") ? "" : "\n"}${line}\n`;
}
