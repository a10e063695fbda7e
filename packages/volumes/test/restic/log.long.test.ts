// The tasks for log volumes, with the restic of Debian 12 and 13.
import { dirname } from "node:path";
import { scaled, upstreamPackage, whyNoStorageServers } from "@keelson/testkit";
import { afterAll, beforeAll, describe, expect, it, vi } from "vitest";
import type { Location, LogEnd, LogReplay, LogShipment, Snapshot, SnapshotSource } from "../../src/core/index.ts";
import { findIncoming } from "../../src/files/layout.ts";
import { listLogEnds } from "../../src/recovery.ts";
import { ResticLab } from "./lab.ts";
import { LogShipper, startCountedS3 } from "./shipper.ts";

const packages = {
  "0.14": await upstreamPackage("restic", "bookworm"),
  "0.18": await upstreamPackage("restic", "trixie"),
};
const reason = (await whyNoStorageServers()) ?? Object.values(packages).find((one) => !one.ok)?.reason;
if (reason !== undefined) process.stdout.write(`skipped: the tasks for log volumes: ${reason}\n`);

const OPERATION = { assignment: { operation: "op" }, operationDirectory: "" };
const SERVER = { serverId: "server" };
/** The name would be a pattern, and would exclude the whole volume. */
const LOG = "log[1].tmp";

