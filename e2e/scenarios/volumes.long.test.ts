// An application with SQLite on a worker: deploys, moves, backups and restores, and what happens when they fail.

import { scaled } from "@keelson/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { keepEvidenceOfFailures } from "../harness/evidence.ts";
import { whyNot } from "../harness/kinds.ts";
import { LoadProbe } from "../harness/load-probe.ts";
import type { MtlsSite } from "../harness/mtls-site.ts";
import { whyNoRegistry } from "../harness/registry.ts";
import { ServiceSite } from "../harness/service-site.ts";
import { ShopImages } from "../harness/shop-images.ts";

const reason = whyNot("container") ?? whyNoRegistry() ?? (await ShopImages.whyNot());
if (reason !== undefined) process.stdout.write(`skipped: volumes and backups: ${reason}\n`);

const NAMES = ["m1", "m2", "m3", "m4"];
const UNIT = "app-notes@1.service";
const BACKUPS = "/var/lib/fleet/backups";
const COMPOSE = `name: app
services:
  notes:
    image: registry.example/notes:TAG
    volumes: [data:/data, ./uploads:/uploads]
    x-fleet: { Port: 8080/http, Host: shop.example.com, HealthPath: /up MORE }
volumes:
  data:
`;
const MAKE_FILES = `import os
for d in '/data', '/uploads', '/unnamed':
  open(d + '/a', 'w').write('text'); os.link(d + '/a', d + '/b'); os.setxattr(d + '/a', 'user.k', b'v'); os.chown(d + '/a', 7, 8)`;
const CHECK_FILES = `import os
for d in '/data', '/uploads', '/unnamed':
  s = os.stat(d + '/b'); print(open(d + '/b').read(), s.st_nlink, s.st_uid, s.st_gid, os.getxattr(d + '/b', 'user.k').decode())`;

