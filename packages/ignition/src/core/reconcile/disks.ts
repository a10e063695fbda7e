import type { Config } from "../schema.ts";

const DISK_LISTS = ["disks", "raid", "luks", "filesystems"] as const;
const WORDS = {
  disks: "partitions of",
  raid: "array",
  luks: "encrypted volume",
  filesystems: "file system on",
} as const;

/**
 * Names the differences that only a new installation makes.
 *
 * @param last undefined if the machine has no record: its disks are taken as they are
 */
export function diskChanges(last: Config | undefined, next: Config): readonly string[] {
  const changes: string[] = [];
  for (const list of DISK_LISTS) {
    if (last === undefined) break;
    const before = new Map(itemsOf(last, list));
    const after = new Map(itemsOf(next, list));
    for (const name of new Set([...before.keys(), ...after.keys()])) {
      if (before.get(name) === after.get(name)) continue;
      const what = after.has(name) ? (before.has(name) ? "differs" : "is new") : "is no longer in the configuration";
      changes.push(`${WORDS[list]} ${name} ${what}: change it by hand, or install the machine again`);
    }
  }
  return changes;
}

function itemsOf({ storage }: Config, list: (typeof DISK_LISTS)[number]): readonly (readonly [string, string])[] {
  // JSON leaves out where the values were written.
  const nameOf = (item: object) =>
    String("device" in item && list !== "luks" ? item.device : "name" in item ? item.name : "");
  return storage[list].map((item) => [nameOf(item), JSON.stringify(item)]);
}