// Each test goes on with the volume of the previous one.
describe.skipIf(reason !== undefined).each(["0.14", "0.18"] as const)(
  "restic %s",
  { timeout: scaled(600_000) },
  (version) => {
    const parts = new AsyncDisposableStack();
    let lab: ResticLab;
    let first: Snapshot;

    const describeVolume = () => ({ id: "log", path: lab.dir.join(LOG) });
    const inVolume = (script: string) => lab.sh(`cd '${LOG}'; ${script}`);
    const listFiles = (path: string) => lab.sh(`find '${path}' -mindepth 1 -printf '%P\\n' | LC_ALL=C sort | xargs`);

    function tryToShip(log: Partial<LogShipment>) {
      const task = { volumes: [describeVolume()], users: [], log: { series: "one", ...log }, ...SERVER };
      return lab.run("worker", { type: "backup", ...task });
    }

    async function ship(log: Partial<LogShipment> = {}): Promise<Snapshot> {
      return (await tryToShip(log)).snapshots?.["log"] as Snapshot;
    }

    function listEnds(location: string, repository: string): Promise<LogEnd[]> {
      const directories = { operationDirectory: lab.dir.join("operation"), runtimeDirectory: lab.dir.path };
      const context = { ...directories, signal: new AbortController().signal, report() {} };
      return listLogEnds(lab.locations[location] as Location, lab.backupKey, repository, context);
    }

    async function restore(backup: Snapshot, replay?: LogReplay, source: SnapshotSource = SERVER): Promise<string> {
      const volume = { ...describeVolume(), repository: "log", source, replay, ...backup };
      await lab.run("location" in source ? "server" : "worker", { type: "restore", volumes: [volume] });
      return findIncoming(volume, OPERATION);
    }

    beforeAll(async () => {
      const restic = packages[version];
      if (restic.ok) vi.stubEnv("PATH", `${dirname(restic.binary("restic"))}:${process.env["PATH"]}`);
      parts.defer(() => void vi.unstubAllEnvs());
      lab = parts.use(await ResticLab.start());
      await lab.run("server", { type: "open-repositories", repositories: ["log"] });
      await lab.sh(`install -d -o 999 -g 998 -m 750 '${LOG}'`);
    });
    afterAll(async () => await parts.disposeAsync());

    it("deletes nothing in a volume that the service has not marked as its log", async () => {
      await inVolume("touch -d '1 year ago' PG_VERSION");
      const { inconsistency, files } = await ship({ deleteBeforeMs: Date.now() });
      expect([inconsistency, files]).toEqual([expect.stringContaining("has not created the file keelson-log"), 1]);
      await inVolume("rm PG_VERSION; touch keelson-log");
    });

    it("leaves out temporary files and the request, and stores nothing if only those have changed", async () => {
      await inVolume("mkdir a work.tmp; echo 1 >a/1; touch a/2.tmp top.tmp work.tmp/f keelson-replay");
      first = await ship();
      expect(first).toMatchObject({ files: 2, sizeBytes: 2, inconsistency: undefined });
      expect(await listFiles(await restore(first))).toBe("a a/1 keelson-log\n");
      await inVolume("rm -r work.tmp keelson-replay; echo more >a/2.tmp");
      const stored = await lab.sh("ls backups/log/snapshots");
      expect(await ship({ previous: first })).toEqual(first);
      expect(await lab.sh("ls backups/log/snapshots")).toBe(stored);
      await inVolume("mv a/2.tmp a/2; rm top.tmp");
      expect(await ship({ previous: first })).toMatchObject({ files: 3 });
    });

    it("deletes old files and long empty directories, but not during a replay, and follows no link", async () => {
      await lab.sh("mkdir outside; touch -d '3 days ago' outside/f");
      await inVolume(`mkdir empty b; touch b/3; ln -s ${lab.dir.join("outside")} link
      touch -d '3 days ago' a/1 empty b keelson-log keelson-replay`);
      const deleteBeforeMs = Date.now() - 86_400_000;
      await ship({ deleteBeforeMs });
      expect(await listFiles(LOG)).toBe("a a/1 a/2 b b/3 empty keelson-log keelson-replay link\n");
      await inVolume("rm keelson-replay");
      await ship({ deleteBeforeMs });
      expect(await listFiles(LOG)).toBe("a a/2 b b/3 keelson-log link\n");
      await lab.sh(`test -e outside/f; rm '${LOG}/link'`);
    });

    it("writes the request for the volume's owner", async () => {
      const read = async (replay: LogReplay) =>
        await lab.sh(`cd ${await restore(first, replay)}; stat -c %u keelson-replay; cat keelson-replay`);
      expect(await read({ untilMs: 1_800_000_000_123 })).toBe("999\nuntil=2027-01-15T08:00:00.123Z\n");
      expect(await read({})).toBe("999\nuntil=end\n");
    });

    it("finds the newest snapshot of a series off-site, also for a worker", async () => {
      const newest = await ship();
      await inVolume("touch b/4");
      const other = await ship({ series: "two" });
      lab.locations["nas"] = { url: lab.dir.join("nas"), variables: {} };
      const lists = [{ repository: "log", snapshots: [first, newest, other].map(({ snapshot }) => snapshot) }];
      await lab.run("server", { type: "check-location", location: "nas", mayCreate: true });
      await lab.run("server", { type: "upload", location: "nas", lists });
      const fetched = { repository: "log", snapshots: [first.snapshot], location: "nas", series: "one" };
      await lab.run("server", { type: "fetch", lists: [fetched] });
      for (const source of [{ location: "nas" }, { ...SERVER, isFetched: true }])
        expect(await listFiles(await restore(first, { series: "one" }, source))).toBe(
          "a a/2 b b/3 keelson-log keelson-replay\n",
        );
      const pruned = { ...first, snapshot: "0".repeat(64), repository: "log", source: { location: "nas" } };
      await expect(lab.run("server", { type: "verify", snapshots: [pruned] })).rejects.toThrow("does not contain");
      await lab.run("server", { type: "verify", snapshots: [{ ...pruned, series: "one" }] });
    });

    it("lists where each series ends, and ignores inconsistent snapshots", async () => {
      const startMs = Date.now();
      const good = await ship({ series: "three" });
      const endMs = Date.now();
      await inVolume("mv keelson-log away");
      const bad = await ship({ series: "three" });
      await inVolume("mv away keelson-log");
      const lists = [{ repository: "log", snapshots: [good.snapshot, bad.snapshot] }];
      await lab.run("server", { type: "upload", location: "nas", lists });
      const before = await lab.sh("find nas -printf '%p %T@\\n'");
      const ends = await listEnds("nas", "log");
      expect(await listEnds("nas", "unknown")).toEqual([]);
      expect(await lab.sh("find nas -printf '%p %T@\\n'")).toBe(before);
      expect(ends.map(({ series }) => series)).toEqual(["three", "two", "one"]);
      const { snapshot, atMs } = ends[0] as LogEnd;
      expect(snapshot).toContain(good.snapshot);
      expect(atMs).toBeGreaterThanOrEqual(startMs);
      expect(atMs).toBeLessThan(endMs);
      await lab.run("server", {
        type: "fetch",
        lists: [{ repository: "log", snapshots: [snapshot], location: "nas" }],
      });
      await restore({ ...good, snapshot }, {}, { ...SERVER, isFetched: true });
    });

    it("stores unchanged files again once the log is consistent", async () => {
      const previous = { ...(await ship()), inconsistency: "an earlier failure" };
      expect((await ship({ previous })).snapshot).not.toBe(previous.snapshot);
    });

    it("stores nothing if needed files have vanished, but accepts renames and its own deletions", async () => {
      await inVolume("rm -r a b; for i in 1 2 3; do touch -d @${i}000.5 $i; done");
      const previous = await ship({ deleteBeforeMs: 1_000_000 });
      const { needed } = previous;
      expect(needed).toEqual({ files: 3, fromMs: 1_000_000, untilMs: 3_000_000 });
      const later = { files: 2, fromMs: 2_000_000, untilMs: 3_000_000 };
      for (let attempt = 0; attempt < 2; attempt++)
        expect(await ship({ previous, needed, deleteBeforeMs: 2_000_000 })).toEqual({ ...previous, needed: later });
      await inVolume("mkdir a; mv 2 a/renamed");
      expect(await ship({ needed: later, deleteBeforeMs: 2_000_000 })).toMatchObject({ needed: later });
      expect(await listFiles(LOG)).toBe("3 a a/renamed keelson-log\n");
      await inVolume("rm 3; touch new");
      const stored = await lab.sh("ls backups/log/snapshots");
      expect(await tryToShip({ needed: later })).toEqual({ missingFiles: 1 });
      expect(await lab.sh("ls backups/log/snapshots")).toBe(stored);
    });

    it("stores nothing if the service has begun another history, whose name never expires", async () => {
      await inVolume("touch -d @1000 keelson-history-1");
      const { needed } = await ship({ deleteBeforeMs: 2_000_000 });
      expect(await listFiles(LOG)).toContain("keelson-history-1");
      expect(await ship({ needed, deleteBeforeMs: 2_000_000 })).toMatchObject({ needed });
      await inVolume("mv keelson-history-1 keelson-history-2");
      expect(await tryToShip({ needed })).toEqual({ hasNewHistory: true });
    });

    describe.each(["upload", "direct"] as const)("the route %s to S3", (route) => {
      const listReads = (requests: string[]) =>
        requests.filter((line) => /^GET [^?]*\/(snapshots|index|data)\//.test(line));
      let requests: string[];
      let shipper: LogShipper;

      async function shipChange(): Promise<Snapshot> {
        await lab.sh(`mktemp -p ${route}`);
        requests.length = 0;
        return await shipper.ship();
      }

      function verify(stored: Snapshot) {
        const snapshots = [{ ...stored, repository: route, source: { location: "s3" } }];
        return lab.run("server", { type: "verify", snapshots });
      }

      beforeAll(async () => {
        requests = await startCountedS3(parts, lab);
        shipper = new LogShipper(lab, route, route);
        await lab.sh(`mkdir ${route}; touch ${route}/keelson-log`);
        await shipper.ship();
      });

      it("makes no request without a change, and downloads nothing again, except for a restore test", async () => {
        requests.length = 0;
        await shipper.ship();
        expect(requests).toEqual([]);
        const stored = await shipChange();
        expect(listReads(requests)).toEqual([]);
        await verify(stored);
        expect(listReads(requests).join()).toMatch(/snapshots.*index.*data/);
      });

      it("recovers from a damaged cache", async () => {
        await lab.sh(
          `for file in backups/.caches/${route}.*/*/index/*/*; do echo 'bit rot' | dd of=$file conv=notrunc; done`,
        );
        await verify(await shipChange());
      });

      it("stores everything again after the storage has lost the repository", async () => {
        // rclone caches its directories for 200 ms.
        await lab.sh(`rm -r s3/backups/prod/${route}; sleep 0.3`);
        expect(await listEnds("s3", route)).toEqual([]);
        await verify(await shipChange());
      });

      it("deletes a cache that is no longer in use", async () => {
        await lab.sh("touch -d '3 days ago' backups/.caches/*");
        await lab.run("server", { type: "prune", keep: [] });
        expect(await lab.sh("ls backups/.caches")).toBe("");
      });
    });

    it("prepares an empty directory that the service can write to", async () => {
      await lab.run("worker", { type: "restore", volumes: [], empty: [describeVolume()] });
      const incoming = findIncoming(describeVolume(), OPERATION);
      expect(await lab.sh(`ls -A ${incoming}; stat -c %u:%g:%a ${incoming}`)).toBe("999:998:750\n");
    });
  },
);
