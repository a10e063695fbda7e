import { quoteShellWord } from "@keelson/types";
import { formatSize } from "../../core/choice.ts";
import { hasDriver } from "../../core/drivers.ts";
import { InstallError } from "../../core/errors.ts";
import type { LiveManifest } from "./manifest.ts";
import type { Survey } from "./survey.ts";

const RESCUE = "start the provider's rescue system and repeat the command";
/** What the old system keeps for itself while it loads the new kernel. */
const RESERVE_BYTES = 64e6;
/** What the live system and its installer need besides the unpacked initrd. */
const LIVE_BYTES = 450e6;

/** @throws {InstallError} unless the running system can start another kernel, and Keelson OS can run on its server */
export function checkServer(survey: Survey): void {
  if (survey.isContainer)
    throw new InstallError(
      "the server is a container, which cannot have a kernel of its own. Rent a virtual or a dedicated server",
    );
  if (survey.architecture !== "x86_64")
    throw new InstallError(`the server's architecture is ${survey.architecture}, but this installation needs amd64`);
  if (survey.isKexecDisabled || survey.system.id === "keelson")
    throw new InstallError(`${survey.system.name} does not allow starting another kernel: ${RESCUE}`);
  if (survey.isLockedDown)
    throw new InstallError(
      `the server's kernel is locked down, so it will not start another one. Either turn Secure Boot off for one boot, or ${RESCUE}`,
    );
  if (!survey.hasKexecProgram)
    throw new InstallError("the server needs perl or kexec to start another kernel. Install its package kexec-tools");
}

/** @throws {InstallError} unless the operator has named each of Keelson's volumes on the server */
export function checkVolumes({ volumes }: Pick<Survey, "volumes">, forgotten: readonly string[]): void {
  const left = volumes.filter((name) => !forgotten.includes(name));
  if (left.length === 0) return;
  throw new InstallError(
    `the server may have the only copy of these volumes: ${left.join(", ")}. Move them to another machine with fleetctl drain --migrate. If you no longer need them, add: --forget-data ${quoteShellWord(volumes.join(","))}`,
  );
}

/** Describes the drivers of the given cards and disks that an image lacks. Devices whose driver is unknown are left to the live system. */
export function findMissingDrivers(
  { drivers }: Pick<LiveManifest, "drivers">,
  survey: Pick<Survey, "drivers">,
  devices: { readonly cards: readonly string[]; readonly disks: readonly string[] },
): string[] {
  const missing = (names: readonly string[], modules: readonly string[]) =>
    names.flatMap((device) => {
      const driver = survey.drivers.get(device);
      return driver === undefined || hasDriver(modules, driver) ? [] : `${driver} for ${device}`;
    });
  return [...missing(devices.cards, drivers.all), ...missing(devices.disks, drivers.disks)];
}

/**
 * Decides where the old system keeps the files while it loads them. Its kernel makes two more copies of them in memory.
 * @throws {InstallError} if either system would run out of memory
 */
export function chooseStaging(
  { files }: Pick<LiveManifest, "files">,
  { memory, temporaryBytes }: Pick<Survey, "memory" | "temporaryBytes">,
): "memory" | "disk" {
  const bytes = files.vmlinuz.bytes + files["initrd.img"].bytes;
  const total = Math.max(bytes + LIVE_BYTES, 2 * bytes + 2 * RESERVE_BYTES);
  if (memory.totalBytes < total)
    throw new InstallError(
      `the installation needs ${formatSize(total)} of memory, but the server has ${formatSize(memory.totalBytes)}`,
    );
  const needed = (copies: number) => copies * bytes + RESERVE_BYTES;
  if (memory.availableBytes >= needed(3)) return "memory";
  const hasDisk = temporaryBytes >= bytes + RESERVE_BYTES;
  if (hasDisk && memory.availableBytes >= needed(2)) return "disk";
  throw new InstallError(
    `starting the live system needs ${formatSize(needed(hasDisk ? 2 : 3))} of free memory, but the server has ${formatSize(memory.availableBytes)}. Stop some of its services, and repeat the command`,
  );
}
