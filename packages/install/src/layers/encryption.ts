import { randomBytes, randomUUID } from "node:crypto";
import { mkdtempDisposable, truncate, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { SECTOR_BYTES } from "@keelson/boot/core";
import { pathExists } from "@keelson/host/optional";
import { findProgram } from "@keelson/image-builder";
import { InstallError } from "../core/errors.ts";
import { tool } from "../tool.ts";
import { VOLUME } from "./devices.ts";

/** Sectors of the LUKS header, before the data. */
export const LUKS_SECTORS = 32_768;
const TPM = "/dev/tpmrm0";

/**
 * Has the TPM seal and unseal a secret. It changes no disk.
 * @throws {InstallError} if this system cannot bind a disk to a TPM
 */
export async function checkTpm(): Promise<void> {
  if (!(await pathExists(TPM)))
    throw new InstallError(
      "this machine has no TPM 2.0, so its system disk cannot be encrypted: enable the TPM in the firmware, or remove boot_device.luks",
    );
  if (findProgram("systemd-cryptenroll") === undefined)
    throw new InstallError("systemd-cryptenroll not found: install from the live system of the flavor metal");
  await using work = await mkdtempDisposable(join(tmpdir(), "keelson-tpm-"));
  const file = join(work.path, "volume");
  const key = randomBytes(32).toString("hex");
  await writeFile(file, "");
  await truncate(file, 2 * LUKS_SECTORS * SECTOR_BYTES);
  await formatEncrypted(file, randomUUID(), key, false);
  const volume = `keelson-trial-${process.pid}`;
  try {
    await enrollAndOpen(file, key, volume);
  } catch (cause) {
    throw new InstallError(
      "the TPM cannot seal and unseal a key, for example because an earlier system has set its owner password. Clear the TPM in the firmware's setup, " +
        "or write 5 to /sys/class/tpm/tpm0/ppi/request and reboot. That destroys all keys that the TPM holds for the old system",
      {},
      { cause },
    );
  }
  await tool(["cryptsetup", "close", volume]);
}

/** Formats a device with LUKS2, which the recovery key opens. */
export async function formatEncrypted(
  device: string,
  uuid: string,
  recoveryKey: string,
  discards: boolean,
): Promise<void> {
  const format = [
    "--type=luks2",
    `--uuid=${uuid}`,
    `--offset=${LUKS_SECTORS}`,
    "--cipher=aes-xts-plain64",
    "--sector-size=4096",
  ];
  // The key has 256 random bits, so a slow hash would add nothing.
  const hash = ["--pbkdf=pbkdf2", "--pbkdf-force-iterations=1000"];
  const withKey = (...words: string[]) =>
    tool(["cryptsetup", "--batch-mode", "--key-file=-", ...words], { input: recoveryKey });
  await withKey("luksFormat", ...format, ...hash, device);
  if (!discards) return;
  await withKey("open", "--allow-discards", "--persistent", device, VOLUME);
  await tool(["cryptsetup", "close", VOLUME]);
}

/**
 * Lets this machine's TPM, and no earlier one, unlock a device. Then it opens the device as the initramfs does, which
 * proves that, and returns the open volume.
 * @throws {InstallError} if the recovery key is wrong
 */
export async function bindToTpm(device: string, recoveryKey: string): Promise<string> {
  await tool(["cryptsetup", "open", "--test-passphrase", "--disable-external-tokens", "--key-file=-", device], {
    input: recoveryKey,
  }).catch((cause: unknown) => {
    throw new InstallError(
      "the recovery key does not open this system disk: use the key of this machine",
      {},
      { cause },
    );
  });
  // In one call, systemd would take the slot of an earlier TPM for this one's, and enroll nothing.
  await tool(["systemd-cryptenroll", "--wipe-slot=tpm2", device]);
  await enrollAndOpen(device, recoveryKey, VOLUME);
  return `/dev/mapper/${VOLUME}`;
}

async function enrollAndOpen(device: string, key: string, volume: string): Promise<void> {
  // No PCR: the initramfs is not signed, so a binding would keep nobody out except the owner after a firmware update.
  await tool(["systemd-cryptenroll", `--tpm2-device=${TPM}`, "--tpm2-pcrs=", device], { variables: { PASSWORD: key } });
  await tool(["systemd-cryptsetup", "attach", volume, device, "-", `tpm2-device=${TPM},headless`]);
}
