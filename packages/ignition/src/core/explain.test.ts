import { expect, it } from "vitest";
import { readConfig } from "./config.ts";
import { explainConfig } from "./explain.ts";
import { checkLimits } from "./limits.ts";
import { Report } from "./report.ts";

function read(text: string) {
  const { config, findings } = readConfig(`variant: flatcar\nversion: 1.1.0\n${text}`);
  if (config === undefined) throw new Error(findings.map((one) => one.message).join("\n"));
  return config;
}

it("describes what happens in the order in which it happens", () => {
  const config = read(`
systemd:
  units: [{ name: web.service, enabled: true, contents: "[Service]\\nExecStart=/bin/true\\n[Install]\\nWantedBy=x.target" }]
passwd:
  users:
    - { name: core, ssh_authorized_keys: [ssh-ed25519 A], groups: [sudo] }
    - { name: guest }
storage:
  files:
    - { path: /etc/app/deep/x, contents: { source: "https://me:secret@example.com/x?token=1" }, mode: 0600 }
    - { path: /etc/hostname, overwrite: true, contents: { inline: "m1" } }
  links: [{ path: /a, target: /etc/hostname, hard: true }]
  directories: [{ path: /etc/app, user: { name: core } }]
  disks: [{ device: /dev/sdb, wipe_table: true, partitions: [{ label: data }] }]
  filesystems: [{ device: /dev/disk/by-partlabel/data, format: xfs, path: /var/data }]
`);
  expect(explainConfig(config)).toEqual([
    "disk /dev/sdb: ALL PARTITIONS ARE DELETED, partition data with the free space",
    "xfs on /dev/disk/by-partlabel/data: one that exists is kept",
    "mount /dev/disk/by-partlabel/data at /var/data",
    "user core: in sudo, 1 SSH key",
    "user guest: cannot log in: no SSH key and no password",
    "directory /etc/app: owner core",
    'file /etc/hostname: "m1", replaces what is there',
    "file /etc/app/deep/x: https://example.com/x?…, mode 0600",
    "hard link /a -> /etc/hostname",
    "unit web.service: written, started at each boot",
  ]);
});

it.each([
  [
    'systemd: { units: [{ name: a.service, contents: "[Service]\\nExecStart=/usr/bin/rpm-ostree install vim" }] }',
    /no package manager/,
  ],
  [
    'systemd: { units: [{ name: a.service, contents: "[Service]\\nExecStart=/usr/bin/docker run nginx" }] }',
    /no Docker: write .*\.container/,
  ],
  ["storage: { files: [{ path: /etc/yum.repos.d/a.repo }] }", /no package manager/],
  ["storage: { files: [{ path: /usr/bin/tool }] }", /read-only: write below \/usr\/local/],
  ["storage: { files: [{ path: /etc/NetworkManager/system-connections/a }] }", /systemd-networkd/],
  ["storage: { files: [{ path: /etc/a, contents: { source: 's3://a/b' } }] }", /use https/],
  ["storage: { directories: [{ path: /data/x }] }", /read-only: use \/var\/data\/x/],
  ["storage: { files: [{ path: /boot/grub/custom.cfg }] }", /belong to the version/],
  ["storage: { filesystems: [{ device: /dev/vdb, format: ext4, path: /data }] }", /use \/var\/data,/],
  ["storage: { filesystems: [{ device: /dev/vdb, format: ext4, path: /var }] }", /state of the system/],
  ["storage: { filesystems: [{ device: /dev/vdb, format: ext4, path: /srv/a }] }", /use \/var\/srv\/a$/],
  ["passwd: { users: [{ name: a, home_dir: /data/a }] }", /use \/var\/data\/a,/],
  ["storage: { filesystems: [{ device: /dev/disk/by-partlabel/root, format: ext4 }] }", /disk with the system/],
  ["storage: { raid: [{ name: a, level: linear, devices: [/dev/sdb] }] }", /use raid0/],
])("refuses what Keelson does not have, with the remedy: %s", (text, answer) => {
  const report = new Report();
  checkLimits(read(text), report);
  expect(report.findings).toMatchObject([
    { level: "error", message: expect.stringMatching(answer), place: { path: expect.any(String) } },
  ]);
});

it("accepts what only looks like it", () => {
  const report = new Report();
  const unit = "[Service]\\nEnvironment=DOCKER=no\\nExecStart=/usr/local/bin/dnf-exporter --yum=off";
  checkLimits(
    read(
      `systemd: { units: [{ name: a.service, contents: "${unit}" }] }
storage: { files: [{ path: /usr/local/bin/x }], directories: [{ path: /opt }], filesystems: [{ device: /dev/vdb, format: swap }] }
passwd: { users: [{ name: a, home_dir: /nonexistent, no_create_home: true }] }`,
    ),
    report,
  );
  expect(report.findings).toEqual([]);
});
