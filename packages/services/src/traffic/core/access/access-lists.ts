// Compares access lists. Two networks either nest or have nothing in common.
import { ACCESS_KINDS, type Access, type AccessKind } from "@keelson/proxy/core";

/** A list cannot be empty, but no client has this address. */
const NOBODY = "0.0.0.0/32";
/** The list of a path that admits all addresses, whatever it would inherit. */
export const EVERYWHERE: readonly string[] = ["0.0.0.0/0", "::/0"];

const formatBits = (value: number, width: number): string => value.toString(2).padStart(width, "0");
const spellIpv4 = (address: string): string =>
  address
    .split(".")
    .map((part) => formatBits(Number(part), 8))
    .join("");

function spellIpv6(address: string): string {
  const spellGroup = (group: string) =>
    group.includes(".") ? spellIpv4(group) : formatBits(Number.parseInt(group, 16), 16);
  const [head = "", tail = ""] = address
    .split("::")
    .map((half) => (half.match(/[^:]+/g) ?? []).map(spellGroup).join(""));
  return head.padEnd(128 - tail.length, "0") + tail;
}

/** Returns the family of a network, followed by the bits that its addresses share. */
function spellPrefix(network: string): string {
  const [address = "", length] = network.split("/");
  const [family, bits] = address.includes(":") ? ["6", spellIpv6(address)] : ["4", spellIpv4(address)];
  return family + bits.slice(0, length === undefined ? undefined : Number(length));
}

/** Reports whether all addresses of a network are in one of the `outer` networks. */
export const isCovered = (network: string, outer: readonly string[]): boolean =>
  outer.some((one) => spellPrefix(network).startsWith(spellPrefix(one)));

/** Returns the networks whose addresses are in both lists. */
export const intersectNetworks = (a: readonly string[], b: readonly string[]): string[] => [
  ...a.filter((one) => isCovered(one, b)),
  ...b.filter((one) => isCovered(one, a) && !a.some((other) => isCovered(one, [other]) && isCovered(other, b))),
];

/** Returns the lists that admit only clients whom both admit. If no client would be left, the list in force stays as it is. */
export function intersectAccess(wanted: Access, inForce: Access): Access {
  const combine = <T>(own: readonly T[] | undefined, now: readonly T[] | undefined, both: () => readonly T[]) => {
    if (own === undefined || now === undefined) return own ?? now;
    return both().length > 0 ? both() : now;
  };
  const [users = [], networks = []] = [wanted.logins?.map(({ user }) => user), wanted.allowedClients];
  const [logins = [], allowed = []] = [inForce.logins, inForce.allowedClients];
  return {
    // A password that was changed stays changed, like a secret.
    logins: combine(wanted.logins, inForce.logins, () => logins.filter(({ user }) => users.includes(user))),
    allowedClients: combine(wanted.allowedClients, inForce.allowedClients, () => intersectNetworks(networks, allowed)),
  };
}

/** Reports whether one list admits a client whom the list in force refuses. */
export function isWider(wanted: Access, inForce: Access, kind: AccessKind): boolean {
  if (inForce[kind] === undefined || wanted[kind] === undefined) return inForce[kind] !== undefined;
  const { logins = [], allowedClients = [] } = inForce;
  return kind === "logins"
    ? wanted.logins?.some(({ user, hash }) => !logins.some((one) => one.user === user && one.hash === hash)) === true
    : wanted.allowedClients?.some((network) => network !== NOBODY && !isCovered(network, allowedClients)) === true;
}

export const exceeds = (access: Access, limit: Access): boolean =>
  ACCESS_KINDS.some((kind) => isWider(access, limit, kind));

export const isSameAccess = (a: Access, b: Access): boolean => !exceeds(a, b) && !exceeds(b, a);

/** Reports whether some user and some address are on the lists of both. */
export function haveCommonClient(a: Access, b: Access): boolean {
  const users = a.logins?.filter(({ user }) => b.logins?.some((one) => one.user === user) !== false);
  const networks = a.allowedClients && b.allowedClients && intersectNetworks(a.allowedClients, b.allowedClients);
  return users?.length !== 0 && networks?.length !== 0;
}

/**
 * Like `intersectAccess`, for the lists of two different places. Nobody is admitted if they have no client in common,
 * and a user name with two passwords counts as two users.
 */
export function admitBoth(wanted: Access, inForce: Access): Access {
  const isShared = ({ user, hash }: { user: string; hash: string }) =>
    inForce.logins?.some((one) => one.user === user && one.hash === hash) !== false;
  const shared = { ...wanted, logins: wanted.logins?.filter(isShared) };
  const both = intersectAccess(shared, inForce);
  return haveCommonClient(shared, inForce) ? both : closeToAll(both);
}

export const closeToAll = (access: Access): Access => ({ ...access, allowedClients: [NOBODY] });

/** The new users together with the old addresses, or the other way round, would admit visitors whom nobody has meant. */
export const closeIfMixed = (combined: Access, present: Access, coming: Access): Access =>
  exceeds(combined, present) && exceeds(combined, coming) ? closeToAll(combined) : combined;

/** Returns the lists that refuse somebody. A list of all addresses only hides the one above it. */
export function dropOpenList(access: Access): Access {
  const isOpen = access.allowedClients !== undefined && isCovered("0.0.0.0/0", access.allowedClients);
  return isOpen ? { ...access, allowedClients: undefined } : access;
}

export const admitsNobody = ({ allowedClients }: Access): boolean =>
  allowedClients?.every((network) => network === NOBODY) === true;

/** Returns the projects that both lists of `AllowFrom=` admit. */
export function intersectCallers(wanted: readonly string[], inForce: readonly string[]): string[] {
  if (inForce.includes("*")) return [...wanted];
  return wanted.includes("*") ? [...new Set(inForce)] : wanted.filter((project) => inForce.includes(project));
}
