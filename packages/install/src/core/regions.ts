// Finds the partitions and disks that a device of a configuration stands for.
import { contentOf, type KnownDisk, type Region } from "./contents.ts";
import { isPoolMember, RAID_MEMBER } from "./evidence.ts";

/** An array, or one of its partitions, by its name or number, and by its UUID. */
const ARRAY_NAME = /^\/dev\/(?:md\/|md(?=\d)|disk\/by-id\/md-name-)(?:.*:)?(.+?)(?:-part\d+|(?<=\d)p\d+)?$/;
const ARRAY_UUID = /^\/dev\/disk\/by-id\/md-uuid-([\da-f:]+)/;
/** mdadm counts down from 127 for the arrays that have a name instead of a number. */
const ASSIGNED_NUMBER = /^1[0-2]\d$/;
/** The array of a mirrored system disk. */
const SYSTEM_ARRAY = "keelson";

/** A device of a configuration: its name there, and the node that this name leads to at present. */
export interface UsedDevice {
  readonly name: string;
  readonly path: string;
}

export interface Match<Disk> {
  readonly disk: Disk;
  readonly region: Region;
  /** Whether the device is the array of which this region is a member. */
  readonly isMember: boolean;
}

/**
 * Finds all regions that a device can refer to. Labels and ids are compared directly, because a rescue system may run
 * no udev.
 */
export function findRegions<Disk extends Pick<KnownDisk, "regions">>(
  disks: readonly Disk[],
  { name, path }: UsedDevice,
): Match<Disk>[] {
  const all = disks.flatMap((disk) => disk.regions.map((region) => ({ disk, region })));
  const direct = all.filter(({ region }) => region.path === path || hasLink(region, name));
  const members = all.filter(({ region }) => region.signature?.type === RAID_MEMBER);
  // Only one member of a striped array has the label of its file system.
  const arrays = members.filter(({ region }) => isInArray(region, name)).map(({ region }) => region.signature?.uuid);
  return [
    ...direct.map((each) => ({ ...each, isMember: false })),
    ...members
      .filter(({ region }) => arrays.includes(region.signature?.uuid))
      .map((each) => ({ ...each, isMember: true })),
  ];
}

/** Reports whether udev gives a region this link. */
function hasLink({ name, id, signature }: Pick<Region, "name" | "id" | "signature">, link: string): boolean {
  const [, kind, escaped] = /^\/dev\/disk\/by-(\w+)\/(.+)/.exec(link) ?? [];
  if (kind === undefined || escaped === undefined) return false;
  const value = decodeLink(escaped);
  switch (kind) {
    case "partlabel":
      return name === value;
    case "label":
      return signature?.label === value;
    case "partuuid":
      return id.toLowerCase() === value.toLowerCase();
    case "uuid":
      return signature?.uuid.toLowerCase() === value.toLowerCase();
    default:
      return false;
  }
}

/** Decodes the escapes of udev, such as `\x20`. Several of them may be one character. */
const decodeLink = (text: string): string =>
  text.replaceAll(/(?:\\x[\da-f]{2})+/gi, (escapes) =>
    new TextDecoder().decode(Uint8Array.from(escapes.split(/\\x/i).slice(1), (hex) => Number.parseInt(hex, 16))),
  );

const arrayNameOf = (device: string): string | undefined => ARRAY_NAME.exec(device)?.[1];

/** Reports whether a device is the array of this member, or the file system in that array. */
function isInArray({ signature, inner }: Region, device: string): boolean {
  if (signature === undefined) return false;
  const uuid = ARRAY_UUID.exec(device)?.[1];
  if (uuid !== undefined) return uuid.replaceAll(":", "") === signature.uuid.replaceAll("-", "");
  const name = arrayNameOf(device);
  if (name === undefined) return hasLink({ name: "", id: "", signature: inner?.signature }, device);
  // The label begins with the host that has created the array.
  const own = signature.label.replace(/^.*:/, "");
  if (ASSIGNED_NUMBER.test(name) && !/^\d+$/.test(own)) return own !== SYSTEM_ARRAY;
  // mdadm adds `_0` to the name of another host's array.
  return name === own || name.replace(/_\d+$/, "") === own;
}

/** Reports whether a configuration makes this array itself. It then names the members, too. */
export const isConfiguredArray = (device: string, arrays: readonly { readonly name: string }[]): boolean =>
  arrays.some(({ name }) => arrayNameOf(device) === (arrayNameOf(name) ?? name));

/**
 * Describes the problem if a name fits several devices. The members of a pool and the paths to one disk are one device.
 */
export function describeAmbiguity(device: string, matches: readonly Match<KnownDisk>[]): string | undefined {
  // A snapshot of a disk has all of its labels and UUIDs.
  const identityOf = ({ disk, region, isMember }: Match<KnownDisk>) => {
    const isPooled = isMember || (isPoolMember(contentOf(region)) && /\/by-(?:label|uuid)\//.test(device));
    return isPooled ? region.signature?.uuid : `${disk.firstPath ?? disk.regions[0]?.path} ${region.number}`;
  };
  if (new Set(matches.map(identityOf)).size < 2) return undefined;
  const paths = matches.map(({ region }) => region.path).join(" and ");
  return `${device} fits ${paths}, and a boot could take either: detach or rename one of them, or use a link in /dev/disk/by-id`;
}
