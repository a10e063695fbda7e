import { expect, it } from "vitest";
import { formatConfig, readConfig } from "./config.ts";
import { checkLimits } from "./limits.ts";
import { Report } from "./report.ts";
import type { Config } from "./schema.ts";
import { checkSystemDisk, explainSystemDisk, splitSystemDisk, withoutSystemDisk } from "./system-disk.ts";

const MIRROR = "mirror: { devices: [/dev/sda, /dev/sdb] }";
const DATA = "storage: { filesystems: [{ device: /dev/sdc, format: ext4 }] }";

function read(text: string, head = "variant: keelson\nversion: 1.0.0"): Config {
  const { config, findings } = readConfig(`${head}\n${text}`);
  if (config === undefined) throw new Error(JSON.stringify(findings));
  return config;
}

function listErrors(check: (report: Report) => void): string[] {
  const report = new Report();
  check(report);
  return report.findings.map(({ place, message }) => `${place?.at.line}: ${message}`);
}

it.each([
  [MIRROR, { mirror: ["/dev/sda", "/dev/sdb"], isEncrypted: false }],
  ["luks: { tpm2: true, threshold: 1, discard: true }", { mirror: undefined, isEncrypted: true, discards: true }],
  [`${MIRROR}, luks: { tpm2: true }`, { mirror: ["/dev/sda", "/dev/sdb"], isEncrypted: true, discards: false }],
])("finds %s, also in the rendered file, and keeps the other disks", (wish, want) => {
  const config = read(`boot_device: { ${wish} }\n${DATA}`);
  for (const each of [config, readConfig(formatConfig(config)).config as Config]) {
    const { systemDisk, rest } = splitSystemDisk(each);
    expect(systemDisk).toMatchObject(want);
    expect(formatConfig(rest)).toBe(formatConfig(read(DATA)));
  }
});

it("accepts a file for Fedora CoreOS whose root is ext4", () => {
  const root = "storage: { filesystems: [{ device: /dev/md/md-root, format: ext4 }] }";
  const config = read(`boot_device: { layout: x86_64, ${MIRROR} }\n${root}`, "variant: fcos\nversion: 1.5.0");
  expect(explainSystemDisk(config)).toEqual(["system disk: osctl install mirrors it on /dev/sda and /dev/sdb"]);
});

it.each([
  ["boot_device: { luks: { tang: [{ url: 'https://tang.example', thumbprint: x }] } }", /^3: only the TPM can unlock/],
  ["boot_device: { mirror: { devices: [/dev/sda, /dev/sdb, /dev/sdc] } }", /^3: .* exactly two disks/],
  [
    `boot_device: { ${MIRROR} }\nstorage: { disks: [{ device: /dev/sda, partitions: [{ label: root-1, size_mib: 9000 }] }] }`,
    /^3: the disk with the system cannot be changed/,
  ],
])("refuses %s with its line", (text, want) => {
  const errors = listErrors((report) => checkLimits(withoutSystemDisk(read(text), report), report));
  expect(errors).toContainEqual(expect.stringMatching(want));
});

it.each([
  ["quiet", [expect.stringContaining("is not mirrored or encrypted")]],
  ["keelson.mirror=1", [expect.stringContaining("is not encrypted, and only osctl install")]],
  ["keelson.mirror=1 keelson.luks=2", []],
])("compares the wish with a machine that has booted with %s", (commandLine, want) => {
  const config = read(`boot_device: { ${MIRROR}, luks: { tpm2: true } }`);
  expect(listErrors((report) => checkSystemDisk(config, commandLine, report))).toEqual(want);
});
