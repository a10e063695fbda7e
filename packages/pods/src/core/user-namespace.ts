import * as z from "zod";
import type { FlagTable, ParsedFlags } from "./flags.ts";
import { ID_MAX, refuse, refuseFlag } from "./values.ts";

/** Flags of a pod for the IDs that its users have on the machine. */
export const USER_NAMESPACE_FLAGS: FlagTable = {
  "private-users": {
    kind: "switch",
    help: "run in a user namespace with a range of IDs that no other pod has",
  },
  uidmap: {
    kind: "value",
    hint: "UID:HOSTUID[:COUNT]",
    repeats: true,
    help: "map user IDs to those of the machine; + replaces part of a range",
  },
  gidmap: {
    kind: "value",
    hint: "GID:HOSTGID[:COUNT]",
    repeats: true,
    help: "map group IDs (default: as --uidmap)",
  },
};

const id = z.int().min(0).max(ID_MAX);
const idRange = z.strictObject({
  containerID: id,
  hostID: id,
  size: z
    .int()
    .positive()
    .max(ID_MAX + 1),
});
const idRanges = z.array(idRange).min(1).max(340);

/** Schema of a pod's user namespace in its plan. */
export const userNamespace = z.strictObject({ uids: idRanges, gids: idRanges });

/** Consecutive IDs in a container, and those on the machine that they stand for. Fields as in the runtime-spec. */
export type IdRange = z.infer<typeof idRange>;
/** The IDs of a pod's user namespace. */
export type UserNamespace = z.infer<typeof userNamespace>;

/** An entry of `--uidmap` or `--gidmap`. */
interface IdMapping extends IdRange {
  /** Whether the entry replaces parts of the ones before it (podman's `+`). */
  readonly isExtension: boolean;
  /** Whether the entry applies to users and groups, or only to one of them (podman's `u` and `g`). */
  readonly scope: "both" | "u" | "g";
}

/** The requested user namespace. */
export interface UserNamespaceRequest {
  /** Whether a free range of IDs is chosen for the pod. */
  readonly isAutomatic: boolean;
  readonly uids: readonly IdMapping[];
  readonly gids: readonly IdMapping[];
}

/** Number of IDs of an automatic range. */
export const AUTOMATIC_SIZE = 65_536;
/** The IDs that systemd reserves for containers. Source: systemd, docs/UIDS-GIDS.md, "Container UID ranges". */
export const [FIRST_AUTOMATIC_ID, LAST_AUTOMATIC_ID] = [0x0008_0000, 0x6fff_ffff];

/** Parses the flags of {@link USER_NAMESPACE_FLAGS}. Returns undefined when the pod uses the IDs of the machine. @throws RequestError */
export function parseUserNamespace(flags: ParsedFlags): UserNamespaceRequest | undefined {
  const [uids, gids] = ["uidmap", "gidmap"].map((flag) =>
    flags.all(flag).map((text) => parseMapping(`--${flag}`, text)),
  );
  const isAutomatic = flags.is("private-users");
  if (uids === undefined || gids === undefined || (!isAutomatic && uids.length + gids.length === 0)) return undefined;
  const request = { isAutomatic, uids: uids.length === 0 ? gids : uids, gids: gids.length === 0 ? uids : gids };
  makeUserNamespace(request, 0);
  return request;
}

function parseMapping(flag: string, text: string): IdMapping {
  const match = /^([+ug]*)(\d{1,10}):@?(\d{1,10})(?::(\d{1,10}))?$/.exec(text);
  if (match === null) refuse(flag, text, "is not ID:HOSTID[:COUNT], such as 0:100000:65536");
  const [, marks = "", containerID, hostID, size = "1"] = match;
  const range = { containerID: Number(containerID), hostID: Number(hostID), size: Number(size) };
  if (range.size === 0 || Math.max(range.containerID, range.hostID) + range.size - 1 > ID_MAX)
    refuse(flag, text, "is not a range of IDs");
  const [isUsers, isGroups] = [marks.includes("u"), marks.includes("g")];
  return { ...range, isExtension: marks.includes("+"), scope: isUsers === isGroups ? "both" : isUsers ? "u" : "g" };
}

/**
 * Returns the IDs of a pod's user namespace.
 *
 * @param firstId first ID on the machine of the pod's automatic range
 * @throws RequestError when two entries overlap
 */
