import { stat } from "node:fs/promises";
import { SECTOR_BYTES } from "@keelson/boot/core";
import { pathExists } from "@keelson/host/optional";
import {
  arrayDevice,
  type Config,
  DiskConflict,
  listDevices,
  mustCreateArray,
  mustEncrypt,
  mustFormat,
  parseMembership,
  planPartitions,
} from "@keelson/ignition";
import { type PartitionTable, parseTable } from "@keelson/ignition/table";
import { isZeroed, probeRange, probeRemains, readRegions } from "./contents.ts";
import { isContent, type KnownDisk, type Region } from "./core/contents.ts";
import { InstallError } from "./core/errors.ts";
import { RAID_MEMBER } from "./core/evidence.ts";
import { type Medium, partitionPath } from "./core/kernel-names.ts";
import { ALIGNMENT } from "./core/layout.ts";
import { describeAmbiguity, findRegions, isConfiguredArray, type Match } from "./core/regions.ts";
import type { Remains } from "./core/remains.ts";
import { resolveDevice } from "./device-paths.ts";
import { tool } from "./tool.ts";

/** Arrays and encrypted volumes, which a live system does not open. */
const LAYERED = /^\/dev\/(?:md|mapper\/|dm-|disk\/by-id\/(?:md|dm)-)/;
/** A GPT without entries, as `sfdisk --json` prints it. */
const NEW_TABLE = JSON.stringify({ partitiontable: { label: "gpt", id: "", firstlba: ALIGNMENT } });

type Storage = Config["storage"];

/** A device of the configuration, and where it is. For an array, this is the place of its data on one member. */
interface Place extends Match<KnownDisk> {
  readonly name: string;
}

/** Goes through what the first boot will do to the disks, by its own rules, and writes nothing. */
export class Rehearsal {
  readonly #medium: Medium | undefined;
  readonly #warnings = new Set<string>();
  /** The disks, with the partitions that they have at this step. */
  #disks: readonly KnownDisk[];
  /** The regions that are erased or created before they are used. What is left in them is not wanted. */
  readonly #fresh = new Set<Region>();
  /** The places of the configuration's arrays that exist already, by the paths of their devices. */
  readonly #assembled = new Map<string, readonly Place[]>();
  /** The same for its encrypted volumes, whose contents are not known. */
  readonly #unlocked = new Map<string, Place>();
  #arrays: Storage["raid"] = [];

