// What an installer must know before it writes a disk: what the configuration asks of that disk, and the recovery key.
import { randomBytes } from "node:crypto";
import { createFile } from "@keelson/host/files";
import { readOptional } from "@keelson/host/optional";
import { readConfig, type SystemDisk, splitSystemDisk } from "@keelson/ignition";
import { InstallError } from "./core/errors.ts";

/** The letters of systemd's recovery keys, which are on the same keys in most keyboard layouts. */
const LETTERS = "cbdefghijklnrtuv";
const RECOVERY_KEY = new RegExp(`^[${LETTERS}]{8}(?:-[${LETTERS}]{8}){7}$`);

/** Returns what Butane's `boot_device` asks for. @throws {InstallError} */
export function readBootDevice(ignitionJson: string | undefined): SystemDisk {
  const { config } = readConfig(ignitionJson ?? '{"ignition":{"version":"3.0.0"}}');
  if (config === undefined) throw new InstallError("the configuration has errors: check it with ignition validate");
  return splitSystemDisk(config).systemDisk;
}

/** Returns the recovery key in a file, or undefined if the file does not exist. @throws {InstallError} */
export async function readRecoveryKey(path: string): Promise<string | undefined> {
  const key = (await readOptional(path))?.trim().toLowerCase();
  if (key === undefined || RECOVERY_KEY.test(key)) return key;
  throw new InstallError(`${path} does not contain a recovery key, which has eight groups of eight letters`);
}

/** Returns the recovery key in a file. If there is none, it first creates one durably, for its owner only. */
export async function ensureRecoveryKey(path: string): Promise<string> {
  const present = await readRecoveryKey(path);
  if (present !== undefined) return present;
  const group = () => Array.from(randomBytes(8), (byte) => LETTERS[byte % LETTERS.length]).join("");
  const key = Array.from({ length: 8 }, group).join("-");
  await createFile(path, `${key}\n`, { mode: 0o600 });
  return key;
}
