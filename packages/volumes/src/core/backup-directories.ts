import { join } from "node:path/posix";
import { containerMounts, parseOptions, parseRequirements, parseUnitName } from "@keelson/unit";
import { isWithin, PROJECT_DIRECTORY } from "./paths.ts";
import type { VolumeUser } from "./tasks.ts";

const ROOT = "/run/backup";

/**
 * Returns the directory that `BackupCommand=` may fill for each volume path, in the order in which the container mounts them.
 *
 * An operation may cover only some of a unit's volumes. The result is empty if the command is meant for another one, since a dump of the
 * database would otherwise become the backup of the uploads.
 */
export function planBackupDirectories(
  { unit, mounts, backupCommand = [] }: Pick<VolumeUser, "unit" | "mounts" | "backupCommand">,
  unitFile: string,
): Map<string, string> {
  const [options, name] = [parseOptions(unitFile).filter(({ section }) => section === "Service"), parseUnitName(unit)];
  const volumes = (parseRequirements(options, name).requirements.volumes ?? []).filter(
    (path) => !isWithin(path, `${PROJECT_DIRECTORY}/.pins`),
  );
  const written = containerMounts(options, name).flatMap(({ source, isReadOnly }) =>
    !isReadOnly && volumes.includes(source) ? source : [],
  );
  const all = [...new Set([...written, ...volumes, ...mounts.map(({ path }) => path)])];
  const directories = new Map(
    mounts
      .toSorted((a, b) => all.indexOf(a.path) - all.indexOf(b.path))
      .map((mount) => [mount.path, join(ROOT, join("/", mount.name))]),
  );
  const named = backupCommand.join(" ").match(/\/run\/backup\/[^\s"';&|)]+/g);
  const isMeant =
    named === null
      ? directories.has(all[0] ?? "")
      : named.every((path) => directories.values().some((one) => isWithin(path, one)));
  return isMeant || directories.size === all.length ? directories : new Map();
}
