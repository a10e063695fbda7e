// Restores the backups that record-backups.ts has recorded with an earlier release.
import { readFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { upstreamPackage } from "@keelson/testkit";
import { afterAll, beforeAll, describe, expect, it, vi } from "vitest";
import type { LogReplay, Snapshot, SnapshotSource } from "../../src/core/index.ts";
import { parseKeyFile } from "../../src/core/key-file.ts";
import { findIncoming } from "../../src/files/layout.ts";
import { ResticLab } from "../restic/lab.ts";

const restic = await upstreamPackage("restic", "trixie");
if (!restic.ok) process.stdout.write(`skipped: the backups of earlier releases: ${restic.reason}\n`);

describe.skipIf(!restic.ok).each(["0.6.0"])("the backups of release %s", (release) => {
  const directory = join(import.meta.dirname, "../testdata", release);
  const parts = new AsyncDisposableStack();
  let lab: ResticLab;
  let snapshots: Record<"db" | "firstLog" | "lastLog", Snapshot>;

  /** Returns each line of the restored files, after the name of its file. */
  async function restore(id: string, backup: Snapshot, source: SnapshotSource, replay?: LogReplay): Promise<string> {
    const volume = { id, path: lab.dir.join(id), repository: id, source, replay, ...backup };
    await lab.run("location" in source ? "server" : "worker", { type: "restore", volumes: [volume] });
    const incoming = findIncoming(volume, { assignment: { operation: "op" }, operationDirectory: "" });
    return await lab.sh(`cd '${incoming}'; grep -H . *`);
  }

  beforeAll(async () => {
    if (restic.ok) vi.stubEnv("PATH", `${dirname(restic.binary("restic"))}:${process.env["PATH"]}`);
    parts.defer(() => void vi.unstubAllEnvs());
    lab = parts.use(await ResticLab.start());
    lab.backupKey = parseKeyFile(await readFile(join(directory, "example.backup-key"), "utf8"), "key").backupKey;
    lab.locations["nas"] = { url: lab.dir.join("nas"), variables: {} };
    await lab.sh(`tar -xzf '${directory}/repositories.tar.gz'`);
    snapshots = JSON.parse(await readFile(join(directory, "snapshots.json"), "utf8"));
  });
  afterAll(async () => await parts.disposeAsync());

  it.each([{ serverId: "server" }, { location: "nas" }])("restore a volume and its log from %j", async (source) => {
    expect(await restore("db", snapshots.db, source)).toBe("rows:rows\n");
    expect(await restore("log", snapshots.lastLog, source, { untilMs: 1_800_000_000_000 })).toBe(
      "1:one\n2:two\nkeelson-replay:until=2027-01-15T08:00:00.000Z\n",
    );
  });

  it("lead from an earlier backup of the log to the newest one of its series", async () => {
    expect(await restore("log", snapshots.firstLog, { location: "nas" }, { series: "series" })).toBe(
      "1:one\n2:two\nkeelson-replay:until=end\n",
    );
  });
});
