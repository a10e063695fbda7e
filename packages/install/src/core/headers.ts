// The headers that tie a device to others, where blkid does not report that tie.
import { SECTOR_BYTES } from "@keelson/boot/core";

/** The start of a device that contains all of these headers. */
export const HEADER_BYTES = 4_608;
export const LVM_MEMBER = "LVM2_member";
/** The types, as blkid names them, for which {@link findPool} needs the header. */
export const TYPES_WITH_TIES = ["bcache", "xfs", "xfs_external_log", "ext3", "ext4", "jbd"];

/** A used log has the UUID of its file system at no fixed place, so all external logs count as one pool. */
const XFS_LOGS = "external logs of XFS";
/** The fields `set_uuid` of bcache, `sb_logstart` of XFS, and `s_uuid` and `s_journal_uuid` of ext4. */
const CACHE_SET = { at: 4_152, bytes: 16 };
const INTERNAL_LOG = { at: 48, bytes: 8 };
const EXT_UUID = { at: 1_128, bytes: 16 };
const EXT_JOURNAL = { at: 1_232, bytes: 16 };
/** LVM's first metadata area: its place, its signature, and its pointer to the current text. */
const LVM_AREA = { at: 4_096, signatureAt: 4_100, signature: " LVM2 x[5A%r0N*>", pointerAt: 4_136 };
/** The superblocks of md's formats 1.2 and 1.1, and their field `data_offset`. */
const MD = { places: [4_096, 0], magic: 0xa92b4efc, dataOffsetAt: 128 };

/** Returns the ID that a device shares with its cache, its log or its journal on another device. */
export function findPool(type: string, header: Uint8Array): string | undefined {
  if (header.length < HEADER_BYTES) return undefined;
  const idAt = ({ at, bytes }: typeof CACHE_SET) => {
    const field = header.subarray(at, at + bytes);
    return field.some((byte) => byte !== 0) ? field.join(".") : undefined;
  };
  switch (type) {
    case "bcache":
      return idAt(CACHE_SET);
    case "xfs":
      return idAt(INTERNAL_LOG) === undefined ? XFS_LOGS : undefined;
    case "xfs_external_log":
      return XFS_LOGS;
    case "ext3":
    case "ext4":
      return idAt(EXT_JOURNAL);
    case "jbd":
      return idAt(EXT_UUID);
    default:
      return undefined;
  }
}

/**
 * Returns the offset of an array's data on one of its members. The offset is 0 for formats that have their superblock
 * at the end.
 */
export function locateArrayData(header: Uint8Array): number {
  if (header.length < HEADER_BYTES) return 0;
  const view = new DataView(header.buffer, header.byteOffset);
  const at = MD.places.find((place) => view.getUint32(place, true) === MD.magic);
  return at === undefined ? 0 : Number(view.getBigUint64(at + MD.dataOffsetAt, true)) * SECTOR_BYTES;
}

/** Returns the byte of a physical volume at which the description of its volume group begins, if it has one. */
export function locateVolumeGroup(header: Uint8Array): number | undefined {
  const { at, signatureAt, signature, pointerAt } = LVM_AREA;
  if (String.fromCharCode(...header.subarray(signatureAt, signatureAt + signature.length)) !== signature)
    return undefined;
  const offset = Number(new DataView(header.buffer, header.byteOffset).getBigUint64(pointerAt, true));
  return offset === 0 ? undefined : at + offset;
}

/** Returns the UUID of a volume group from the start of its description. */
export const parseVolumeGroup = (text: string): string | undefined => /^\s*id = "([^"]+)"/m.exec(text)?.[1];
