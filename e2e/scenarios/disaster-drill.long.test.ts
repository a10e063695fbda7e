// Loses all servers again and again, and brings the application back with the commands of docs/guides/backups.md.

import { copyFile, rm, writeFile } from "node:fs/promises";
import { serviceAddress } from "@keelson/cluster";
import {
  runProcess,
  scaled,
  startS3Server,
  startSftpServer,
  type TempDir,
  TestCa,
  tempDir,
  whyNoStorageServers,
} from "@keelson/testkit";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import type { DebianSuite } from "../harness/debian-machine.ts";
import { DebianServers, SERVERS, whyNoServers } from "../harness/debian-servers.ts";
import { keepEvidenceOfFailures } from "../harness/evidence.ts";
import { followSection } from "../harness/follow-section.ts";
import { fileEntry } from "../harness/hypervisors.ts";
import { blockWith } from "../harness/manual.ts";
import { formatPebbleCommand, whyNoPebble, writePebbleFiles } from "../harness/pebble.ts";
import { TestRegistry } from "../harness/registry.ts";
import { ShopImages } from "../harness/shop-images.ts";

const reason = whyNoServers() ?? (await whyNoStorageServers()) ?? (await whyNoPebble()) ?? (await ShopImages.whyNot());
if (reason !== undefined) process.stdout.write(`skipped: the disaster drill: ${reason}\n`);

const HOST = "shop.example.com";
const COMPOSE = `name: shop
services:
  web:
    image: registry.example/shop/web:1
    environment: [DATABASE_HOST=db, API_KEY]
    secrets: [db-password]
    volumes: [./shop.conf:/etc/shop.conf:ro]
    depends_on:
      db: { condition: service_healthy }
    deploy: { replicas: 2 }
    x-fleet: { Port: 8080/http, HealthPath: /up, Host: ${HOST} }
  files:
    # It is pushed into the cluster, so it must come back from the backup.
    image: files:1
    stop_signal: SIGKILL
    volumes: [uploads:/www/uploads]
    x-fleet: { Port: 8080/http, BackupLive: /www/uploads }
  db:
    image: registry.example/shop/db:17
    environment: { POSTGRES_DB: shop, POSTGRES_PASSWORD_FILE: /run/secrets/db-password, PGUSER: postgres }
    secrets: [db-password]
    volumes: [db:/var/lib/postgresql/data]
    healthcheck: { test: pg_isready -h 127.0.0.1, interval: 2s, start_period: 1m }
volumes:
  db:
  uploads:
secrets:
  db-password: { external: true }
`;
const PSQL = "fleetctl exec shop-db -- psql shop -Atc";
const inUploads = (script: string) => `fleetctl exec shop-files -- sh -ec 'cd /www/uploads; ${script}'`;
const block = (text: string) => blockWith(text, "guides/backups");
/** The lines of a transcript that depend on the speed of the host: progress, and the restore point of the very first backup. */
const VARYING = /^(?: *[\d.]+ s {2}(?:waiting|shop\w*: (?!restored)).*|shop: .* \(\d+ s\)|\w{8} .* incomplete)\n/gm;
const FROM_BACKUP = "--from-backup prod.backup-key > join.token";

