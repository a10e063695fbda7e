import { expect, it } from "vitest";
import { readConfig } from "./config.ts";
import { checkLimits } from "./limits.ts";
import { Report } from "./report.ts";

function read(text: string) {
  const { config, findings } = readConfig(`variant: flatcar\nversion: 1.1.0\n${text}`);
  if (config === undefined) throw new Error(findings.map((one) => one.message).join("\n"));
  return config;
}

it("warns of a unit that mounts where nothing can be mounted, once", () => {
  const report = new Report();
  const units = ["/mnt/nas", "/data", "/var/x"].map(
    (path, i) => `{ name: a${i}.mount, contents: "[Mount]\\nWhere=${path}" }`,
  );
  checkLimits(read(`systemd: { units: [${units.join(", ")}] }`), report);
  expect(report.findings).toMatchObject([
    { level: "warning", message: expect.stringContaining("use /var/mnt/nas") },
    { level: "warning", message: expect.stringContaining("use /var/data,") },
  ]);
  const filesystem =
    "storage: { filesystems: [{ device: /dev/vdb, format: ext4, path: /data, with_mount_unit: true }] }";
  const other = new Report();
  checkLimits(read(filesystem), other);
  expect(other.findings).toHaveLength(1);
});

it("warns of users that nobody can log in as", () => {
  const report = new Report();
  const text = `passwd: { users: [{ name: a, password_hash: x }, { name: b, password_hash: x, ssh_authorized_keys: [ssh-ed25519 A] }] }
systemd: { units: [{ name: serial-getty@ttyS0.service, dropins: [{ name: a.conf }] }, { name: getty@.service, mask: true }] }`;
  checkLimits(read(text), report);
  expect(report.findings.map(({ level, place }) => `${level} ${place?.path}`)).toEqual([
    "warning systemd.units.0.name",
    "warning passwd.users.0.passwordHash",
  ]);
});

it("warns of a file that would belong to nobody instead of core", () => {
  const report = new Report();
  checkLimits(
    read("storage: { files: [{ path: /home/core/a, user: { id: 500 } }, { path: /srv/a, user: { id: 500 } }] }"),
    report,
  );
  expect(report.findings).toMatchObject([{ level: "warning", place: { path: "storage.files.0.user.id" } }]);
});

it.each([
  ["storage: { files: [{ path: /etc/containers/systemd/users/1000/a.container }] }", /have no services of their own/],
  ["storage: { files: [{ path: /home/core/.config/systemd/user/a.service }] }", /have no services of their own/],
  ["storage: { files: [{ path: /etc/a, group: { name: docker } }] }", /no group docker/],
  ["systemd: { units: [{ name: sshd.socket, enabled: true }] }", /sshd_config\.d/],
])("warns of what nothing starts: %s", (text, answer) => {
  const report = new Report();
  checkLimits(read(text), report);
  expect(report.findings).toMatchObject([{ level: "warning", message: expect.stringMatching(answer) }]);
});
