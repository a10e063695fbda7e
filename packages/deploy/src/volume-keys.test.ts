import { expect, it } from "vitest";
import { defineService } from "./testing.ts";

const CONTAINER = "[Container]\nImage=db\nVolume=db:/data\n[X-Fleet]\n";
const COMPOSE = "volumes: {db: {}}\nservices:\n  db:\n    image: db\n    volumes: ['db:/data']\n";

it("reads the keys from x-fleet without changing the unit", async () => {
  const plain = await defineService({ "compose.yaml": COMPOSE });
  const { settings, options } = await defineService({
    "compose.yaml": `${COMPOSE}    x-fleet:
      Backup: "0 * * * *"
      BackupLive: [/data/a/, /data/b c]
      BackupCommand: [sh, -c, "dump $$USER > 1%%"]
      RestoreCheck: >
        check --table 'a b'
      Migrate: true
`,
  });
  expect(options).toEqual(plain.options);
  expect(settings).toEqual({
    ...plain.settings,
    backup: { cron: "0 * * * *", zone: "UTC" },
    backupLive: ["/data/a", "/data/b c"],
    backupCommand: ["sh", "-c", "dump $USER > 1%%"],
    restoreCheck: ["check", "--table", "a b"],
    migrate: true,
  });
});

it.each([
  ["Backup=often", "Backup=often is not true, false, or a cron schedule"],
  ["BackupLive=/database", "BackupLive=/database is not in a volume: name a path in /data"],
  ["BackupCommand=dump | gzip", "BackupCommand=dump | gzip is not a single command"],
  ["Backup=true\nGlobal=true", "Backup=true cannot be used with Global=true"],
  ["Migrate=true\nPin=false", "Migrate=true cannot be used with Pin=false"],
  ["Migrate=true\nMachineID=113f16a7", "Migrate=true cannot be used with MachineID="],
])("refuses %j with its line", async (lines, message) => {
  await expect(defineService({ "db.container": CONTAINER + lines })).rejects.toThrow(`db.container:5: ${message}`);
});

it("lets a service that is not pinned turn backups and moves off", async () => {
  const { settings } = await defineService({ "db.container": `${CONTAINER}Pin=false\nBackup=false\nMigrate=false` });
  expect(settings).toMatchObject({ backup: false, migrate: false });
});
