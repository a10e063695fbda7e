import { SECTOR_BYTES } from "@keelson/boot/core";
import { quoteShellWord } from "@keelson/types";
import { type Disk, describeDisk, formatSize, parseChoice } from "../../core/choice.ts";
import { InstallError } from "../../core/errors.ts";
import type { Block, Survey } from "./survey.ts";

/** Smaller disks, such as a cloud's configuration drive, are never proposed. */
const DISK_BYTES_MIN = 3e9;
/** Two disks of one nominal size differ by less. */
const EQUAL_SHARE = 0.99;

/** What identifies a disk under another kernel, which may name it differently. */
export interface DiskIdentity {
  readonly description: string;
  readonly bytes: number;
  /** Its serial number, its links in /dev/disk, and the ID of its partition table; the most reliable comes first. */
  readonly marks: readonly string[];
}

/** A disk of a server. */
export interface ServerDisk extends Disk {
  readonly block: Block;
  readonly identity: DiskIdentity;
  /** The UUIDs of the md arrays that it has a part of, whether or not they are assembled. */
  readonly arrays: readonly string[];
  readonly hasRoot: boolean;
}

export interface DiskRequest {
  /** Paths of the running system, or conditions. Without any, the disks are proposed. */
  readonly disks: readonly string[];
  readonly erase: readonly string[];
  /** Disks that may keep their part of the old system. */
  readonly leave: readonly string[];
  /** Whether somebody will read the plan before it is carried out. */
  readonly isAsked: boolean;
}

export interface DiskPlan {
  /** One disk, or the two of a mirror. */
  readonly system: readonly ServerDisk[];
  readonly erased: readonly ServerDisk[];
  readonly left: readonly ServerDisk[];
  /** All disks that are not written, including those that are left by name. */
  readonly untouched: readonly ServerDisk[];
}

type Hardware = Pick<Survey, "blocks" | "aliases">;

const withChildren = (block: Block): Block[] => [block, ...(block.children ?? []).flatMap(withChildren)];

function disksOf({ blocks, aliases }: Hardware): ServerDisk[] {
  return blocks
    .filter(({ type, size, kname }) => type === "disk" && size > 0 && !/^(?:z?ram|nbd|zd|fd)\d|boot\d$/.test(kname))
    .map((block) => {
      const all = withChildren(block);
      const [model = "", serial = "", transport = ""] = [block.model, block.serial, block.tran].map((text) =>
        text?.trim(),
      );
      const disk = { path: `/dev/${block.kname}`, bytes: block.size, model, serial, transport, contents: [] };
      const links = [...aliases].filter(([, device]) => device === disk.path).map(([link]) => link);
      const sectors =
        block["log-sec"] === SECTOR_BYTES ? undefined : `has sectors of ${block["log-sec"]} bytes, not ${SECTOR_BYTES}`;
      return {
        ...disk,
        obstacle: block.ro ? "is read-only" : sectors,
        block,
        identity: {
          description: describeDisk(disk),
          bytes: disk.bytes,
          marks: [serial && `serial ${serial}`, ...links, block.ptuuid && `table ${block.ptuuid}`].flatMap(
            (mark) => mark || [],
          ),
        },
        arrays: all.flatMap(({ fstype, uuid }) => (fstype === "linux_raid_member" && uuid ? uuid : [])),
        hasRoot: all.some(({ mountpoint }) => mountpoint === "/"),
      };
    });
}

const isEmpty = ({ block }: ServerDisk): boolean => withChildren(block).length === 1 && !block.fstype;
const shareArray = (a: ServerDisk, b: ServerDisk): boolean => a !== b && a.arrays.some((id) => b.arrays.includes(id));

/** Returns how to name a disk on the command line. */
function choiceOf({ serial, path }: ServerDisk, all: readonly ServerDisk[]): string {
  const isUnique = /^[\w.-]+$/.test(serial) && all.filter((each) => each.serial === serial).length === 1;
  return quoteShellWord(isUnique ? `serial=${serial}` : path);
}

function listOf(disks: readonly ServerDisk[]): string {
  const lines = disks.map(
    (disk) => `\n  ${describeDisk(disk)}: ${disk.obstacle ?? (describeContents([disk]).join("; ") || "empty")}`,
  );
  return lines.join("");
}

