import type { ServiceView } from "../view.ts";
import type { BackupSettings, SettingsChange } from "./records.ts";

/** Returns the settings after `fleetctl backup configure` or `resume`. */
export function changeSettings(
  view: ServiceView,
  old: BackupSettings,
  { location, serverId, retention }: SettingsChange,
): BackupSettings {
  const settings = {
    ...old,
    isConfigured: true,
    serverId: serverId === null ? undefined : (serverId ?? old.serverId),
    retention: { ...old.retention, ...retention },
  };
  if (location === undefined) return settings;
  const used = new Set(
    view
      .all("volume")
      .values()
      .flatMap(({ backups }) => backups.map((backup) => backup.location)),
  );
  // New credentials for the same place must not make the cluster forget what is stored there.
  const same = old.locations.find(({ url }) => url === location?.url);
  const current = location === null ? [] : [{ ...location, id: same?.id ?? location.id }];
  return {
    ...settings,
    locations: [...old.locations.filter((one) => one !== same && (used.has(one.id) || one.isReadOnly)), ...current],
    location: current[0]?.id,
    isExported: location === null && old.isExported,
    isSuspended: undefined,
    state: { ...old.state, offSite: same === undefined ? {} : old.state.offSite, startedMs: undefined, isStale: true },
  };
}

/** Returns the settings for a cluster that was started from another one's snapshot. This may be a drill, so it must not touch the other's backups. */
export const suspend = (old: BackupSettings): BackupSettings => ({
  ...old,
  isSuspended: true,
  locations: old.locations.map((location) => ({ ...location, isReadOnly: true })),
});
