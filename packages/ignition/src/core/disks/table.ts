// The GPT of a disk, as sfdisk(8) prints it (`--json`) and reads it (a script).

export interface PartitionEntry {
  readonly number: number;
  /** First sector. */
  readonly start: number;
  /** Number of sectors. */
  readonly size: number;
  readonly type: string;
  /** undefined: sfdisk makes a new one. */
  readonly guid: string | undefined;
  readonly name: string;
  readonly attributes: string;
}

export interface PartitionTable {
  readonly guid: string;
  readonly sectorBytes: number;
  /** First sector that partitions can use. */
  readonly first: number;
  /** Last sector that partitions can use, and the one when the table was written: the disk may have grown since. */
  readonly last: number;
  readonly lastBefore: number;
  readonly entries: readonly PartitionEntry[];
}

interface Printed {
  readonly partitiontable: {
    readonly label: string;
    readonly id: string;
    readonly firstlba?: number;
    readonly lastlba?: number;
    readonly sectorsize?: number;
    readonly partitions?: readonly {
      readonly node: string;
      readonly start: number;
      readonly size: number;
      readonly type: string;
      readonly uuid?: string;
      readonly name?: string;
      readonly attrs?: string;
    }[];
  };
}

/** Size of the 128 entries of a table, of which there is a copy at the end of the disk. */
const ENTRIES_BYTES = 128 * 128;

/** Returns the table that sfdisk printed of a disk with this size; undefined if it is not a GPT. */
export function parseTable(json: string, diskBytes: number): PartitionTable | undefined {
  const { partitiontable: printed } = JSON.parse(json) as Printed;
  if (printed.label !== "gpt") return undefined;
  const { sectorsize: sectorBytes = 512, lastlba = 0 } = printed;
  return {
    guid: printed.id,
    sectorBytes,
    first: printed.firstlba ?? 0,
    last: (diskBytes - ENTRIES_BYTES) / sectorBytes - 2,
    lastBefore: lastlba,
    entries: (printed.partitions ?? []).map(({ node, start, size, type, uuid, name = "", attrs = "" }) => ({
      number: Number(/\d+$/.exec(node)?.[0]),
      start,
      size,
      type,
      guid: uuid,
      name,
      attributes: attrs,
    })),
  };
}

/** Returns the script that makes sfdisk write a table. */
export function scriptOf({ guid, first, entries }: Pick<PartitionTable, "guid" | "first" | "entries">): string {
  const lines = entries.map((entry) => {
    const fields = [`start=${entry.start}`, `size=${entry.size}`, `type=${entry.type}`];
    if (entry.guid !== undefined) fields.push(`uuid=${entry.guid}`);
    if (entry.name !== "") fields.push(`name="${escapeName(entry.name)}"`);
    if (entry.attributes !== "") fields.push(`attrs="${entry.attributes}"`);
    return `${entry.number} : ${fields.join(", ")}\n`;
  });
  return `label: gpt\nlabel-id: ${guid}\nunit: sectors\nfirst-lba: ${first}\n\n${lines.join("")}`;
}

const escapeName = (name: string): string =>
  name.replace(/[^\w .-]/gu, (char) =>
    Array.from(new TextEncoder().encode(char), (byte) => `\\x${byte.toString(16).padStart(2, "0")}`).join(""),
  );
