// Judges disks by the JSON of smartctl. A disk that gives no verdict, as most virtual disks and RAID volumes, raises nothing.
import type { MachineFinding } from "@keelson/fleet/internal";
import { isJsonObject, parseJsonObject } from "@keelson/types";

/** A disk as `smartctl --scan-open` names it. The disks behind a RAID controller share their name, and differ in their type. */
export interface SmartDevice {
  readonly name: string;
  readonly type: string;
}

const NVME = { spare: 0x01, temperature: 0x02, degraded: 0x04, readOnly: 0x08 };
/** The sense code of SCSI for "failure prediction threshold exceeded". Others are warnings about heat or background tests. */
const SCSI_FAILURE_PREDICTED = 0x5d;

const get = (value: unknown, ...path: readonly string[]): unknown =>
  path.reduce((at, key) => (isJsonObject(at) ? at[key] : undefined), value);
const getText = (value: unknown, key: string) => {
  const text = get(value, key);
  return typeof text === "string" && text !== "" ? text : undefined;
};
const toList = (value: unknown): readonly unknown[] => (Array.isArray(value) ? value : []);

/** Returns the disks that `smartctl --json --scan-open` could open. */
export function parseScan(text: string): SmartDevice[] {
  return toList(get(parseJsonObject(text), "devices")).flatMap((device) => {
    const [name, type] = [getText(device, "name"), getText(device, "type")];
    return name === undefined || type === undefined || get(device, "open_error") !== undefined ? [] : { name, type };
  });
}

/** Judges the output of `smartctl --json --info --health --attributes`. Returns undefined without a verdict, as for a disk that sleeps. */
export function assessSmart(text: string): MachineFinding[] | undefined {
  const report = parseJsonObject(text);
  if (typeof get(report, "smart_status", "passed") !== "boolean") return undefined;
  const reason = explainFailure(report);
  if (reason === undefined) return [];
  const device = getText(get(report, "device"), "info_name") ?? "?";
  const serial = getText(report, "serial_number");
  const model = getText(report, "model_name") ?? getText(report, "scsi_model_name");
  const disk =
    serial === undefined ? device : `with the serial number ${serial} (${[model ?? [], device].flat().join(", ")})`;
  const message = `the disk ${disk} is failing, because ${reason}; check your backups, and have the disk replaced`;
  return [{ type: "DiskFailing", detail: serial ?? device, severity: "problem", message }];
}

function explainFailure(report: unknown): string | undefined {
  const log = get(report, "nvme_smart_health_information_log");
  if (log !== undefined) return explainNvme(log);
  const sense = get(report, "smart_status", "scsi");
  if (sense !== undefined)
    return get(sense, "asc") === SCSI_FAILURE_PREDICTED ? "it predicts its own failure" : undefined;
  if (get(report, "smart_status", "passed") === false) return "it predicts its own failure";
  // Hard disks often pass their own test until they are dead. SSDs use this attribute in other ways, and some set it while they are healthy.
  if (!(Number(get(report, "rotation_rate")) > 0)) return undefined;
  const pending = toList(get(report, "ata_smart_attributes", "table")).find(
    (row) => get(row, "name") === "Current_Pending_Sector",
  );
  const count = Number(get(pending, "raw", "value"));
  return count > 0 ? `it cannot read ${count} of its sectors` : undefined;
}

function explainNvme(log: unknown): string | undefined {
  const warnings = Number(get(log, "critical_warning")) & ~NVME.temperature;
  if (warnings === 0) return undefined;
  if ((warnings & NVME.readOnly) !== 0) return "it has become read-only";
  if ((warnings & NVME.spare) !== 0) return "it is running out of spare blocks";
  // Many disks set this bit as soon as their warranty for writes has ended, and then work for years.
  const isOnlyWorn =
    warnings === NVME.degraded && Number(get(log, "percentage_used")) >= 100 && get(log, "media_errors") === 0;
  return isOnlyWorn ? undefined : "it reports that it is no longer reliable";
}
