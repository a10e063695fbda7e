import { expect, it } from "vitest";
import { planBackupDirectories } from "./backup-directories.ts";

const findPath = (name: string) => `/var/lib/rkt/volumes/${name}`;
const flags = ["pg", "files"].map(
  (name) => `--volume=${name},kind=host,source=${findPath(name)} --mount=volume=${name},target=/${name}`,
);
const UNIT = `# /run/fleet/units/db@1.service\n[Service]\nExecStartPre=/usr/lib/rkt/rt-prepare %N ${flags.join(" ")}\n`;

it.each([
  ["$BACKUP_DIRECTORY", ["files", "pg"], ["pg", "files"]],
  ["$BACKUP_DIRECTORY", ["pg"], ["pg"]],
  ["$BACKUP_DIRECTORY", ["files"], []],
  ["--to=/run/backup/files/x", ["files"], ["files"]],
  ["/run/backup/files", ["pg"], []],
  ["/run/backup/misspelled", ["files", "pg"], ["pg", "files"]],
])("gives a command with %s, in an operation on %j, the directories %j", (word, names, expected) => {
  const user = {
    unit: "db@1.service",
    mounts: names.map((name) => ({ name, path: findPath(name) })),
    backupCommand: ["dump", word],
  };
  expect([...planBackupDirectories(user, UNIT)]).toEqual(
    expected.map((name) => [findPath(name), `/run/backup/${name}`]),
  );
});
