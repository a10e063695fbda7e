// The backup settings of units that are submitted directly, instead of being deployed as services.
import { ApiError } from "@keelson/fleet/client";
import { FLEET_SECTION, type UnitOption } from "@keelson/unit";
import { isUnsupported } from "./if-unanswered.ts";
import { CommandError, type Context } from "./io.ts";

/** Validates the backup settings of a unit, and reports whether it uses backups. @throws CommandError */
export async function checkBackupKeys(unit: string, options: readonly UnitOption[]): Promise<boolean> {
  if (!options.some(({ section, name }) => section === FLEET_SECTION && /^(?:Backup|RestoreCheck)/.test(name)))
    return false;
  // Loaded only here, because most units do not need it.
  const { checkUnitSettings, readUnitSettings } = await import("@keelson/services/definition");
  const problems = checkUnitSettings(unit, options);
  if (problems.length > 0) throw new CommandError(problems.map((problem) => `Unit ${unit}: ${problem}`).join("\n"));
  return Object.values(readUnitSettings(options)).some(Boolean);
}

/** Starts the controller of backups, which does not run in a cluster that has never had a service. */
export async function activateBackups({ io, services }: Context): Promise<void> {
  try {
    await services.call("configureBackups", {});
  } catch (error) {
    if (!(error instanceof ApiError)) throw error;
    const remedy = isUnsupported(error) ? "" : ". To try again, run: fleetctl backup configure";
    io.err(`WARNING: backups could not be turned on: ${error.message}${remedy}`);
  }
}
