import type { BackupSettings, SettingsChange, StoredLocation } from "@keelson/service-records/schemas";
import { readRetention } from "./retention.ts";
import type { Situation } from "./transaction.ts";

/** Returns the settings after `fleetctl backup configure` or `resume`. */
export function changeSettings(
  { view, nowMs }: Pick<Situation, "view" | "nowMs">,
  old: BackupSettings,
  { location, serverId, retention }: SettingsChange,
): BackupSettings {
  const settings = {
    ...old,
    isConfigured: true,
    serverId: serverId === null ? undefined : (serverId ?? old.serverId),
    retention: { ...readRetention(old), ...retention },
    retentionMs: retention === undefined ? old.retentionMs : nowMs,
    hasOwnRetention: Object.values(retention ?? {}).some((count) => count !== undefined) || old.hasOwnRetention,
  };
  if (location === undefined) return settings;
  const used = new Set(
    view
      .all("volume")
      .values()
      .flatMap(({ backups }) => backups.map((backup) => backup.location)),
  );
  // The same place may have been emptied, so its backups are uploaded again. Until then they are read with the new credentials.
  // The previous location stays in any case, because it is yet to get the note about its successor.
  const earlier = old.locations
    .filter(({ id, isReadOnly }) => used.has(id) || isReadOnly || id === old.location)
    .map((one) => (one.url === location?.url ? { ...one, sealed: location.sealed } : one));
  return {
    ...settings,
    locations: location === null ? earlier : [...earlier, location],
    location: location?.id,
    isExported: location === null && old.isExported,
    isSuspended: undefined,
    state: { ...old.state, offSite: {}, startedMs: undefined, isStale: true },
  };
}

/** Returns the settings for a cluster that was started from another one's snapshot. This may be a drill, so it must not touch the other's backups. */
export const suspend = (old: BackupSettings): BackupSettings => ({
  ...old,
  isSuspended: true,
  locations: old.locations.map((location) => ({ ...location, isReadOnly: true })),
});

/**
 * Returns the locations of a lost cluster with the one from which its state was read. If the operator has corrected the
 * URL or the credentials, that also holds for the earlier records of the same place.
 */
export function adoptLocation(locations: readonly StoredLocation[], source: StoredLocation): StoredLocation[] {
  const knownUrl = locations.find(({ id }) => id === source.id)?.url;
  const correct = (one: StoredLocation) =>
    one.url === knownUrl ? { ...one, url: source.url, sealed: source.sealed } : one;
  return [...locations.filter(({ id }) => id !== source.id).map(correct), source];
}

/** Returns the URL that the operator has chosen, without the subdirectory of `fleetctl backup resume`. */
export const stripResumed = (url: string): string => url.replace(/\/resumed-[\w-]+$/, "");

/**
 * Returns the location whose credentials open another one. What a lost cluster has written lies around the present
 * location, and no command can give it new credentials of its own.
 */
export function findCredentials(settings: BackupSettings | undefined, wanted: StoredLocation): StoredLocation {
  const present = settings?.locations.find(({ id }) => id === settings.location);
  const isSamePlace = present !== undefined && stripResumed(present.url) === stripResumed(wanted.url);
  return isSamePlace && wanted.isReadOnly === true ? present : wanted;
}
