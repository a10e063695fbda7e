// fleetctl derives the fields of a definition from the same file as its unit. Another client can state anything.
import { type Definition, replicaUnit, SETTING_KEYS } from "@keelson/service-records/schemas";
import { parseRequirements } from "@keelson/unit";
import { BACKUP_SYNTAX, checkLogPath, explainUnpinned } from "../../backups/core/unit-settings.ts";
import { nextTick } from "../../jobs/core/schedule.ts";

/** The settings that apply only to pinned volumes. */
const PINNED_SETTINGS = ["backup", "backupLive", "backupCommand", "backupLog", "restoreCheck", "migrate"] as const;

function explainBackups({ name, options, runtime, settings }: Definition, nowMs: number): string | undefined {
  const { backup, backupLive = [], backupLog, backupLogCommand } = settings;
  const field = PINNED_SETTINGS.find((one) => settings[one]);
  const unpinned = runtime.isGlobal ? "cannot be used with Global=true" : explainUnpinned(options);
  if (field !== undefined && unpinned !== undefined) return `${SETTING_KEYS[field]}= ${unpinned}`;
  if (settings.migrate && parseRequirements(options).requirements.machineId !== undefined)
    return "Migrate= cannot be used with MachineID=";
  if (typeof backup === "object" && nextTick(backup, nowMs) === undefined)
    return `Backup= is not ${BACKUP_SYNTAX.Backup.expected}`;
  if (backupLive.some((path) => BACKUP_SYNTAX.BackupLive.parse(path) !== path))
    return `BackupLive= is not ${BACKUP_SYNTAX.BackupLive.expected}`;
  if (backupLog === undefined) return backupLogCommand && "BackupLogCommand= needs BackupLog=";
  if (runtime.isJob || backup === false) return "BackupLog= cannot be used in a job or with Backup=false";
  // The data may be in an unnamed volume of the image, which the server does not always know.
  const problem = checkLogPath(backupLog, replicaUnit(name, 1), options, ["/"], Boolean(backup));
  return problem && `BackupLog= ${problem}`;
}

/** Reports whether an address is a loopback or an unspecified address, or an IPv4 address in the form of IPv6. */
function isLocal(address: string): boolean {
  if (!address.includes(":")) return /^(?:127|0)\./.test(address);
  return /^\[::(?:1?|ffff:\w+:\w+)\]$/.test(URL.parse(`http://[${address}]`)?.hostname ?? "[::]");
}

/** Returns the field of a definition that fleetctl would not have written, with the reason, or undefined. */
export function explainContradiction(definition: Definition, nowMs: number): string | undefined {
  const type = definition.options.findLast(({ section, name }) => section === "Service" && name === "Type")?.value;
  if ((type === "oneshot") !== (definition.runtime.isJob === true))
    return "a job needs Type=oneshot, and a service cannot have it";
  // The machine itself forwards the queries.
  const server = definition.settings.nameServers?.find(isLocal);
  if (server !== undefined) return `NameServer=${server} is not an IP address outside the loopback network`;
  return explainBackups(definition, nowMs);
}
