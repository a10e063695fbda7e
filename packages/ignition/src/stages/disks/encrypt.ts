import { randomBytes } from "node:crypto";
import { existsSync, readFileSync } from "node:fs";
import { dirname } from "node:path";
import { makeDirectories } from "@keelson/host/files";
import { DiskConflict } from "../../core/disks/partitions.ts";
import { encryptCommand, LUKS_TYPE, mustEncrypt, openArguments, withCrypttabEntry } from "../../core/disks/volume.ts";
import type { Luks } from "../../core/schema.ts";
import type { Contents } from "../files/content.ts";
import type { Root } from "../files/root.ts";
import { writeWhole } from "../files/write.ts";
import { claim, type Device, settle } from "./device.ts";
import { readSignature } from "./format.ts";
import { type DiskContext, runProgram } from "./program.ts";
import type { DiskSteps } from "./steps.ts";
import { holdersOf } from "./sysfs.ts";

const KEY_BYTES = 64;
const WRONG_KEY = 2;

export interface VolumeOptions {
  /** The root directory of the machine, which gets the key and the entry in /etc/crypttab. */
  readonly root: Root;
  readonly contents: Contents;
  readonly steps: DiskSteps;
}

/** Creates an encrypted volume, unless it exists, and opens it, now and at each boot. */
export async function encryptDevice(
  luks: Luks,
  device: Device,
  options: VolumeOptions,
  context: DiskContext,
): Promise<void> {
  const { root, contents, steps } = options;
  const keyFile = `/etc/luks/${luks.name}`;
  const key = root.resolve(keyFile);
  const found = await readSignature(device.path, context);
  const act = async (isNew: boolean) => {
    if (isNew) await claim(device.name, device.sys, context);
    const content = await keyOf(luks, key, contents, isNew);
    const isSaved = existsSync(key) && readFileSync(key).equals(content);
    if (!isNew && !isSaved) await unlock(device, ["--test-passphrase", "--key-file", "-"], context, content);
    // The key is durable before anything is encrypted with it.
    await makeDirectories(dirname(key), 0o700);
    if (!isSaved) await writeWhole(key, content, 0o600);
    if (!isNew) return;
    context.log(`${device.name}: new encrypted volume ${luks.name}`);
    if (found !== undefined) await runProgram(["wipefs", "--all", device.path], context);
    await runProgram(encryptCommand(luks, device.path, key), context);
    await settle(device, context);
  };
  await steps.run(`volume ${luks.name}`, luks, [device], {
    used: found === undefined ? [] : [device],
    isThere: found?.type === LUKS_TYPE,
    mustCreate: () => mustEncrypt(luks, found),
    act,
  });
  if (holdersOf(device.sys).length === 0) await unlock(device, openArguments(luks, key), context);
  const { uuid = "" } = (await readSignature(device.path, context)) ?? {};
  const table = root.resolve("/etc/crypttab");
  const text = existsSync(table) ? readFileSync(table, "utf8") : "";
  const changed = withCrypttabEntry(text, luks.name, uuid, keyFile);
  if (changed !== text) await writeWhole(table, changed, 0o600);
}

/** Returns the key that the configuration gives; without one a new key for a new volume, and the saved key for one that exists. */
async function keyOf(luks: Luks, path: string, contents: Contents, isNew: boolean): Promise<Buffer> {
  const { name, device, keyFile } = luks;
  if ((keyFile.source ?? "") !== "") return await contents.read(keyFile);
  if (isNew) return Buffer.from(randomBytes(KEY_BYTES).toString("hex"));
  if (existsSync(path)) return readFileSync(path);
  throw new DiskConflict(
    `${device} is encrypted, and the key of ${name} is not known: set keyFile, or wipeVolume to replace it`,
  );
}

async function unlock(device: Device, args: readonly string[], context: DiskContext, input?: Buffer): Promise<void> {
  const command = ["cryptsetup", "luksOpen", device.path, ...args] as const;
  const options = { check: false, ...(input === undefined ? {} : { input }) };
  const { exitCode, lastOutput } = await runProgram(command, context, options);
  if (exitCode === WRONG_KEY)
    throw new DiskConflict(
      `${device.name} is encrypted with another key: set its keyFile, or wipeVolume to replace it`,
    );
  if (exitCode !== 0) throw new Error(`cryptsetup failed to open ${device.name}: ${lastOutput.trim()}`);
}
