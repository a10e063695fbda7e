// An earlier release makes backups on S3. This release restores them on a new server, and keeps them when the old one is upgraded.
import { copyFile } from "node:fs/promises";
import { serviceAddress } from "@keelson/cluster";
import { scaled, startS3Server, TestCa, tempDir, whyNoStorageServers } from "@keelson/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { DebianServers, PACKAGES, whyNoServers } from "../harness/debian-servers.ts";
import { buildEarlierPackages } from "../harness/earlier.ts";
import { keepEvidenceOfFailures } from "../harness/evidence.ts";
import { blockWith } from "../harness/manual.ts";

const reason = whyNoServers() ?? (await whyNoStorageServers());
if (reason !== undefined) process.stdout.write(`skipped: the backups of earlier releases: ${reason}\n`);

const RELEASES = [
  ["0.5.0", "d5316283"],
  ["0.6.0", "6aa2e497"],
] as const;
const writeProject = (version: number) => `cat >compose.yaml <<END
name: shop
services:
  db: { image: busybox:1, pull_policy: never, command: busybox sleep 999999, stop_signal: SIGKILL, restart: always, volumes: [db:/data] }
  migrate:
    image: busybox:1
    pull_policy: never
    command: sh -c 'echo schema ${version} >/data/schema'
    restart: "no"
    depends_on: [db]
    volumes: [db:/data]
volumes: { db: }
END`;
const inDatabase = (script: string) => `fleetctl exec shop-db -- sh -ec 'cd /data; ${script}' </dev/null`;
const READ = inDatabase("busybox cat schema rows");

const describeEach = describe.skipIf(reason !== undefined).each(RELEASES);

describeEach("the backups of release %s", { timeout: 900_000 }, (release, commit) => {
  const parts = new AsyncDisposableStack();
  let servers: DebianServers;
  let backups: { id: string; cause: string }[];
  const on = (name: string, script: string) => servers.on(name, script);
  const poll = (name: string, script: string) =>
    expect.poll(() => on(name, script), { interval: 2_000, timeout: scaled(240_000) });
  const listBackups = async (): Promise<typeof backups> =>
    JSON.parse(await on("m1", "fleetctl backup list shop_db -o json"));

  beforeAll(async () => {
    const storage = parts.use(await tempDir("storage"));
    const ca = new TestCa(storage.path);
    const { host } = serviceAddress({ s3: 0 }, "s3");
    const s3 = parts.use(await startS3Server(storage.join("s3"), ca.issue("s3", { hosts: [host] })));
    servers = parts.use(await DebianServers.create({ s3: s3.port }));
    await copyFile(ca.caFile, servers.disk.join("s3-ca.crt"));
    await buildEarlierPackages(commit, servers.disk.join("earlier"), PACKAGES);
    await servers.install("m1", "bookworm", { packages: "earlier" });
    const location = `s3:https://${host}:${serviceAddress({ s3: s3.port }, "s3").port}/backups/prod`;
    await on(
      "m1",
      `fleetctl version | grep ${release}; osctl cluster init --servers 1 >join.token
      ${writeProject(1)}
      fleetctl deploy compose.yaml; echo '${blockWith("# s3.env", "guides/backups")}' >s3.env
      fleetctl backup configure --to ${location} --env-file s3.env --cacert /disk/s3-ca.crt >/disk/prod.backup-key
      for rows in 1 2; do ${inDatabase("echo rows '$rows' >rows")}; fleetctl backup run; done
      ${writeProject(2)}
      fleetctl deploy compose.yaml; ${inDatabase("echo rows 3 >rows")}; fleetctl backup run`,
    );
    backups = await listBackups();
  }, scaled(1_500_000));
  afterAll(async () => await parts.disposeAsync(), scaled(300_000));
  keepEvidenceOfFailures(`earlier-backups-${release}`, () => servers);

  it("come back on a new server, with the key file of that release", async () => {
    await servers.install("m2", "trixie");
    await on("m2", "osctl cluster init --from-backup /disk/prod.backup-key --single-server");
    await poll("m2", READ).toBe("schema 2\nrows 3\n");
    await servers.destroy("m2");
  });

  it("survive the upgrade and the next prune, and can still be restored", async () => {
    await on("m1", "apt-get install -y /disk/packages/*.deb");
    await poll("m1", "fleetctl backup status").toContain("30 daily");
    // Deleting a backup prunes both repositories at once.
    const id = /backup (\w+) /.exec(await on("m1", "fleetctl backup run shop_db"))?.[1];
    await on("m1", `fleetctl backup run shop_db; fleetctl backup rm shop_db --id ${id}`);
    const kept = await listBackups();
    expect(kept.map((one) => one.id)).toEqual(expect.arrayContaining(backups.map((one) => one.id)));
    const snapshots = await on(
      "m1",
      'eval "$(fleetctl backup env shop_db)"; restic --cacert /disk/s3-ca.crt list snapshots -q --no-lock',
    );
    expect(snapshots.match(/^[0-9a-f]{64}$/gm)).toHaveLength(kept.length);
    await on("m1", `fleetctl backup restore shop_db --id ${backups.find(({ cause }) => cause === "user")?.id}`);
    // The migration uses the volume too. If 0.5.0 has deployed it, it starts again on the restored data. Since 0.6.0,
    // a container that has ended stays ended.
    const schema = release === "0.5.0" ? 2 : 1;
    await poll("m1", READ).toBe(`schema ${schema}\nrows 1\n`);
  });

  it("are followed by restore points, which plain restic reads with the same key file", async () => {
    // The restore above has given up the later backups, so this one must be named.
    const last = (await listBackups()).findLast(({ cause }) => cause === "user");
    await on("m1", `fleetctl backup restore shop --id ${last?.id}`);
    expect(await on("m1", READ)).toBe("schema 2\nrows 3\n");
    const files = await on(
      "m1",
      `${inDatabase("echo rows 4 >rows")}; fleetctl backup run shop >/dev/null
      eval "$(fleetctl backup env shop_db)"; key=$(sed -n 's/^BACKUP_KEY=//p' /disk/prod.backup-key)
      RESTIC_PASSWORD=$(printf %s "\${RESTIC_REPOSITORY##*/}" | openssl dgst -sha256 -hmac "$key" -r | cut -c-64)
      restic --cacert /disk/s3-ca.crt dump --quiet --no-lock latest /shop_db/rows`,
    );
    expect(files).toMatch(/rows 4\n$/);
  });

  // The backups of 0.5.0 do not name the release that was running.
  if (release === "0.5.0") return;
  it("bring back the project's release together with its data", async () => {
    const first = backups.find(({ cause }) => cause === "user");
    expect(await on("m1", `fleetctl backup restore shop --id ${first?.id}`)).toContain("restored release 1");
    expect(await on("m1", READ)).toBe("schema 1\nrows 1\n");
  });
});
