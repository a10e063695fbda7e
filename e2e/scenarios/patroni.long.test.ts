// The files of examples/patroni with the commands of its README, and the isolation of restore tests. Each test continues where the last one ended.
import { cp } from "node:fs/promises";
import { scaled } from "@keelson/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { keepEvidenceOfFailures } from "../harness/evidence.ts";
import { whyNot } from "../harness/kinds.ts";
import { blockWith } from "../harness/manual.ts";
import type { MtlsSite } from "../harness/mtls-site.ts";
import { webImage, whyNoRegistry } from "../harness/registry.ts";
import { ServiceSite, webFile } from "../harness/service-site.ts";
import { PATRONI, SHOP, ShopImages } from "../harness/shop-images.ts";

const reason = whyNot("container") ?? whyNoRegistry();
if (reason !== undefined) process.stdout.write(`skipped: Patroni: ${reason}\n`);

/** The members run on the three servers. m4 runs the client, and later replaces a server's members. */
const NAMES = ["m1", "m2", "m3", "m4"];
const PATIENTLY = { timeout: scaled(240_000), interval: 1_000 };
const WRITER = "Exec=python3 /commits.py\nVolume=./commits.py:/commits.py:ro\nVolume=log:/log\nSecret=shop-password";

const readCommands = (text: string) => blockWith(text, "../examples/patroni/README");