  constructor(disks: readonly KnownDisk[], medium?: Medium) {
    this.#medium = medium;
    this.#disks = disks.map((disk) =>
      disk.isErased ? { ...disk, regions: disk.regions.slice(0, 1).map((region) => this.#clear(region)) } : disk,
    );
  }

  /** The data that the first boot will erase. */
  get warnings(): string[] {
    return [...this.#warnings];
  }

  /**
   * @throws {DiskConflict} if the first boot would stop
   * @throws {InstallError} if it would erase what the operator keeps
   */
  async run(config: Config): Promise<void> {
    const { disks, raid, luks, filesystems } = config.storage;
    this.#arrays = raid;
    // The partitions of an array cannot be told by their names.
    const hasHidden = disks.some(({ device }) => LAYERED.test(device));
    const steps = [
      ...disks.map((disk) => () => this.#onEach(disk.device, (place) => this.#partition(disk, place))),
      ...raid.map((array) => () => this.#assemble(array)),
      ...luks.map((volume) => () => this.#onEach(volume.device, (place) => this.#encrypt(volume, place))),
      ...filesystems.filter(({ format }) => format).map((filesystem) => () => this.#format(filesystem)),
      ...listDevices(config).map((name) => () => this.#checkUnambiguous(name)),
    ];
    // A conflict may only become a warning, so it must not hide what the later steps erase.
    const conflicts: DiskConflict[] = [];
    for (const step of steps)
      await step().catch((error: unknown) => {
        if (!(error instanceof DiskConflict)) throw error;
        if (!(hasHidden && error instanceof MissingDevice)) conflicts.push(error);
      });
    if (conflicts[0] !== undefined) throw conflicts[0];
  }

  async #onEach(device: string | undefined, step: (place: Place) => Promise<void>): Promise<void> {
    if (device !== undefined) for (const place of await this.#find(device)) await step(place);
  }

  async #partition(wanted: Storage["disks"][number], place: Place): Promise<void> {
    const { disk, region } = place;
    const isWiped = wanted.wipeTable === true;
    if (isWiped && disk.regions.some(isContent)) this.#erase(place, "sets wipe_table");
    if (place.isMember) return;
    if (region.signature === undefined && !isWiped) await this.#fill(place, "partitions it");
    const table = await readTable(place, isWiped);
    const { entries, changes } = planPartitions(wanted, table);
    for (const { number, does } of changes) {
      const partition = { ...place, name: `partition ${number} of ${place.name}` };
      const sizeIn = (list: typeof entries) => list.find((entry) => entry.number === number)?.size ?? 0;
      if (does === "remove" || does === "replace") this.#erase(partition, "sets wipe_partition_entry");
      if (does === "resize" && sizeIn(entries) < sizeIn(table.entries))
        this.#erase(partition, "shrinks it with resize");
    }
    // A new partition shows the file system that begins at its place.
    const partitions = await Array.fromAsync(entries, async ({ number, start, size, name, guid = "" }) => ({
      ...(await probeRange(region.path, start * table.sectorBytes, size * table.sectorBytes)),
      ...(disk.isErased && { signature: undefined }),
      number,
      path: partitionPath(region.path, number),
      name,
      id: guid,
    }));
    for (const partition of partitions)
      if (changes.some(({ number, does }) => number === partition.number && does !== "resize"))
        this.#fresh.add(partition);
    const after = { ...disk, regions: [this.#clear(region), ...partitions] };
    this.#disks = [after, ...this.#disks.filter((each) => each !== disk)];
  }

  async #assemble(array: Storage["raid"][number]): Promise<void> {
    if (array.devices.some((device) => LAYERED.test(device))) return;
    const found = await Array.fromAsync(array.devices, (device) => this.#find(device));
    const members = await Array.fromAsync(found, async ([place]) =>
      place?.region.signature?.type === RAID_MEMBER
        ? parseMembership(await tool(["mdadm", "--examine", "--export", place.region.path], { check: false }))
        : undefined,
    );
    const places = found.flat();
    if (mustCreateArray(array, members))
      for (const place of places) await this.#overwrite(place, `makes the array ${array.name} of it`);
    else this.#assembled.set(arrayDevice(array), places.map(intoArray));
  }

  async #encrypt(volume: Storage["luks"][number], place: Place): Promise<void> {
    if (volume.wipeVolume === true) return await this.#overwrite(place, "sets wipe_volume");
    if (mustEncrypt(volume, place.region.signature)) return await this.#fill(place, "encrypts it");
    if (!volume.keyFile.source)
      throw new DiskConflict(
        `${place.name} is encrypted, and its key is not known: set key_file, or wipe_volume to replace it`,
      );
    for (const prefix of ["/dev/mapper/", "/dev/disk/by-id/dm-name-"]) this.#unlocked.set(prefix + volume.name, place);
  }

  async #format(filesystem: Storage["filesystems"][number]): Promise<void> {
    const { device, wipeFilesystem } = filesystem;
    const volume = this.#unlocked.get(device);
    if (volume !== undefined && wipeFilesystem === true)
      this.#erase({ ...volume, name: device }, "sets wipe_filesystem");
    for (const place of await this.#find(device))
      if (wipeFilesystem === true) await this.#overwrite(place, "sets wipe_filesystem");
      else if (mustFormat(filesystem, place.region.signature)) await this.#fill(place, "formats it");
  }

  async #checkUnambiguous(name: string): Promise<void> {
    const problem = describeAmbiguity(name, await this.#match(name));
    if (problem !== undefined) throw new DiskConflict(problem);
  }

  /** For a step that takes a device whatever is on it. */
  async #overwrite(place: Place, reason: string): Promise<void> {
    const hasSignature = place.region.signature !== undefined || place.region.hasLostTable === true;
    if (hasSignature) return this.#erase(place, reason);
    const remains = await this.#findRemains(place);
    if (remains === undefined) return;
    if (place.disk.keptBy !== undefined) throw new InstallError(describeRemains(place, remains));
    this.#erase(place, reason);
  }

  /** For a step that takes a device only because it seems to be empty. */
  async #fill(place: Place, reason: string): Promise<void> {
    const [whole] = place.disk.regions;
    // People erase a disk by overwriting its start with zeros.
    const isDoubtful =
      whole !== undefined && place.disk.keptBy === undefined && !(await isZeroed(whole.path, place.region));
    const remains = isDoubtful ? await this.#findRemains(place) : undefined;
    if (remains !== undefined) throw new DiskConflict(describeRemains(place, remains));
    await this.#overwrite(place, reason);
  }

  async #findRemains({ disk, region }: Place): Promise<Remains | undefined> {
    const [whole] = disk.regions;
    return whole === undefined || this.#fresh.has(region) ? undefined : await probeRemains(whole.path, region);
  }

  #erase({ name, disk, region }: Place, reason: string): void {
    const loss = `the first boot would erase ${name}, because the configuration ${reason}: change the configuration`;
    if (disk.keptBy === "--leave")
      throw new InstallError(
        `--leave keeps ${disk.regions[0]?.path} as it is, but ${loss}, or give up the whole disk with --erase and wipe_table`,
      );
    if (disk.keptBy === "--keep")
      throw new InstallError(
        `--keep keeps ${region.path}, but ${loss}, or give up its data with wipefs --all ${region.path}`,
      );
    this.#warnings.add(`the first boot ERASES ${name}, because the configuration ${reason}`);
  }

  #clear(region: Region): Region {
    const cleared = { ...region, signature: undefined, hasLostTable: false };
    this.#fresh.add(cleared);
    return cleared;
  }

  async #match(name: string): Promise<Place[]> {
    if (isConfiguredArray(name, this.#arrays)) return [];
    const path = await resolveDevice(name, this.#medium);
    return findRegions(this.#disks, { name, path }).map((match) => ({ ...match, name }));
  }

  /**
   * Returns all places that the first boot could take for a device. An array or a volume that is not there yet has
   * none.
   */
  async #find(name: string): Promise<Place[]> {
    const assembled = this.#assembled.get(name)?.map((place) => ({ ...place, name }));
    const places = assembled ?? (await this.#match(name)).map((place) => (place.isMember ? intoArray(place) : place));
    // Only one member of a striped array has the start of its data.
    const hasStart = places.some(({ isMember, region }) => isMember && region.signature !== undefined);
    if (hasStart) return places.filter(({ isMember, region }) => !isMember || region.signature !== undefined);
    if (places.length > 0 || LAYERED.test(name)) return places;
    // The list of disks leaves out some devices, such as loops.
    const path = await resolveDevice(name, this.#medium);
    const regions = (await pathExists(path)) ? await readRegions({ path, bytes: await readSize(path) }) : [];
    const [region] = regions;
    if (region !== undefined) return [{ name, disk: { regions }, region, isMember: false }];
    throw new MissingDevice(
      `the configuration needs ${name}, which no disk has: attach the disk or create the partition, or correct the configuration`,
    );
  }
}

class MissingDevice extends DiskConflict {}

function describeRemains({ name, disk, region, isMember }: Place, { type, repair }: Remains): string {
  const path = isMember ? name : region.path;
  const remedy =
    disk.keptBy === undefined
      ? `clear its start with dd if=/dev/zero of=${path} bs=1M count=1`
      : `create a new file system on ${path} with mkfs`;
  return `${name} has a damaged ${type} file system, which the first boot would erase. Repair it with ${repair}. If you do not need its data, ${remedy}`;
}

/** Returns the place of an array's data on one of its members. */
const intoArray = (place: Place): Place => ({
  ...place,
  region: { ...place.region, signature: undefined, ...place.region.inner },
  isMember: true,
});

/** Returns the table from which the first boot starts. @throws {DiskConflict} if the disk has something else */
async function readTable({ name, region }: Place, isWiped: boolean): Promise<PartitionTable> {
  const isNew = isWiped || region.signature === undefined;
  const printed = isNew ? NEW_TABLE : await tool(["sfdisk", "--json", region.path], { check: false });
  const start = printed.indexOf("{");
  const table = start < 0 ? undefined : parseTable(printed.slice(start), region.bytes);
  if (table !== undefined) return table;
  const content = region.signature?.type ?? "a partition table other than GPT";
  throw new DiskConflict(`${name} has ${content}: set wipe_table to delete everything on it`);
}

async function readSize(path: string): Promise<number> {
  const stats = await stat(path);
  return stats.isBlockDevice() ? Number(await tool(["blockdev", "--getsz", path])) * SECTOR_BYTES : stats.size;
}
