// What is left of a file system whose first superblock is damaged. blkid finds nothing there, but a repair would.

/** Reads bytes of a partition or a disk. It returns fewer if they cannot be read. */
export type ReadBytes = (at: number, bytes: number) => Promise<Uint8Array>;

export interface Remains {
  readonly type: string;
  /** The program that restores the first superblock from a copy. */
  readonly repair: string;
}

/** A file system that keeps copies of its superblock. Offsets within a superblock are those of its on-disk format. */
interface Format extends Remains {
  readonly firstAt: number;
  readonly magic: { readonly at: number; readonly bytes: readonly number[] };
  readonly uuidAt: number;
  /** Returns where the first copy can be in a file system of this size. */
  readonly listPlaces: (bytes: number) => number[];
  /** Returns where a superblock says that the first copy is. That of a file system with another start does not fit. */
  readonly placeOf: (superblock: DataView) => number;
}

const SUPERBLOCK_BYTES = 512;
const UUID_BYTES = 16;
const KIB = 1_024;
const XFS_BLOCK = 4 * KIB;
const XFS_LARGEST_GROUP = 2 ** 40 - XFS_BLOCK;
/** mkfs.xfs makes 4 groups, or 32 on an array, or one for each CPU on an SSD. */
const XFS_GROUP_COUNTS = Array.from({ length: 255 }, (_, i) => i + 2);

const codesOf = (text: string) => Array.from(text, (character) => character.charCodeAt(0));

const FORMATS: readonly Format[] = [
  {
    type: "ext4",
    repair: "e2fsck",
    firstAt: KIB,
    magic: { at: 56, bytes: [0x53, 0xef] },
    uuidAt: 104,
    // A group has 8 blocks for each byte of a block. With blocks of 1 KiB, the first group begins at the second block.
    listPlaces: () => [8 * (4 * KIB) ** 2, 8 * (2 * KIB) ** 2, 8 * KIB ** 2 + KIB],
    placeOf(superblock) {
      const firstBlock = superblock.getUint32(20, true);
      const blockBytes = KIB * 2 ** superblock.getUint32(24, true);
      const groupBlocks = superblock.getUint32(32, true);
      const group = superblock.getUint16(90, true);
      return (firstBlock + group * groupBlocks) * blockBytes;
    },
  },
  {
    type: "xfs",
    repair: "xfs_repair",
    firstAt: 0,
    magic: { at: 0, bytes: codesOf("XFSB") },
    uuidAt: 32,
    listPlaces(bytes) {
      const blocks = Math.floor(bytes / XFS_BLOCK);
      const sizes = XFS_GROUP_COUNTS.flatMap((count) => [Math.ceil(blocks / count), Math.floor(blocks / count)]);
      return [...new Set(sizes.map((size) => size * XFS_BLOCK)), XFS_LARGEST_GROUP];
    },
    placeOf: (superblock) => superblock.getUint32(4) * superblock.getUint32(84),
  },
  {
    // A partition that has grown no longer shows the size of the groups. Their first tree has the UUID at the same
    // place.
    type: "xfs",
    repair: "xfs_repair",
    firstAt: 0,
    magic: { at: 0, bytes: codesOf("AB3B") },
    uuidAt: 32,
    listPlaces: () => [XFS_BLOCK, 4 * XFS_BLOCK],
    placeOf: (tree) => Number(tree.getBigUint64(16)) * SUPERBLOCK_BYTES,
  },
  {
    type: "btrfs",
    repair: "btrfs rescue super-recover",
    firstAt: 64 * KIB,
    magic: { at: 64, bytes: codesOf("_BHRfS_M") },
    uuidAt: 32,
    listPlaces: () => [64 * KIB ** 2],
    placeOf: (superblock) => Number(superblock.getBigUint64(48, true)),
  },
];

/** Looks for a damaged file system in a range without a signature. One that wipefs has removed does not count. */
export async function findRemains(read: ReadBytes, bytes: number): Promise<Remains | undefined> {
  for (const format of FORMATS)
    for (const at of format.listPlaces(bytes).filter((place) => place + SUPERBLOCK_BYTES <= bytes)) {
      const copy = await read(at, SUPERBLOCK_BYTES);
      if (!isCopy(format, copy, at)) continue;
      const first = await read(format.firstAt, SUPERBLOCK_BYTES);
      if (!isWiped(format, first, copy)) return format;
    }
  return undefined;
}

const hasAt = (data: Uint8Array, at: number, wanted: ArrayLike<number>): boolean =>
  Array.from(wanted).every((byte, i) => data[at + i] === byte);

const isCopy = ({ magic, placeOf }: Format, data: Uint8Array, at: number): boolean =>
  hasAt(data, magic.at, magic.bytes) && placeOf(new DataView(data.buffer, data.byteOffset)) === at;

/** wipefs clears the magic number of the first superblock, and nothing else. */
function isWiped({ magic, uuidAt }: Format, first: Uint8Array, copy: Uint8Array): boolean {
  const hasSameUuid = hasAt(first, uuidAt, copy.subarray(uuidAt, uuidAt + UUID_BYTES));
  return hasSameUuid && hasAt(first, magic.at, new Uint8Array(magic.bytes.length));
}
