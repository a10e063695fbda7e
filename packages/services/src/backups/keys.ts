// The backup key and the credentials of off-site locations. They are encrypted to the cluster key, so only servers can read them.
import { randomBytes } from "node:crypto";
import type { Parts } from "@keelson/service-records";
import { type AgeKey, decrypt, encrypt, NO_CLUSTER_KEY } from "@keelson/service-records";
import { listOpen } from "@keelson/service-records/core";
import type { BackupSettings, Sealed, StoredLocation, VolumeRecord } from "@keelson/service-records/schemas";
import { NoKeyError, ServiceError } from "@keelson/service-records/schemas";
import { Location } from "@keelson/volumes/core";
import { DEFAULT_RETENTION } from "./core/retention.ts";
import { findCredentials } from "./core/settings.ts";
import { type Situation, Transaction } from "./core/transaction.ts";
import { readSituation } from "./situation.ts";

/** Commits a decision, and makes it again if something has changed meanwhile. */
export function decide<T>(parts: Parts, make: (situation: Situation, change: Transaction) => T): Promise<T> {
  return parts.writer.attempt<T>(() => {
    const change = new Transaction(parts.view);
    const result = make(readSituation(parts), change);
    const { conditions, writes } = change;
    return writes.length === 0 ? { done: result } : { conditions, writes, then: result };
  });
}

const seal = async ({ id, recipient }: AgeKey, text: string): Promise<Sealed> => ({
  keyId: id,
  file: await encrypt(text, [recipient]),
});

async function unseal({ keyring, view }: Parts, { keyId, file }: Sealed): Promise<string> {
  if (!view.single("keyring")?.keys.some(({ id }) => id === keyId))
    throw new NoKeyError(
      "the backup key is encrypted with a cluster key that was given up. Bring that back with fleetctl secret import-key, or begin new backups with fleetctl backup configure --to",
    );
  const key = (await keyring.keys()).find(({ id }) => id === keyId);
  if (key === undefined) throw new NoKeyError(NO_CLUSTER_KEY);
  return (await decrypt(file, key)).toString();
}

/** Returns the settings of backups, and creates them together with the backup key. With `mayReplace`, also if the old key is lost. @throws NoKeyError */
export async function requireSettings(parts: Parts, { mayReplace = false } = {}): Promise<BackupSettings> {
  const { view, keyring } = parts;
  const readUsable = () => {
    const settings = view.single("backup");
    return !mayReplace || view.single("keyring")?.keys.some(({ id }) => id === settings?.key.keyId)
      ? settings
      : undefined;
  };
  const usable = readUsable();
  if (usable !== undefined) return usable;
  const key = await seal((await keyring.require())[0], randomBytes(32).toString("hex"));
  const isUnfinished = ({ incoming, oldCopies }: VolumeRecord) => incoming !== undefined || oldCopies.length > 0;
  if (view.all("volume").values().some(isUnfinished) && mayReplace)
    throw new ServiceError(
      "new backups can only begin when no volume has an old copy (see: fleetctl volume rm --help)",
    );
  // After `secret rekey --forget` the old repositories cannot be opened. The volumes get new records, and with them new repositories.
  for (const id of view.single("backup") === undefined ? [] : view.all("volume").keys())
    await decide(parts, (_, change) => readUsable() ?? change.put("volume", id, undefined));
  return await decide(parts, ({ nowMs }, change) => {
    const settings = readUsable() ?? {
      createdMs: nowMs,
      key,
      locations: [],
      retention: DEFAULT_RETENTION,
      state: { backup: {}, offSite: {} },
    };
    change.putSingle("backup", settings);
    return settings;
  });
}

export const readBackupKey = async (parts: Parts): Promise<string> =>
  await unseal(parts, (await requireSettings(parts)).key);

export async function sealLocation(parts: Parts, key: AgeKey, location: Location): Promise<StoredLocation> {
  const { createId, nowMs } = readSituation(parts);
  const url = location.url.replace(/(?<=[^:/])\/+$/, "");
  return { id: createId(), url, createdMs: nowMs, sealed: await seal(key, JSON.stringify({ ...location, url })) };
}

/** Returns a stored location, or one that is being tested. @throws ServiceError, NoKeyError */
export async function readLocation(parts: Parts, id: string): Promise<Location> {
  const { view } = parts;
  const candidates = listOpen(view).flatMap(({ request }) => request.settings?.location ?? []);
  const stored = [...(view.single("backup")?.locations ?? []), ...candidates].find((location) => location.id === id);
  if (stored === undefined) throw new ServiceError("the off-site location has been changed in the meantime");
  const { sealed } = findCredentials(view.single("backup"), stored);
  return { ...Location.parse(JSON.parse(await unseal(parts, sealed))), url: stored.url };
}