describe.skipIf(reason !== undefined)("the volumes of an application with SQLite", { timeout: scaled(900_000) }, () => {
  const parts = new AsyncDisposableStack();
  let cluster: ServiceSite;
  let site: MtlsSite;
  let probe: LoadProbe;

  const describeApp = (tag: number, more = "") =>
    cluster.write({ "compose.yaml": COMPOSE.replace("TAG", String(tag)).replace("MORE", more) });
  const curl = (rest: string) =>
    `curl -sf -m 60 --noproxy '*' -H 'Host: shop.example.com' http://${cluster.containers.addressOf("m1")}${rest}`;
  const countRows = async () => Number(await site.eventually(curl("/posts")));
  const python = (code: string) => site.sh(`fleetctl exec app-notes -- python3 -c "${code}"`);
  const expectFiles = async () => expect(await python(CHECK_FILES)).toBe("text 2 7 8 v\n".repeat(3));

  beforeAll(async () => {
    cluster = await ServiceSite.create(parts, NAMES);
    site = cluster.site;
    probe = await LoadProbe.onHost(parts, site.timeline);
    await Promise.all([ShopImages.pushNotes(cluster.registry), cluster.start(NAMES)]);
    await describeApp(1);
    expect(await site.sh("fleetctl deploy . 2>&1")).toMatch(/daily backups go to another server.*Migrate=true/s);
    await python(MAKE_FILES);
  }, scaled(1_200_000));
  afterAll(async () => await parts.disposeAsync());
  keepEvidenceOfFailures("volumes", () => site);

  /** Runs commands under 100 requests a second. None may fail, and each POST must be stored exactly once. */
  async function runUnderLoad(script: string): Promise<void> {
    const before = await countRows();
    const urls = NAMES.slice(0, 3).map((name) => `http://${cluster.containers.addressOf(name)}`);
    const { failures, answers } = await probe.during({ urls, rate: 100 }, () => site.sh(script));
    expect(failures.slice(0, 5)).toEqual([]);
    expect((await countRows()) - before).toBe(answers["stored"]);
  }

  /** Expects a command to fail without touching the service, and every kind of monitoring to report that. */
  async function expectAlert(command: string, step: string, message: RegExp): Promise<void> {
    const before = await cluster.invocations(["m4"]);
    for (const script of [command, "fleetctl backup status", "osctl status"])
      expect(await cluster.failure(script)).toMatch(new RegExp(`^1: .*${message.source}`, "s"));
    expect(await site.on("m1", "curl -s --unix-socket /run/fleet.sock http://fleet/metrics")).toContain(
      `fleet_volume_failed{volume="app_data",machine="m4",step="${step}"} 1`,
    );
    expect(await cluster.invocations(["m4"])).toEqual(before);
    await site.sh(curl("/x -d x"));
  }

  it("loses no request in a deploy, which is preceded by a backup", async () => {
    await describeApp(2);
    await runUnderLoad("fleetctl deploy .");
    expect(await site.sh("fleetctl backup list app_data")).toContain("deploy");
  });

  it("loses no request in moves, and keeps owners, extended attributes and hard links", async () => {
    await runUnderLoad(
      "fleetctl move app-notes@1 m2; fleetctl drain --migrate m2; fleetctl uncordon m2; fleetctl move app-notes@1 m4",
    );
    await expectFiles();
    expect(await site.sh("fleetctl volume list")).toMatch(/^VOLUME.*\n(\S+ +m4 .* app-notes@1 .*\n){3}$/);
    expect(await cluster.failure("fleetctl volume rm app_data")).toMatch(/^1: .*is used by app-notes@1/);
  });

  it("backs up and tests under load, restores, and undoes a restore", async () => {
    await runUnderLoad(
      "fleetctl backup configure --machine m2; fleetctl backup run; fleetctl backup test | grep 'became ready'",
    );
    const rows = await countRows();
    await site.sh("fleetctl backup restore app-notes");
    expect(await countRows()).toBeLessThan(rows);
    await expectFiles();
    await site.sh("fleetctl volume undo app-notes");
    expect(await countRows()).toBe(rows);
    await site.sh("fleetctl backup restore app_data --from app-notes:/unnamed");
    expect(await countRows()).toBe(0);
    await site.sh("fleetctl volume undo app_data");
    expect(await countRows()).toBe(rows);
  });

  it("exports and imports a volume, and refuses archives that are truncated or lead out of it", async () => {
    const rows = await countRows();
    await site.sh(`fleetctl volume export app_data data.tar; ${curl("/x -d x")}
      head -c 4096 data.tar >short.tar; echo x >file; ln -s /var/lib link
      tar -cPf up.tar --transform=s,file,../../escaped, file; tar -cf link.tar --transform=s,file,link/escaped, link file`);
    for (const name of ["short", "up", "link"])
      expect(await cluster.failure(`fleetctl volume import app_data ${name}.tar`)).toMatch(/^1: .*(archive|tar)/s);
    expect([await countRows(), await site.on("m4", "find /var/lib -name escaped")]).toEqual([rows + 1, ""]);
    await site.sh("gzip <data.tar | fleetctl volume import app_data");
    expect(await countRows()).toBe(rows);
    await expectFiles();
    await site.sh("fleetctl volume import spare data.tar --machine m3; fleetctl volume rm spare");
    await site.on("m3", "test ! -e /var/lib/rkt/volumes/spare");
  });

  it.each(["fleetd", UNIT])("serves again if %s is killed while the replica is frozen", async (victim) => {
    const frozen = `/sys/fs/cgroup$(systemctl show --value -p ControlGroup ${UNIT})/keelson-frozen/cgroup.procs`;
    const kill = async () => {
      await site.on(
        "m4",
        `pid=$(systemctl show --value -p MainPID ${victim}); file=${frozen}; until read -r _ <"$file"; do :; done 2>/dev/null; kill -9 $pid`,
      );
      site.timeline.add("m4", `killed ${victim}`);
      await site.on("m4", "systemctl show -p Version");
      await countRows();
    };
    await Promise.all([kill(), site.try("fleetctl backup run app_data")]);
    await site.sh("fleetctl backup test app_data");
  });

  it("alerts on a failing BackupCommand=, and stops a deploy that needs the backup", async () => {
    const command = `, BackupCommand: "sh -c 'echo no dump today >&2; exit 3'"`;
    await describeApp(2, command);
    await site.sh("fleetctl deploy .");
    await expectAlert("fleetctl backup run", "backup", /no dump today/);
    await describeApp(1, command);
    await expectAlert("fleetctl deploy .", "backup", /no dump today/);
    await describeApp(2);
    await site.sh("fleetctl deploy .");
  });

  it("alerts on a full disk, and keeps the earlier backups", async () => {
    await site.on("m3", `mount -t tmpfs -o size=32m full ${BACKUPS}`);
    await python("import os; open('/data/big', 'wb').write(os.urandom(40 << 20))");
    await site.sh("fleetctl backup configure --machine m3");
    await expectAlert("fleetctl backup run", "backup", /(full|room|space)/);
    await site.on("m3", `umount ${BACKUPS}`);
    await site.sh(
      "fleetctl backup test; fleetctl backup configure --machine m2; fleetctl backup run; fleetctl backup status",
    );
  });

  it("alerts on a damaged pack, refuses to restore it, and makes good backups again", async () => {
    await site.on(
      "m2",
      `printf damage | dd of=$(ls -S ${BACKUPS}/app-data-*/data/*/* | head -1) bs=1 seek=5000000 conv=notrunc`,
    );
    await expectAlert("fleetctl backup test", "restore_test", /damaged/);
    const rows = await countRows();
    expect(await cluster.failure("fleetctl backup restore app_data")).toMatch(/^1: /);
    expect(await countRows()).toBe(rows);
    await site.sh("fleetctl backup run; fleetctl backup test; fleetctl backup status");
  });

  it("backs up and moves the state of a unit without a container", async () => {
    await cluster.write({
      "plain.service": `[Service]\nDynamicUser=yes\nStateDirectory=plain\nExecStart=sh -c 'echo %H >>/var/lib/plain/starts; exec sleep infinity'\n[X-Fleet]\nBackup=true\n`,
    });
    await site.sh(
      "fleetctl start plain.service; fleetctl move plain.service m1; fleetctl backup run plain; fleetctl move plain.service m3",
    );
    await expect.poll(() => site.on("m3", "cat /var/lib/plain/starts")).toMatch(/m1\nm3\n$/);
    expect(await site.sh("fleetctl backup test plain")).toContain("files only");
    await site.sh("fleetctl backup restore plain --machine m2");
    await expect.poll(() => site.on("m2", "cat /var/lib/plain/starts")).toMatch(/m1\nm2\n$/);
  });

  it("restores the volumes of a lost machine on another one", async () => {
    const rows = await countRows();
    await site.sh("fleetctl backup run app_data");
    await cluster.containers.setCable("m4", false);
    await site.eventually("test $(fleetctl list-machines --no-legend | wc -l) = 3");
    expect(await cluster.failure("fleetctl backup restore app_data --machine m3")).toMatch(/^1: .*may only be cut off/);
    await site.sh("fleetctl backup restore app_data --machine m3 --force");
    expect(await countRows()).toBe(rows);
    await expectFiles();
    await cluster.containers.setCable("m4", true);
    await site.eventuallyOn(
      "m4",
      "test ! -e /var/lib/rkt/volumes/app_data && ls /var/lib/rkt/volumes/.old/*.app-data-*",
      180_000,
    );
  });
});