export function makeUserNamespace(request: UserNamespaceRequest, firstId: number): UserNamespace {
  const start = request.isAutomatic ? [{ containerID: 0, hostID: firstId, size: AUTOMATIC_SIZE }] : [];
  const rangesOf = (flag: string, mappings: readonly IdMapping[]) => {
    let ranges: IdRange[] = start;
    for (const { containerID, hostID, size, isExtension } of mappings) {
      const range = { containerID, hostID, size };
      const rest = without(without(ranges, range, "containerID"), range, "hostID");
      if (!isExtension && !request.isAutomatic && countOf(rest) < countOf(ranges))
        refuse(
          flag,
          `${containerID}:${hostID}:${size}`,
          "overlaps another range; begin it with + to replace that part",
        );
      ranges = [...rest, range];
    }
    if (ranges.length === 0) refuseFlag(flag, `no ID is mapped`);
    return ranges.toSorted((a, b) => a.containerID - b.containerID);
  };
  return {
    uids: rangesOf(
      "--uidmap",
      request.uids.filter(({ scope }) => scope !== "g"),
    ),
    gids: rangesOf(
      "--gidmap",
      request.gids.filter(({ scope }) => scope !== "u"),
    ),
  };
}

const countOf = (ranges: readonly IdRange[]) => ranges.reduce((sum, { size }) => sum + size, 0);

/** Removes the IDs of `cut` from ranges, compared in the container or on the machine. */
function without(ranges: readonly IdRange[], cut: IdRange, key: "containerID" | "hostID"): IdRange[] {
  return ranges.flatMap((range) => {
    const before = Math.min(range.size, Math.max(0, cut[key] - range[key]));
    const after = Math.min(range.size, Math.max(0, range[key] + range.size - cut[key] - cut.size));
    const skipped = range.size - after;
    return [
      { ...range, size: before },
      { containerID: range.containerID + skipped, hostID: range.hostID + skipped, size: after },
    ].filter(({ size }) => size > 0);
  });
}

/** Returns the ID on the machine for one in the container, or undefined when it has none. */
export function hostId(ranges: readonly IdRange[], containerId: number): number | undefined {
  const range = ranges.find(({ containerID, size }) => containerId >= containerID && containerId < containerID + size);
  return range === undefined ? undefined : range.hostID + containerId - range.containerID;
}

/** Refuses a process whose user or groups do not exist in its user namespace. crun would only report an invalid argument. @throws RequestError */
export function checkProcessIds(
  { uids, gids }: UserNamespace,
  {
    uid,
    gid,
    additionalGids,
  }: { readonly uid: number | undefined; readonly gid: number | undefined; readonly additionalGids: readonly number[] },
): void {
  const check = (flag: string, kind: string, ranges: readonly IdRange[], wanted: number | undefined) => {
    if (wanted === undefined || hostId(ranges, wanted) !== undefined) return;
    const known = ranges.map(({ containerID, size }) => `${containerID} to ${containerID + size - 1}`).join(", ");
    refuseFlag(
      flag,
      `the ${kind} ${wanted} is not in the container's user namespace, which has the IDs ${known}: choose one of these, or run the container without a user namespace`,
    );
  };
  check("--user", "user", uids, uid);
  check("--group", "group", gids, gid);
  for (const each of additionalGids) check("--supplementary-gids", "group", gids, each);
}

/** Reports whether the users of a pod have other IDs on the machine than in their containers. */
export function hasOtherIds(users: UserNamespace | undefined): boolean {
  return (
    users !== undefined && [...users.uids, ...users.gids].some(({ containerID, hostID }) => containerID !== hostID)
  );
}

/**
 * Returns the value of mount(8)'s option `X-mount.idmap` that gives the files of an image the IDs that the container's users have on the machine.
 * It is empty when these are the same.
 */
export function idmapOption(users: UserNamespace): string {
  if (!hasOtherIds(users)) return "";
  const { uids, gids } = users;
  const words = (type: string, ranges: readonly IdRange[]) =>
    ranges.map(({ containerID, hostID, size }) => `${type}:${containerID}:${hostID}:${size}`);
  return [...words("u", uids), ...words("g", gids)].join(" ");
}
