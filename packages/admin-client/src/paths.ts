/** Start of the path of each call of the admin API, as released. */
export const ADMIN_PATH = "/desk/v1/";

/** The calls that were released under another name. */
const RELEASED_NAMES = new Map([
  ["bootstrap", "found"],
  ["tls-mode", "door"],
]);

/** Returns the HTTP path of a call. */
export function callPath(name: string): string {
  return ADMIN_PATH + (RELEASED_NAMES.get(name) ?? name);
}