// Each test destroys the cluster of the previous one.
describe.skipIf(reason !== undefined)("the disaster drill", { timeout: scaled(900_000) }, () => {
  const parts = new AsyncDisposableStack();
  let servers: DebianServers;
  let storage: TempDir;
  let services: Record<"registry" | "s3" | "sftp", number>;
  /** What the application showed at its last backup. */
  let saved: string;
  let restartS3: (secret?: string) => Promise<void>;

  const on = (name: string, script: string) => servers.on(name, script);
  const poll = (name: string, script: string) =>
    expect.poll(() => on(name, script), { interval: 2_000, timeout: scaled(240_000) });
  const locate = (service: keyof typeof services) => Object.values(serviceAddress(services, service)).join(":");
  const listMirror = () => [
    "[[registry]]",
    'prefix = "registry.example"',
    `location = "${locate("registry")}"`,
    "insecure = true",
  ];
  const listStored = async () => (await runProcess("find", [storage.path, "-printf", "%p %T@\n"])).stdout;

  /** Prints the answers over HTTPS, which need the certificate and both secrets, and checksums of all rows and uploads. */
  const inspect = (
    name: string,
  ) => `curl -sSfm 10 --cacert /disk/root.crt --resolve ${HOST}:443:10.0.0.${name.slice(1)} https://${HOST}/{,posts}
    ${PSQL} "SELECT md5(string_agg(id, '' ORDER BY id)) FROM posts"
    ${inUploads('busybox sha256sum *; busybox stat -c "%u %a %Y" *')}`;

  async function install(name: string, suite: DebianSuite): Promise<void> {
    await servers.install(name, suite);
    await on(name, `mkdir -p /etc/containers; echo '${listMirror().join("\n")}' >/etc/containers/registries.conf`);
  }

  async function replaceServers(suites: Readonly<Record<string, DebianSuite>>): Promise<void> {
    for (const name of [...SERVERS, "m4", "m5"]) await servers.destroy(name);
    await Promise.all(Object.entries(suites).map(([name, suite]) => install(name, suite)));
  }

  async function addData(name: string): Promise<void> {
    await on(name, `${PSQL} 'INSERT INTO posts SELECT random() FROM generate_series(1, 20000)'`);
    await on(name, inUploads(`busybox head -c 1000000 /dev/urandom >${Date.now()}.jpg; busybox chown 33 *`));
    saved = await on(name, inspect(name));
  }

  /** Checks the application through the first server, and that the cluster consists of exactly these healthy machines. */
  async function expectRecovered(first: string, ...others: string[]): Promise<void> {
    await poll(first, inspect(first)).toBe(saved);
    await poll(first, "osctl status >status; grep -oE '^m[0-9]' status | xargs").toContain(
      `${[first, ...others].join(" ")}\n`,
    );
  }

  beforeAll(async () => {
    storage = parts.use(await tempDir("storage"));
    const ca = new TestCa(storage.path);
    const registry = parts.use(await TestRegistry.start());
    const { host } = serviceAddress({ registry: registry.port }, "registry");
    const certificate = ca.issue("s3", { hosts: [host] });
    let s3 = await startS3Server(storage.join("s3"), certificate);
    parts.defer(() => s3[Symbol.asyncDispose]());
    restartS3 = async (secret) => {
      await s3[Symbol.asyncDispose]();
      s3 = await startS3Server(storage.join("s3"), certificate, { port: s3.port, secret });
    };
    const sftp = parts.use(await startSftpServer(storage.join("sftp")));
    services = { registry: registry.port, s3: s3.port, sftp: sftp.port };
    [servers] = await Promise.all([
      DebianServers.create(services).then((created) => parts.use(created)),
      ShopImages.pushReplicas(registry, ["1", "2"]),
    ]);
    await copyFile(ca.caFile, servers.disk.join("s3-ca.crt"));
    await writePebbleFiles(servers.disk.path, "10.0.0.1", new TestCa(servers.disk.path), {
      certificateValidityPeriod: 90 * 86_400,
    });
  }, scaled(1_500_000));
  afterAll(async () => await parts.disposeAsync(), scaled(300_000));
  keepEvidenceOfFailures("disaster-drill", () => servers);

  it("backs up an application to S3, also after a rotation of the CA", async () => {
    await replaceServers({ m1: "trixie", m2: "bookworm", m3: "trixie" });
    await on("m1", "osctl cluster init > join.token");
    await servers.copy("join.token", "m1", "m2", "m3");
    await servers.type(block("osctl join"));
    await on("m1", "fleetctl image push --name files:1 /disk/busybox.tar");
    // Pebble is lost with m1, so no later cluster can order a certificate.
    await on("m1", `echo 10.0.0.1 ${HOST} >>/etc/hosts; ${formatPebbleCommand("/disk")}`);
    await poll("m1", "curl -sf --cacert /disk/ca.crt -o /disk/root.crt https://10.0.0.1:15000/roots/0").toBe("");
    await on(
      "m1",
      `echo '${COMPOSE}' >compose.yaml; echo red >shop.conf; echo '${block("# s3.env")}' >s3.env
      printf 'correct horse' | fleetctl secret set db-password
      API_KEY=key fleetctl deploy compose.yaml
      fleetctl ingress --acme https://10.0.0.1:14000/dir --email ops@example.com --acme-ca /disk/ca.crt`,
    );
    await poll("m1", `curl -sf --cacert /disk/root.crt https://${HOST}/`).toContain("1 red");

    await on(
      "m1",
      block("--to s3:").replace("s3.example.com", locate("s3")).replace(" >", " --cacert /disk/s3-ca.crt >"),
    );
    expect(await on("m1", "stat -c %a prod.backup-key; cp prod.backup-key /disk")).toBe("600\n");
    await on("m1", blockWith("trust rotate"));
    await addData("m1");
    expect(saved).toContain('"all":20000');
    await on("m1", block("backup run"));
    await on("m1", `export RESTIC_CACERT=/disk/s3-ca.crt; ${block("backup env")}`);
    expect(saved).toContain(await on("m1", "cd restored-uploads/shop_uploads; sha256sum *"));
    await expect(on("m1", block(FROM_BACKUP))).rejects.toThrow("belongs to a cluster that is in use");
  });

  it("refuses wrong credentials, and alerts while the stored ones are not accepted", async () => {
    const configure = `fleetctl backup configure --to s3:https://${locate("s3")}/backups/prod --cacert /disk/s3-ca.crt`;
    await expect(
      on("m1", `sed s/YOUR_SECRET/wrong/ s3.env >bad.env; ${configure} --env-file bad.env >bad.key`),
    ).rejects.toThrow("credentials");
    await restartS3("revoked");
    await expect(on("m1", "fleetctl backup run shop_uploads")).rejects.toThrow(/copying off-site failed.*credentials/);
    await expect(on("m1", "osctl status")).rejects.toThrow("volume shop_uploads: copying off-site failed");
    expect(await on("m1", inspect("m1"))).toBe(saved);
    await restartS3();
    await on("m1", "fleetctl backup run shop_uploads; fleetctl backup test; fleetctl backup status");
  });

  it("returns to the release and the data from before a bad deploy, in a drill and in production", async () => {
    const time = `TIME='${(await on("m1", "date '+%F %T.%N'")).trim()}'\n`;
    await on(
      "m1",
      `sed s/web:1/web:2/ compose.yaml >next.yaml; API_KEY=key fleetctl deploy next.yaml
      ${PSQL} 'ALTER TABLE posts ADD vat int; DELETE FROM posts'; fleetctl backup run shop`,
    );
    const damaged = await on("m1", inspect("m1"));
    expect(damaged).toMatch(/^2 red[^]*"all":0/);

    const type = async (name: string, command: string) =>
      (await on(name, time + command)).replaceAll(VARYING, "").replace(locate("s3"), "s3.example.com");

    await install("m4", "trixie");
    await on("m4", "cp /disk/prod.backup-key .");
    await followSection("guides/backups", "Practise with a drill", (command) => type("m4", command));
    await poll("m4", inspect("m4")).toBe(saved);
    await servers.destroy("m4");

    await followSection("guides/backups", "Restore a project", async (command) => {
      const output = await type("m1", command);
      if (!command.includes(" list ")) await poll("m1", inspect("m1")).toBe(command.includes("undo") ? damaged : saved);
      return output;
    });
    await on("m1", "API_KEY=key fleetctl destroy next.yaml; fleetctl secret rm db-password");
    expect(await on("m1", `${time}fleetctl backup restore shop --at "$TIME"`)).toContain(
      "db-password is created again",
    );
    await poll("m1", inspect("m1")).toBe(saved);
    await on("m1", block("backup run"));
  });

  it("notices a database that has initialized itself again, and offers the backup from before", async () => {
    await on(
      "m1",
      `fleetctl exec shop-db -- sh -c 'rm -r "$PGDATA"/*' || :; fleetctl restart shop-db
      fleetctl backup run shop_db`,
    );
    const status = await on("m1", "! fleetctl backup status");
    const command = /shop_db: it seems to have lost its data.* run (fleetctl backup restore .*)/.exec(status)?.[1];
    await on("m1", `${command}; ${block("backup run")}fleetctl backup status`);
    await poll("m1", inspect("m1")).toBe(saved);
  });

  it("comes back on servers with the same names, despite a wrong key and an interruption", async () => {
    await replaceServers({ m1: "trixie", m2: "trixie", m3: "bookworm" });
    const stored = await listStored();
    // A key of zeros has a checksum of zeros.
    await on("m1", "sed '/^BACKUP_KEY/s/[0-9a-f]/0/g' /disk/prod.backup-key >prod.backup-key");
    await expect(servers.type(block(FROM_BACKUP))).rejects.toThrow(
      /no backups that belong to this key.*Nothing was changed/,
    );
    expect(await on("m1", "osctl leave --dry-run")).toContain("belongs to no cluster");

    await on(
      "m1",
      `sed 's/$/\\r/' /disk/prod.backup-key >prod.backup-key
      osctl cluster init ${FROM_BACKUP} &
      until test -e /var/lib/keelson/trust/snapshot.db; do kill -0 $!; sleep 0.1; done; kill -9 $!`,
    );
    await servers.type(block(FROM_BACKUP));
    await servers.copy("join.token", "m1", "m2", "m3");
    await servers.type(block("osctl join"));
    await expectRecovered("m1", "m2", "m3");
    expect(await listStored()).toBe(stored);
  });

  it("keeps new data when the command is repeated, and resumes its backups", async () => {
    await addData("m1");
    await servers.type(block(FROM_BACKUP));
    await expectRecovered("m1", "m2", "m3");
    expect(await on("m1", "fleetctl status")).toContain("this cluster is a copy");
    // The next recovery uses the first key file, and must still find the new data.
    await on("m1", `${block("backup resume")}${block("backup run")}`);
    await poll("m1", "fleetctl status").not.toContain("is a copy");
  });

  it("comes back on servers with other names, and continues with SFTP", async () => {
    await replaceServers({ m4: "trixie", m5: "trixie", m3: "trixie" });
    await on("m4", `cp /disk/prod.backup-key .\n${block(FROM_BACKUP)}`);
    await servers.copy("join.token", "m4", "m5", "m3");
    await on("m5", block("osctl join"));
    await on("m3", `${block("osctl join").trim()} --node-name m6`);
    await expectRecovered("m4", "m5", "m6");

    await addData("m4");
    const { host, port } = serviceAddress(services, "sftp");
    await on("m4", block("ssh-keyscan").replace("backup.example.com", `-p ${port} ${host}`));
    await writeFile(storage.join("sftp/authorized_keys"), await on("m4", "cat backup-ssh.pub"));
    await on("m4", block("--to sftp:").replace(/sftp:\S+/, `sftp://keelson@${locate("sftp")}/prod`));
    await on("m4", `${block("backup run")}cp prod.backup-key /disk`);
  });

  it("comes back on Keelson OS", async () => {
    // m5 is the workstation.
    await replaceServers({ m5: "trixie" });
    const { containers, disk } = servers;
    await on(
      "m5",
      `osctl cluster create prod --addresses ${containers.privateAddressOf("m1")}
      echo '${fileEntry("/etc/containers/registries.conf", ...listMirror())}' >>prod/m1.bu; osctl cluster render`,
    );
    const machine = await containers.prepare("m1", disk.join("os"), await on("m5", "cat prod/secrets/m1.ign"));
    onTestFinished(() => machine.kill());
    await machine.restart();
    const profile = "export KEELSON_PROFILE=prod\n";
    await on("m5", `${profile}cp /disk/prod.backup-key .\n${block("cluster bootstrap")}`);
    await poll("m5", profile + inspect("m1")).toBe(saved);
    await on("m5", `${profile}fleetctl backup configure --to none\n${block("backup run")}`);
    await poll("m5", `${profile}osctl status`).toContain("m1");
    await on("m5", `${profile}osctl exec -n m1 -- tar -cC /var/lib/fleet backups | tar -xC /disk`);
  });

  it("comes back on a single server with Debian 12, from the disk of the previous one", async () => {
    await replaceServers({ m1: "bookworm" });
    await rm(storage.join("sftp/prod"), { recursive: true });
    const command = `${block("--single-server").trim()} --repository /disk/backups`;
    expect(await on("m1", `cp /disk/prod.backup-key .\n${command}`)).toContain(
      "The cluster and its volumes are restored",
    );
    await expectRecovered("m1");
  });
});
