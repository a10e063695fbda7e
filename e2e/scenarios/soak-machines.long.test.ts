// The smaller soak test, with what only real machines have: systemd, mTLS, containers, their networks and HAProxy.
import { FleetClient } from "@keelson/fleet/client";
import { ServicesClient } from "@keelson/services/client";
import { scaled } from "@keelson/testkit";
import { expect, it } from "vitest";
import { whyNot } from "../harness/kinds.ts";
import { whyNoRegistry } from "../harness/registry.ts";
import { ServiceSite, webFile } from "../harness/service-site.ts";
import { destroyServices, formatHeapProbe, numberNames, runJobs, SoakTable } from "../harness/soak.ts";

const reason = whyNot("container") ?? whyNoRegistry();
if (reason !== undefined) process.stdout.write(`skipped: soak test on machines: ${reason}\n`);

const NAMES = ["m1", "m2"];
const ROUNDS = 6;
/** The work of one round. */
const [RUNS, DEPLOYS, PROJECTS] = [40, 3, 4];
const JOBS = numberNames("job", 4);
const PREVIEW = `services:
  web: { image: registry.example/web:1, stop_signal: SIGKILL, deploy: { mode: global } }
`;

/** Scripts that print a number, and how much that number varies without a leak. */
const COUNTS: Readonly<Record<string, readonly [string, number]>> = {
  "etcd: keys, without events": ["etcdctl get / --prefix --keys-only | grep / | grep -vc /events/", 6],
  subnets: ["ls /run/rkt/net.d | wc -l", 1],
  bridges: ["ls /sys/class/net | grep -c rktp", 1],
  "container addresses": ["find /run/rkt/ipam -name '[0-9]*' | wc -l", 1],
  "packet filter, lines": ["nft list ruleset | wc -l", 12],
  "HAProxy: workers": ["pgrep -cP $(systemctl show --value -p MainPID fleet-proxy)", 2],
  "systemd: units": ["systemctl list-units --all --no-legend | wc -l", 5],
  "files in /run": ["find /run -xdev | wc -l", 6],
  "files in /var/lib/rkt": ["find /var/lib/rkt | wc -l", 10],
  "/var/lib/rkt, MiB": ["du -sm /var/lib/rkt", 1],
};

async function runRound(cluster: ServiceSite, client: ServicesClient, round: number): Promise<void> {
  const { site } = cluster;
  // One name returns in each round, and gets another subnet than before.
  const projects = numberNames(`preview${round}x`, PROJECTS).with(round % PROJECTS, "staging");
  for (const project of projects) await site.sh(`fleetctl deploy --no-block -p ${project} compose.yaml`);
  for (const project of projects)
    await expect
      .poll(() => site.on("m1", `curl -sf http://${project}-web:8080/page`), {
        timeout: scaled(240_000),
        interval: 1_000,
      })
      .toBe("hello");
  await destroyServices(
    client,
    projects.map((project) => `${project}-web`),
  );
  for (let i = 0; i < DEPLOYS; i++) {
    await cluster.write({
      "web.container": webFile(`Environment=VERSION=${round}.${i}`, "Replicas=2\nPort=8080/http\nHost=shop.example"),
    });
    await site.sh("fleetctl deploy web.container");
  }
  await runJobs(client, JOBS, RUNS / JOBS.length);
}

it.skipIf(reason !== undefined)(
  "nothing keeps growing on machines with systemd",
  { timeout: scaled(3_600_000) },
  async () => {
    await using parts = new AsyncDisposableStack();
    const cluster = await ServiceSite.create(parts, NAMES);
    const { site } = cluster;
    const command = ["/bin/busybox", "httpd", "-f", "-p", "8080", "-h", "/www"];
    await Promise.all([
      cluster.registry.push("web:1", { files: { "www/page": "hello" }, command }),
      cluster.start(NAMES),
    ]);
    await site.on(
      "m1",
      `printf %s '${formatHeapProbe("/tmp")}' >/etc/probe.cjs
    echo NODE_OPTIONS=--require=/etc/probe.cjs >>/etc/keelson/fleet.env; systemctl restart fleetd`,
    );
    await site.eventually("osctl status");
    const placement = `Schedule=@yearly\nMachineID=${await cluster.machineId("m1")}`;
    const job = `${webFile("Exec=/bin/busybox true", placement)}[Service]\nType=oneshot\n`;
    await cluster.write({
      "compose.yaml": PREVIEW,
      ...Object.fromEntries(JOBS.map((name) => [`${name}.container`, job])),
    });
    await site.sh("fleetctl deploy job*.container");
    const endpoint = `https://${cluster.containers.addressOf("m1")}:49153`;
    const client = new ServicesClient(
      new FleetClient({ endpoint, tls: site.filesOf(), keepAlive: true, timeoutMs: 120_000 }),
    );

    const table = new SoakTable(site.machine("m1"));
    const pids = new Map<string, string>();
    for (let round = 1; round <= ROUNDS; round++) {
      await runRound(cluster, client, round);
      // A round stands for weeks, in which rkt-gc.timer collects the pods that have ended.
      await site.on("m1", "rkt gc --grace-period=0s");
      table.add("job runs", round * RUNS);
      table.add("deploys", round * DEPLOYS);
      table.add("projects", round * PROJECTS);
      for (const [name, [script, noise]] of Object.entries(COUNTS)) await table.measure(name, script, noise);
      for (const unit of ["etcd", "fleetd", "fleet-proxy", "fleet-dns"]) {
        const pid = (await site.on("m1", `systemctl show --value -p MainPID ${unit}`)).trim();
        expect(pids.getOrInsert(unit, pid), `${unit} has not restarted`).toBe(pid);
        if (unit === "fleetd") await table.measureHeap(unit, pid, "/tmp", 1.5);
        await table.measureProcess(unit, pid, unit.startsWith("fleet-") ? 4 : 64);
      }
      await table.measureProcess("systemd", "1", 4);
      process.stdout.write(`${table.format()}\n`);
    }
    expect(table.findGrowing()).toEqual([]);
  },
);