describe.skipIf(reason !== undefined)("a cluster with the Patroni example", { timeout: scaled(900_000) }, () => {
  const parts = new AsyncDisposableStack();
  let cluster: ServiceSite;
  let site: MtlsSite;
  let onSpare: string;

  beforeAll(async () => {
    cluster = await ServiceSite.create(parts, NAMES);
    site = cluster.site;
    await Promise.all([ShopImages.pushPatroni(cluster.registry), cluster.registry.push("web:1", webImage("hello"))]);
    await cluster.start(NAMES);
    onSpare = `MachineID=${await cluster.machineId("m4")}`;
    await cp(PATRONI, site.work.path, { recursive: true });
    await cp(`${SHOP}/commits.py`, site.work.join("commits.py"));
    await cluster.write({
      "password.txt": "correct horse",
      "writer.container": webFile(WRITER, onSpare, "registry.example/patroni:17"),
    });
  }, scaled(1_200_000));
  afterAll(async () => await parts.disposeAsync());
  keepEvidenceOfFailures("patroni", () => site);

  const query = async (sql: string) =>
    (await site.eventually(`fleetctl exec patroni-pg -- member psql shop -Atc "${sql}"`)).trim();
  const waitForMembers = () =>
    expect
      .poll(
        () => query("SELECT count(*) FROM pg_stat_replication WHERE state = 'streaming' AND sync_state = 'quorum'"),
        PATIENTLY,
      )
      .toBe("2");

  async function readCommits(): Promise<{ number: string; seconds: number }[]> {
    const log = await site.on("m4", "cat /var/lib/rkt/volumes/log/commits");
    return Array.from(log.matchAll(/^(\d+) (.+)\n/gm), ([, number = "", time]) => ({ number, seconds: Number(time) }));
  }

  async function findPrimary(): Promise<string> {
    const leader = await site.sh("fleetctl exec patroni-etcd -- etcdctl get --print-value-only /service/main/leader");
    const { replicas } = await cluster.status("patroni-pg");
    return replicas.find(({ unit }) => unit.includes(`@${leader.trim().slice(2)}.`))?.machine ?? "";
  }

  /** Expects that commits resume after an event, and that the database has every one that was acknowledged. */
  async function keepsCommits(event: string, cause: () => Promise<unknown>): Promise<void> {
    const before = (await readCommits()).length;
    await cause();
    const after = (await readCommits()).length;
    await expect.poll(async () => (await readCommits()).length, PATIENTLY).toBeGreaterThan(after + 50);
    const commits = await readCommits();
    const stored = new Set((await query("SELECT number FROM commits")).split("\n"));
    expect(commits.filter(({ number }) => !stored.has(number))).toEqual([]);
    const pauses = commits.map(({ seconds }, i) => seconds - (commits[i - 1]?.seconds ?? seconds)).slice(before);
    process.stdout.write(
      `${event}: none of ${commits.length} commits lost, longest pause ${Math.max(...pauses).toFixed(1)} s\n`,
    );
  }

  it("starts three members, whose API needs a password for changes", async () => {
    await site.sh(
      `fleetctl cordon m4\n${readCommands("fleetctl deploy")}${readCommands("CREATE USER")}fleetctl uncordon m4`,
    );
    await site.sh("fleetctl secret set shop-password <password.txt; fleetctl deploy writer.container");
    await waitForMembers();
    await expect.poll(async () => (await readCommits()).length, PATIENTLY).toBeGreaterThan(50);
    expect(await site.on("m4", "curl -si -d '{}' 1.pg.patroni.fleet.internal:8008/reload")).toContain(" 401 ");
    expect(await site.sh("fleetctl exec patroni-pg -- member ctl reload main pg1 --force")).toContain(
      "request received",
    );
  });

  it("loses no acknowledged commit in a power cut of the primary, which returns as a standby", async () => {
    const primary = await findPrimary();
    await keepsCommits("power cut", async () => {
      // Without the cable, the kernel of the host cannot close the machine's connections for it.
      await cluster.containers.setCable(primary, false);
      await site.machine(primary).kill();
    });
    await cluster.containers.setCable(primary, true);
    await site.machine(primary).restart();
    await waitForMembers();
    await site.eventually("fleetctl status patroni-etcd; fleetctl status patroni-pg");
  });

  it("replaces the members of a machine that does not return from a drain", async () => {
    const lost = await findPrimary();
    let commands = readCommands("osctl cluster remove").replace("m2", lost);
    for (const service of ["patroni-etcd", "patroni-pg"]) {
      const unit = (await cluster.status(service)).replicas.find(({ machine }) => machine === lost)?.unit ?? "";
      commands = commands.replaceAll(new RegExp(`(?<=${service}[@.])2`, "g"), unit.replaceAll(/\D/g, ""));
    }
    await keepsCommits("drain", () => site.sh(`fleetctl drain ${lost}`));
    await keepsCommits("replacement", async () => {
      await site.machine(lost).kill();
      await site.eventually("test $(fleetctl list-machines --no-legend | wc -l) = 3");
      await site.sh(commands);
      await waitForMembers();
    });
    const health = await site.eventually("fleetctl exec patroni-etcd -- etcdctl endpoint health --cluster 2>&1");
    expect(health.match(/is healthy/g)).toHaveLength(3);
  });

  it("tests a backup, and restores a dropped table from it", async () => {
    await site.sh("fleetctl scale writer=0");
    expect(await site.sh(readCommands("backup test"))).not.toContain("files only");
    await query("DROP TABLE commits");
    await site.sh(readCommands("backup restore") + readCommands("volume rm"));
    await waitForMembers();
    await keepsCommits("restore", () => site.sh("fleetctl scale writer=1"));
  });

  it("isolates a restore test from the real container, and removes it even if its worker is killed", async () => {
    await site.sh("fleetctl destroy writer patroni-db patroni-pg patroni-etcd");
    const deploy = async (check: string) => {
      const fleet = `${onSpare}\nPort=8080/http\nHealthPath=/\nRestoreCheck=/bin/busybox sh -ec "${check}"`;
      await cluster.write({
        "notes.container": webFile("Volume=/data\nVolume=notes:/named\nPublishPort=8081:8080", fleet),
      });
      await site.sh("fleetctl deploy notes.container");
    };
    const inside = (script: string) => site.sh(`fleetctl exec notes -- /bin/busybox sh -ec '${script}'`);
    await deploy(
      "test -f /data/a; test -f /named/a; test ! -e /sys/class/net/eth0; /bin/busybox grep -x 1000 /proc/1/oom_score_adj; : >/data/b >/named/b",
    );
    await inside("echo a >/data/a; echo a >/named/a");
    expect(await site.sh("fleetctl backup run notes; fleetctl backup test notes")).not.toContain("files only");
    expect(await inside("echo /data/* /named/*")).toBe("/data/a /named/a\n");
    await deploy("echo damaged; exit 3");
    expect(await cluster.failure("fleetctl backup test notes")).toMatch(/^1: .*exited with status 3: damaged/s);

    await deploy("/bin/busybox sleep 600");
    const killed = cluster.failure("fleetctl backup test notes");
    await site.eventually("fleetctl volume operations | grep 'running RestoreCheck'");
    await site.on("m4", "systemctl kill --signal=KILL 'keelson-volume-*'");
    expect(await killed).toMatch(/^1: /);
    const leftovers =
      "systemctl list-units --all --no-legend 'restore-test-*'; ls /var/lib/rkt/pods/named /var/lib/rkt/volumes/.units";
    await expect.poll(() => site.on("m4", leftovers), PATIENTLY).not.toContain("restore-test");
  });
});
