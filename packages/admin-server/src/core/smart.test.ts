// The reports have the form of smartctl 7, shortened to the parts that matter, with invented serial numbers.
import { expect, it } from "vitest";
import { assessSmart, parseScan } from "./smart.ts";

const attribute = (id: number, name: string, raw: number, when_failed = "") => ({
  id,
  name,
  when_failed,
  raw: { value: raw, string: `${raw}` },
});

const ata = (passed: boolean, rotation_rate: number, ...table: object[]) => ({
  smartctl: { exit_status: passed ? 0 : 24 },
  device: { name: "/dev/sda", info_name: "/dev/sda [SAT]", type: "sat", protocol: "ATA" },
  model_name: "HGST HUS726040ALA610",
  serial_number: "K4H7XN2B",
  rotation_rate,
  smart_status: { passed },
  ata_smart_attributes: { revision: 16, table },
});

const nvme = (critical_warning: number, changes: object = {}) => ({
  device: { name: "/dev/nvme0", info_name: "/dev/nvme0", type: "nvme", protocol: "NVMe" },
  model_name: "SAMSUNG MZVLB512HAJQ-00000",
  serial_number: "S3W8NX0A123456",
  smart_status: { passed: critical_warning === 0, nvme: { value: critical_warning } },
  nvme_smart_health_information_log: {
    critical_warning,
    temperature: 35,
    available_spare: 100,
    available_spare_threshold: 10,
    percentage_used: 3,
    media_errors: 0,
    num_err_log_entries: 62,
    ...changes,
  },
});

const scsi = (scsi_model_name: string, smart_status?: object) => ({
  device: { name: "/dev/bus/0", info_name: "/dev/bus/0 [megaraid_disk_01]", type: "megaraid,1", protocol: "SCSI" },
  scsi_model_name,
  serial_number: "Z1Z5ABCD",
  rotation_rate: 7200,
  scsi_grown_defect_list: 12,
  smart_status,
});
const sense = (asc: number, ascq: number, ie_string: string) => ({ passed: false, scsi: { asc, ascq, ie_string } });

const assess = (report: object) => assessSmart(JSON.stringify(report));

it.each([
  [
    "a hard disk that fails its own test",
    ata(false, 7200, attribute(5, "Reallocated_Sector_Ct", 1975, "now")),
    "predicts its own failure",
  ],
  [
    "a hard disk that passes with unreadable sectors",
    ata(true, 7200, attribute(197, "Current_Pending_Sector", 48)),
    "cannot read 48 of",
  ],
  ["an NVMe disk without spare blocks", nvme(0x05, { available_spare: 4, percentage_used: 180 }), "spare blocks"],
  ["a read-only NVMe disk", nvme(0x09), "read-only"],
  ["a new NVMe disk that is unreliable", nvme(0x04), "no longer reliable"],
  ["a worn NVMe disk that has lost data", nvme(0x04, { percentage_used: 130, media_errors: 9 }), "no longer reliable"],
  ["an NVMe disk whose capacitor is dead", nvme(0x10), "no longer reliable"],
  [
    "a SAS disk behind a controller",
    scsi("SEAGATE ST4000NM0023", sense(0x5d, 0x32, "DATA CHANNEL IMPENDING FAILURE")),
    "predicts",
  ],
])("reports %s by its serial number", (_, report, reason) => {
  const { serial_number: serial } = report;
  expect(assess(report)).toEqual([
    {
      type: "DiskFailing",
      detail: serial,
      severity: "problem",
      message: expect.stringMatching(`serial number ${serial} .*${reason}`),
    },
  ]);
});

it.each([
  [
    "an old hard disk that has replaced some sectors, and was once too hot",
    ata(
      true,
      7200,
      attribute(5, "Reallocated_Sector_Ct", 16),
      attribute(190, "Airflow_Temperature_Cel", 41, "past"),
      attribute(197, "Current_Pending_Sector", 0),
    ),
  ],
  ["an SSD whose count of pending sectors comes and goes", ata(true, 0, attribute(197, "Current_Pending_Sector", 1))],
  ["an NVMe disk beyond its warranty", nvme(0x04, { percentage_used: 255 })],
  ["a hot NVMe disk", nvme(0x02, { temperature: 83 })],
  ["an NVMe disk with a few old errors", nvme(0, { media_errors: 7 })],
  [
    "the NVMe disk of a cloud, which has no spare blocks",
    nvme(0, { available_spare: 0, available_spare_threshold: 0 }),
  ],
  ["a hot SAS disk", scsi("SEAGATE ST4000NM0023", sense(0x0b, 1, "Warning - specified temperature exceeded"))],
  ["a RAID volume", scsi("DELL PERC H730P Mini", { passed: true })],
])("finds nothing wrong with %s", (_, report) => {
  expect(assess(report)).toEqual([]);
});

it("has no verdict for a virtual disk, a disk that sleeps, or other output", () => {
  const asleep = { smartctl: { messages: [{ string: "Device is in STANDBY mode, exit(2)" }], exit_status: 2 } };
  const virtual = { ...scsi("VMware Virtual disk"), smart_support: { available: false } };
  expect([assess(asleep), assess(virtual), assessSmart("=======> UNRECOGNIZED OPTION: json")]).toEqual([
    undefined,
    undefined,
    undefined,
  ]);
});

it("lists the disks that could be opened", () => {
  const devices = [
    { name: "/dev/sda", type: "scsi", open_error: "DELL or MegaRaid controller, please try adding '-d megaraid,N'" },
    { name: "/dev/bus/0", type: "sat+megaraid,0" },
  ];
  expect([parseScan(JSON.stringify({ devices })), parseScan("{}")]).toEqual([devices.slice(1), []]);
});
