import { ApiError } from "@keelson/fleet/client";
import { expect, it } from "vitest";
import { answerCalls, FAILED, HELLO, IDS, ok, RUNNING, SUCCEEDED, TestFleet, VOLUME } from "./testing.ts";

const fleet = new TestFleet();
const fleetctl = fleet.fleetctl.bind(fleet);
const start = () => ({ operations: [RUNNING] });
const BACKED_UP = {
  ...VOLUME,
  sizeBytes: 1.4e9,
  backup: { succeededMs: Date.now() - 3 * 3_600_000 },
  problems: [{ severity: "error", message: "db is overdue" }],
};

it("lists volumes, with their problems on standard error", async () => {
  answerCalls({ listVolumes: () => ({ volumes: [BACKED_UP] }) });
  expect(await fleetctl("volume list --no-legend")).toEqual(
    ok("db  m1  1.3G  db@1  3h ago  -  -  -\n", "ERROR: db is overdue\n"),
  );
  expect((await fleetctl("volume list")).stdout).toMatch(
    /^VOLUME +MACHINE +SIZE +USED BY +BACKUP +OFF-SITE +TESTED +RECOVERABLE\n/,
  );
  expect(JSON.parse((await fleetctl("volume list -o json")).stdout)).toEqual([BACKED_UP]);
});

it("shows backups in the status of a service, without changing the exit code", async () => {
  const volumes = [{ ...VOLUME, details: BACKED_UP }];
  const service = {
    name: "db",
    ready: 1,
    wanted: 1,
    endpoints: [],
    replicas: [],
    certificates: [],
    warnings: [],
    volumes,
  };
  answerCalls({ listServices: () => ({ services: [service] }) });
  expect(await fleetctl("status db")).toEqual(
    ok(
      expect.stringContaining("db@m1: 1.3G, last backup 3h ago, last restore test never\n     Error: db is overdue\n"),
    ),
  );
});

it.each([
  ["warning", 0],
  ["error", 1],
])("backup status with the severity %s exits with %i", async (severity, exitCode) => {
  answerCalls({ getBackupStatus: () => ({ isActive: true, problems: [{ severity, message: "look here" }] }) });
  expect(await fleetctl("backup status")).toMatchObject({ exitCode, stdout: expect.stringContaining("look here") });
});

it.each<[string, string, object]>([
  ["volume rm db", "removeVolume", { volume: "db", scope: "volume" }],
  ["volume rm db --backups", "removeVolume", { scope: "everything" }],
  ["volume rm db --old-copies", "removeVolume", { scope: "old-copies" }],
  ["volume undo db --force", "undoVolume", { isForced: true }],
  ["backup run", "runBackup", { volumes: [] }],
  ["backup test a b", "testBackup", { volumes: ["a", "b"] }],
  ["backup rm db --id b1", "removeBackup", { volume: "db", backup: "b1" }],
  ["backup restore db --in-place", "restoreBackup", { isInPlace: true }],
  ["backup test a --at 2026-12-28T03:00:12Z", "testBackup", { atMs: Date.UTC(2026, 11, 28, 3, 0, 12, 999) }],
  ["backup restore db --at 2026-12-28", "restoreBackup", { atMs: new Date(2026, 11, 29).getTime() - 1 }],
  ["backup restore db --at 2026-12-28T03:00:12Z", "restoreBackup", { atMs: Date.UTC(2026, 11, 28, 3, 0, 12, 999) }],
  ["backup restore db --id b1 --machine 2222", "restoreBackup", { backup: "b1", machineId: IDS[1] }],
])("%s calls %s and prints the result", async (line, call, request) => {
  const requests = answerCalls({ [call]: start, getOperation: () => SUCCEEDED });
  expect(await fleetctl(line)).toEqual(ok("db: done\n"));
  expect(requests[0]).toMatchObject([call, request]);
});

it.each([
  "volume rm db --backups --old-copies",
  "backup restore db --at 2026-02-30",
  "backup restore db --at 20261228",
  "backup restore db --at today --id b1",
  "backup restore db --id=",
  // This server makes no plans.
  "backup restore db --dry-run",
  "backup exec db",
  "backup exec db --id= -- sh",
  "backup exec db --wait soon -- sh",
  "backup cat db",
  "backup files db a b",
])("refuses %s without a request", async (line) => {
  const requests = answerCalls({ removeVolume: start, restoreBackup: start, execInBackup: start, browseBackup: start });
  expect([(await fleetctl(line)).exitCode, requests]).toEqual([1, []]);
});

it("brings a log up to the wanted time, shows the plan, and only then restores", async () => {
  let laggingLogs = ["log@m1"];
  const requests = answerCalls({
    planRestore: () => ({ plan: [laggingLogs.length > 0 ? "loses more" : "loses little"], laggingLogs }),
    runBackup() {
      laggingLogs = [];
      return { operations: [{ ...SUCCEEDED, kind: "backup" }] };
    },
    restoreBackup: () => ({ operations: [SUCCEEDED] }),
  });
  expect(await fleetctl("backup restore shop --at 1m --dry-run")).toEqual(ok("Plan:\n  loses little\n"));
  expect(await fleetctl("backup restore shop --at 1m")).toEqual(ok("Plan:\n  loses little\ndb: done\n"));
  expect(requests.map(([call]) => call).join()).toBe("planRestore,runBackup,planRestore,planRestore,restoreBackup");
});

it("does not wait with --no-block", async () => {
  answerCalls({ runBackup: start });
  expect(await fleetctl("backup run --no-block")).toEqual(ok(expect.stringContaining("operation 7 has started")));
});

it("follows an operation through a restart of fleetd, and logs the progress of a long one", async () => {
  let polls = 0;
  answerCalls({
    runBackup: start,
    getOperation() {
      if (++polls === 1) throw new ApiError(0, "cannot reach fleetd");
      return polls < 4 ? { ...RUNNING, doneBytes: 1_024, totalBytes: 20_480 } : FAILED;
    },
  });
  expect(await fleetctl("backup run", {}, { nowMs: () => polls * 10_000 })).toEqual({
    exitCode: 1,
    stdout: "",
    stderr: "db: copying, 1.0K of 20K (20 s)\ndb: the disk is full\n",
  });
});

it.each([
  ["is being cancelled", RUNNING, true],
  ["will finish by itself", { ...RUNNING, canCancel: false }, false],
  ["continues", { ...RUNNING, cause: "deploy" }, false],
])("after Ctrl-C, says that the operation %s", async (text, operation, isCancelled) => {
  const requests = answerCalls({
    runBackup: () => ({ operations: [operation] }),
    getOperation: () => operation,
    cancelOperation: () => operation,
  });
  const result = await fleetctl("backup run", {}, { signal: AbortSignal.abort() });
  expect(result).toMatchObject({ exitCode: 130, stderr: expect.stringContaining(text) });
  expect(requests.some(([call]) => call === "cancelOperation")).toBe(isCancelled);
});

it.each([
  ["true", 0, 1],
  ["false", 0, 0],
  ["often", 1, 0],
])("submitting Backup=%s exits with %i after %i requests to turn backups on", async (value, exitCode, count) => {
  const requests = answerCalls({ configureBackups: () => ({ operations: [] }) });
  fleet.files["db.service"] = `${HELLO}StateDirectory=db\n[X-Fleet]\nBackup=${value}\n`;
  expect(await fleetctl("submit --strict db.service")).toMatchObject({ exitCode });
  expect(requests).toHaveLength(count);
});