/** Chooses the disks. @throws {InstallError} unless it is clear which ones the operator wants erased */
export function planDisks(hardware: Hardware, request: DiskRequest): DiskPlan {
  const disks = disksOf(hardware);
  const find = (choice: string) => {
    const [disk, ...others] = disks.filter(parseChoice(hardware.aliases.get(choice) ?? choice));
    if (disk !== undefined && others.length === 0) return disk;
    throw new InstallError(
      `${disk === undefined ? "no disk fits" : "several disks fit"} ${choice}. The server has:${listOf(disks)}`,
    );
  };
  if (request.disks.length > 2) throw new InstallError("name one disk, or two for a mirror");
  const [erased, left] = [request.erase.map(find), request.leave.map(find)];
  const others = disks.filter((disk) => !erased.includes(disk) && !left.includes(disk));
  const system = request.disks.length > 0 ? request.disks.map(find) : propose(others, request.isAsked);
  const named = [...system, ...erased, ...left];
  const twice = named.find((disk, i) => named.indexOf(disk) !== i);
  if (twice !== undefined) throw new InstallError(`${describeDisk(twice)} is named twice`);
  const unfit = system.find(({ obstacle }) => obstacle !== undefined);
  if (unfit !== undefined) throw new InstallError(`${describeDisk(unfit)} ${unfit.obstacle}`);
  const unnamed = disks.filter((disk) => !named.includes(disk));
  // The firmware could start either system then.
  const rivals = unnamed.filter((disk) => disk.hasRoot || system.some((each) => shareArray(each, disk)));
  if (rivals.length > 0)
    throw new InstallError(
      `a part of the old system would remain on another disk, and the server might start it:${listOf(rivals)}\nTo keep it anyway, name it with --leave. To erase it, add: ${rivals.map((disk) => `--erase ${choiceOf(disk, disks)}`).join(" ")}`,
    );
  return { system, erased, left, untouched: [...left, ...unnamed] };
}

function propose(disks: readonly ServerDisk[], isAsked: boolean): ServerDisk[] {
  const usable = disks.filter(({ obstacle, bytes }) => obstacle === undefined && bytes >= DISK_BYTES_MIN);
  if (usable.length === 0) throw new InstallError(`the server has no disk for Keelson OS${listOf(disks)}`);
  const fits = (some: readonly ServerDisk[]) => {
    const sizes = some.map(({ bytes }) => bytes);
    return some.length > 0 && some.length <= 2 && Math.min(...sizes) >= EQUAL_SHARE * Math.max(...sizes);
  };
  const chosen = [usable, usable.filter(({ hasRoot }) => hasRoot)].find(fits) ?? [];
  // Without a question, a second disk with data of its own is erased only by name.
  const isOldSystem = (disk: ServerDisk) =>
    disk.hasRoot || isEmpty(disk) || chosen.some((each) => shareArray(each, disk));
  if (chosen.length > 0 && (isAsked || usable.length === 1 || chosen.every(isOldSystem))) return chosen;
  const example = usable.slice(0, 1).map((disk) => choiceOf(disk, disks));
  throw new InstallError(
    `name the disk for the system, such as ${example.join()}, or two disks for a mirror. The server has:${listOf(disks)}`,
  );
}

/** Describes the file systems and other contents of disks, with the disks that each is on. */
export function describeContents(disks: readonly ServerDisk[], showsDisks = false): string[] {
  const found = new Map<string, { block: Block; on: Set<string> }>();
  for (const disk of disks)
    for (const block of withChildren(disk.block)) {
      const isContent = (block.children ?? []).length === 0 && (block !== disk.block || Boolean(block.fstype));
      if (isContent) found.getOrInsert(block.kname, { block, on: new Set() }).on.add(disk.serial || disk.path);
    }
  return Array.from(found.values(), ({ block: { name, fstype, label, mountpoint, size, fsused }, on }) => {
    const facts = [
      fstype ?? "unknown content",
      label && `"${label}"`,
      mountpoint?.startsWith("/") && `at ${mountpoint}`,
      fsused ? `${formatSize(fsused)} used` : formatSize(size),
    ];
    return `${name} (${facts.filter(Boolean).join(", ")})${showsDisks ? ` on ${[...on].join(" and ")}` : ""}`;
  });
}

/** Returns the path that a disk has in another system on the same server. @throws {InstallError} unless exactly one disk fits */
export function findAgain({ description, bytes, marks }: DiskIdentity, hardware: Hardware): string {
  const alike = disksOf(hardware).filter((disk) => disk.bytes === bytes);
  for (const mark of marks) {
    const [disk, ...others] = alike.filter(({ identity }) => identity.marks.includes(mark));
    if (disk !== undefined && others.length === 0) return disk.path;
  }
  throw new InstallError(
    `the live system does not find ${description}. It has:${listOf(disksOf(hardware)) || " no disk"}`,
  );
}
