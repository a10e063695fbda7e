// Records the restic repositories of a volume and its log, on a server and off-site, in ../testdata/VERSION. Run it as
// root at the commit of a release, with restic installed:
//
//   node packages/volumes/test/released/record-backups.ts
import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { VERSION } from "@keelson/types";
import type { Snapshot } from "../../src/core/index.ts";
import { formatKeyFile } from "../../src/core/key-file.ts";
import { ResticLab } from "../restic/lab.ts";

await using lab = await ResticLab.start();

async function backUp(id: string, series?: string): Promise<Snapshot> {
  const volumes = [{ id, path: lab.dir.join(id) }];
  const log = series === undefined ? undefined : { series };
  const { snapshots } = await lab.run("worker", { type: "backup", volumes, users: [], log, serverId: "server" });
  return snapshots?.[id] as Snapshot;
}

await lab.run("server", { type: "open-repositories", repositories: ["db", "log"] });
await lab.sh("mkdir db log; echo rows >db/rows; touch log/keelson-log; echo one >log/1");
const db = await backUp("db");
const firstLog = await backUp("log", "series");
await lab.sh("echo two >log/2");
const lastLog = await backUp("log", "series");

lab.locations["nas"] = { url: lab.dir.join("nas"), variables: {} };
await lab.run("server", { type: "check-location", location: "nas", mayCreate: true });
const lists = [
  { repository: "db", snapshots: [db.snapshot] },
  { repository: "log", snapshots: [firstLog.snapshot, lastLog.snapshot] },
];
await lab.run("server", { type: "upload", location: "nas", lists });

const output = join(import.meta.dirname, "../testdata", VERSION);
await mkdir(output, { recursive: true });
await lab.sh(`tar --sort=name -czf '${output}/repositories.tar.gz' backups nas`);
await writeFile(join(output, "example.backup-key"), formatKeyFile({ backupKey: lab.backupKey }));
await writeFile(join(output, "snapshots.json"), `${JSON.stringify({ db, firstLog, lastLog }, undefined, 2)}\n`);
