// Butane expands `boot_device` into the partitions of Fedora CoreOS, and a rendered file has only that expansion.
// Keelson's installer has a layout of its own, so it recognizes the expansion and takes only the wish from it.
import { findLayer } from "@keelson/boot/core";
import { bootDeviceConfig } from "./butane/boot-device.ts";
import { placeOf } from "./decode.ts";
import { encode } from "./encode.ts";
import type { Report } from "./report.ts";
import { BOOT, CONFIG, type Config } from "./schema.ts";
import { complete } from "./shape.ts";

const LISTS = ["disks", "raid", "luks", "filesystems"] as const;
type List = (typeof LISTS)[number];

/** What a configuration asks of the system disk. */
export interface SystemDisk {
  /** The devices of `boot_device.mirror`. */
  readonly mirror: readonly string[] | undefined;
  readonly isEncrypted: boolean;
  /** Whether the encrypted disk learns which blocks are unused. */
  readonly discards: boolean;
}

const PLAIN: SystemDisk = { mirror: undefined, isEncrypted: false, discards: false };

/**
 * Separates `boot_device` from the rest of a configuration. If the expansion has been changed, or asks for a Tang
 * server, it stays in the rest, where `checkLimits` refuses it.
 */
export function splitSystemDisk(config: Config): { systemDisk: SystemDisk; rest: Config; source: object | undefined } {
  const { storage } = config;
  const devices = storage.disks
    .filter(({ partitions }) => partitions.some(({ label = "" }) => /^root-\d+$/.test(label)))
    .map(({ device }) => device);
  const volume = storage.luks.find(({ name }) => name === "root");
  const { bootDevice } = BOOT.fields;
  // Some files spell out the default, that one key is enough.
  const threshold = volume?.clevis.threshold === 1 ? 1 : undefined;
  const luks = complete(
    bootDevice.fields.luks,
    volume === undefined ? {} : { tpm2: true, discard: volume.discard, threshold },
  );
  const expansion = bootDeviceConfig(
    complete(BOOT, { bootDevice: complete(bootDevice, { mirror: { devices }, luks }) }),
  );
  const unchanged = { systemDisk: PLAIN, rest: config, source: undefined };
  if (expansion === undefined) return unchanged;
  const rest = { ...storage };
  for (const list of LISTS) {
    const expanded = expansion.storage[list].map((item) => describe(list, item));
    const others = storage[list].filter((item) => !expanded.includes(describe(list, item)));
    if (others.length !== storage[list].length - expanded.length) return unchanged;
    Object.assign(rest, { [list]: others });
  }
  return {
    systemDisk: {
      mirror: devices.length === 0 ? undefined : devices,
      isEncrypted: volume !== undefined,
      discards: volume?.discard === true,
    },
    rest: { ...config, storage: rest },
    source: storage.filesystems.find(({ label }) => label === "root"),
  };
}

function describe(list: List, item: object): string {
  const { format, ...fields } = encode(CONFIG.fields.storage.fields[list].item, item);
  // Keelson's root is ext4 in any case, so a file may say so.
  return JSON.stringify({ ...fields, format: fields["label"] === "root" && format === "ext4" ? "xfs" : format });
}

/** Returns a configuration without `boot_device`, and reports a mirror that the installer cannot make. */
export function withoutSystemDisk(config: Config, report: Report): Config {
  const { systemDisk, rest, source } = splitSystemDisk(config);
  if (source !== undefined && (systemDisk.mirror?.length ?? 0) > 2)
    report.error(placeOf(source, undefined), "the mirror of the system has exactly two disks: remove the others");
  return rest;
}

/** Reports what `boot_device` asks for and a running machine does not have. */
export function checkSystemDisk(config: Config, commandLine: string, report: Report): void {
  const { systemDisk, source } = splitSystemDisk(config);
  const missing = [
    systemDisk.mirror !== undefined && findLayer(commandLine, "mirror") === undefined && "mirrored",
    systemDisk.isEncrypted && findLayer(commandLine, "luks") === undefined && "encrypted",
  ].filter(Boolean);
  if (source === undefined || missing.length === 0) return;
  report.error(
    placeOf(source, undefined),
    `this machine's system disk is not ${missing.join(" or ")}, and only osctl install can change that: install the machine with this file, or remove boot_device`,
  );
}

/** Describes `boot_device` for `ignition explain`. */
export function explainSystemDisk(config: Config): string[] {
  const { mirror, isEncrypted } = splitSystemDisk(config).systemDisk;
  const wishes = [mirror && `mirrors it on ${mirror.join(" and ")}`, isEncrypted && "encrypts it with the TPM"].filter(
    Boolean,
  );
  return wishes.length === 0 ? [] : [`system disk: osctl install ${wishes.join(", and ")}`];
}
