// One server whose disk is 70 % full of uploads, so that no second copy of them fits. It is backed up to S3 and restored, and never gets short of space.
import { copyFile, mkdir } from "node:fs/promises";
import { serviceAddress } from "@keelson/cluster";
import { run } from "@keelson/host/command";
import { isUnderPressure, measureDisk } from "@keelson/host/disk-pressure";
import { scaled, startS3Server, type TempDir, TestCa, tempDir, whyNoStorageServers } from "@keelson/testkit";
import { afterAll, afterEach, beforeAll, describe, expect, it } from "vitest";
import type { DebianSuite } from "../harness/debian-machine.ts";
import { DebianServers, whyNoServers } from "../harness/debian-servers.ts";
import { keepEvidenceOfFailures } from "../harness/evidence.ts";
import { blockWith } from "../harness/manual.ts";

const reason = whyNoServers() ?? (await whyNoStorageServers());
if (reason !== undefined) process.stdout.write(`skipped: a nearly full disk: ${reason}\n`);

const COMPOSE = `name: shop
services:
  files:
    image: files:1
    stop_signal: SIGKILL
    volumes: [uploads:/www/uploads]
    x-fleet: { Port: 8080/http }
volumes:
  uploads:`;
const UPLOADS = "/var/lib/rkt/volumes/shop_uploads";
const CACHE_MIB = "du -smc /var/lib/fleet/backups/shop-* 2>/dev/null | tail -1 | cut -f1";
const INSPECT = "fleetctl exec shop-files -- sh -ec 'cd /www/uploads; busybox md5sum *'";
/** Prints a file of the newest snapshot with plain restic. */
const DUMP = 'eval "$(fleetctl backup env shop_uploads)"; restic --cacert /disk/s3-ca.crt --no-cache dump -q latest';
const block = (text: string) => blockWith(text, "guides/backups");

// Each test continues where the previous one has ended.
describe.skipIf(reason !== undefined)("a server whose disk is nearly full", { timeout: scaled(900_000) }, () => {
  const parts = new AsyncDisposableStack();
  let servers: DebianServers;
  let storage: TempDir;
  let s3Address: string;
  let saved: string;
  /** The disks that have been short of space at any moment. */
  const pressured = new Set<string>();
  const watching = new DisposableStack();

  const on = (script: string) => servers.on("m1", script);
  const poll = (script: string) => expect.poll(() => on(script), { interval: 2_000, timeout: scaled(240_000) });
  const measureBucketMib = async () => Number.parseInt((await run(["du", "-sm", storage.join("s3")])).stdout, 10);

  /** Replaces m1 with a clean server that has a disk of 2 GiB. */
  async function replaceServer(suite: DebianSuite): Promise<void> {
    const disk = storage.join(suite);
    await mkdir(disk);
    await run(["mkfs.ext4", "-q", `${disk}.img`, "2G"]);
    await run(["mount", "-o", "loop,nobarrier", `${disk}.img`, disk]);
    parts.defer(async () => {
      await run(["umount", "--lazy", disk]);
    });
    await servers.install("m1", suite, { storage: disk });
    const watch = async () => isUnderPressure(await measureDisk(disk)) && pressured.add(suite);
    watching.use(setInterval(() => void watch(), 100));
  }

  beforeAll(async () => {
    storage = parts.use(await tempDir("storage"));
    const ca = new TestCa(storage.path);
    const { host } = serviceAddress({ s3: 443 }, "s3");
    const s3 = parts.use(await startS3Server(storage.join("s3"), ca.issue("s3", { hosts: [host] })));
    s3Address = `${host}:${s3.port}`;
    servers = parts.use(await DebianServers.create({ s3: s3.port }));
    await copyFile(ca.caFile, servers.disk.join("s3-ca.crt"));
  }, scaled(1_500_000));
  afterEach(() => {
    if (pressured.size > 0) throw new Error(`a disk has been under pressure: ${[...pressured].join()}`);
  });
  afterAll(async () => {
    watching.dispose();
    await parts.disposeAsync();
  }, scaled(300_000));
  keepEvidenceOfFailures("full-disk", () => servers);

  it("keeps a local copy while there is room", async () => {
    await replaceServer("bookworm");
    const configure = block("--to s3:")
      .replace("s3.example.com", s3Address)
      .replace(" >", " --cacert /disk/s3-ca.crt >");
    await on(
      `osctl cluster init >join.token; fleetctl image push --name files:1 /disk/busybox.tar
      echo '${COMPOSE}' >compose.yaml; echo '${block("# s3.env")}' >s3.env; fleetctl deploy compose.yaml
      head -c 200M /dev/urandom >${UPLOADS}/film
      ${configure}cp prod.backup-key /disk`,
    );
    expect(await on("fleetctl backup run")).toContain("is on m1 and off-site");
    expect(Number(await on(CACHE_MIB))).toBeGreaterThan(200);
  });

  it("gives up the local copy for new uploads, and backs those up straight off-site without storing anything twice", async () => {
    // The scheduled restore test needs room, too.
    await poll("fleetctl backup list shop_uploads -o json").toMatch(/"isTested": ?true/);
    const fill = `until [ $(df --output=pcent ${UPLOADS} | tr -dc 0-9) -ge $percent ]; do head -c 10M /dev/urandom >$(mktemp -p ${UPLOADS}); done`;
    await on(`percent=82; ${fill}`);
    await poll(CACHE_MIB).toBe("0\n");
    await on(`percent=72; ${fill}`);
    saved = await on(INSPECT);
    expect(await on("fleetctl backup run")).toContain("off-site only");
    expect(await on(CACHE_MIB)).toBe("0\n");
    expect(await measureBucketMib()).toBeLessThan(Number.parseInt(await on(`du -sm ${UPLOADS}`), 10) + 50);
  });

  it("tests the backup by reading it, and lets restic read it", async () => {
    expect(await on("fleetctl backup test")).toContain("files only: there is no room");
    await on(`${DUMP} /shop_uploads/film | cmp - ${UPLOADS}/film; fleetctl backup status`);
  });

  it("restores on the same server only with --in-place, and keeps what it replaces in a backup", async () => {
    await on(`rm ${UPLOADS}/film; echo new >${UPLOADS}/latest`);
    await expect(on("fleetctl backup restore shop_uploads")).rejects.toThrow(/not enough room.*Add --in-place/);
    const [, id] = /ready on m1.* --in-place --id (\w+)/.exec(await on(block("--in-place"))) ?? [];
    expect(await on(INSPECT)).toBe(saved);
    expect(await on(`${DUMP} /shop_uploads/latest`)).toMatch(/^new$/m);
    expect(await on(`fleetctl backup rm shop_uploads --id ${id}`)).toContain(`deleted the backup ${id}`);
    await expect(on(`${DUMP} /shop_uploads/latest`)).rejects.toThrow("not found");
    await on("fleetctl backup run; osctl status");
  });

  it("comes back on a new server with the same disk, and continues its backups there", async () => {
    await replaceServer("trixie");
    await on(`cp /disk/prod.backup-key .\n${block("--single-server")}`);
    await poll(INSPECT).toBe(saved);
    await on(block("backup resume"));
    expect(await on("fleetctl backup run; fleetctl backup test; osctl status")).toMatch(/off-site only.*files only/s);
  });
});
