// Jobs, exec, reservations, fences and docs/operate/monitoring.md, on three servers and a worker.
import { glob, link, readFile, writeFile } from "node:fs/promises";
import { condaProgram, scaled, startProcess } from "@keelson/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { keepEvidenceOfFailures } from "../harness/evidence.ts";
import { whyNot } from "../harness/kinds.ts";
import { blockWith } from "../harness/manual.ts";
import type { MtlsSite } from "../harness/mtls-site.ts";
import { whyNoRegistry } from "../harness/registry.ts";
import { ServiceSite, webFile } from "../harness/service-site.ts";
import { ROOT } from "../harness/tools.ts";

const prometheus = await condaProgram("prometheus");
const reason = whyNot("container") ?? whyNoRegistry() ?? (prometheus.ok ? undefined : prometheus.reason);
if (reason !== undefined) process.stdout.write(`skipped: operating services: ${reason}\n`);
const NAMES = ["m1", "m2", "m3", "m4"];
const PATIENTLY = { interval: 1_000, timeout: scaled(240_000) };
const block = (text: string) => blockWith(text, "operate/monitoring");
const job = (script: string, fleet = "") => `${webFile(`Exec=/bin/sh -c '${script}'`, fleet)}[Service]\nType=oneshot\n`;

// Each test goes on with the cluster of the previous one.
describe.skipIf(reason !== undefined)("services on four machines", { timeout: scaled(900_000) }, () => {
  const parts = new AsyncDisposableStack();
  let cluster: ServiceSite;
  let site: MtlsSite;

  beforeAll(async () => {
    cluster = await ServiceSite.create(parts, NAMES);
    site = cluster.site;
    const command = ["/bin/sh", "-c", "echo no error yet; exec busybox httpd -f -p 8080 -h /www"];
    await Promise.all([
      cluster.registry.push("web:1", { files: { "www/metrics": "shop_orders 7\n" }, command }),
      cluster.start(NAMES),
    ]);
    await cluster.write({
      "web.container": webFile(
        "Environment=COLOR=red",
        "Replicas=4\nPort=8080/http\nHealthPath=/metrics\nFailOpen=false",
      ),
    });
    await site.sh("fleetctl deploy web.container");
  }, scaled(1_200_000));
  afterAll(async () => await parts.disposeAsync());
  keepEvidenceOfFailures("services-operations", () => site);

  it("exec passes bytes, the status and a terminal, only for admins", async () => {
    const exec = "fleetctl exec --machine m4 web --";
    await site.sh(`head -c 20M /dev/urandom >bytes; ${exec} busybox cat <bytes | cmp - bytes`);
    expect(await cluster.failure(`${exec} sh -c 'echo $COLOR; echo "$0" >&2; exit 7' '$x %i' </dev/zero`)).toBe(
      "7: red\n$x %i\n",
    );
    await cluster.write({
      "typed.sh": `stty rows 30 columns 100; tty >terminal; ${exec} sh -c 'busybox stty size; read a; while [ "$(busybox stty size)" != "40 100" ]; do :; done; echo "got $a"; busybox sleep 999'`,
    });
    const keys = `seen() { until grep -qs "$1" screen; do sleep 0.1; done; }; seen '30 100'; stty -F $(cat terminal) rows 40; printf 'it\\r'; seen 'got it'; printf '\\3'`;
    expect(await cluster.failure(`(${keys}) | timeout 120 script -qefc 'sh typed.sh' screen`)).toMatch(/^130: /);
    await site.sh(
      `${exec} sh -c 'echo up; exec busybox sleep 998' >up & until test -s up; do sleep 0.1; done; kill -KILL $!`,
    );
    await expect.poll(() => site.on("m4", "pgrep -cf 'sleep 99[89]' || :")).toBe("0\n");
    await site.sh("osctl user add ann --role operate >ann.token");
    await site.sh("osctl login ann.token", "ann");
    expect((await site.try(`${exec} sh`, "ann")).stderr).toContain("needs the role admin");
  });

  it("run prints the output of its own run, and exits with its status", async () => {
    await cluster.write({
      "report.container": job("echo one; echo two; exit 5", "Schedule=@yearly"),
      "slow.container": job("busybox sleep 999", "Schedule=@yearly"),
    });
    await site.sh("fleetctl deploy report.container slow.container");
    for (const run of [1, 2])
      expect(await cluster.failure("fleetctl run report")).toMatch(
        new RegExp(`^5: one\ntwo\nreport: run ${run} on m\\d exited with status 5\n$`),
      );
    await site.sh("fleetctl run --no-block slow", "ann");
    expect(await cluster.failure("fleetctl run slow")).toContain("already running");
    await site.eventually("fleetctl list-units | grep 'slow@1.*activating'");
    await site.sh("fleetctl stop slow@1", "ann");
    expect(await cluster.failure("fleetctl status slow")).toMatch(/^3: .*was stopped/s);
  });

  it("why has the figures of a reservation that fits nowhere", async () => {
    await cluster.write({ "big.service": "[Service]\nExecStart=sleep infinity\n[X-Fleet]\nReserve=memory=9T\n" });
    expect(await cluster.failure("fleetctl start --no-block big.service; fleetctl why big")).toMatch(
      /^4: .*m4.* needs 9437184M of memory, \d+M of \d+M are free/s,
    );
    expect(await cluster.failure("fleetctl destroy big; fleetctl deploy big.service")).toMatch(
      /^1: .*big.service:4: Reserve=.* fits no machine/s,
    );
  });

  it("two copies of an AtMostOnce= unit that ignores SIGTERM never overlap, and no tick starts twice", async () => {
    // The machines' disks are directories of this host, so hard links make one file.
    const shared = site.work.join("shared.log");
    await writeFile(shared, "");
    for (const name of NAMES) {
      await site.on(name, "mkdir /var/shared");
      for await (const disk of glob(site.work.join("machines", `${name}-*/disk`)))
        await link(shared, `${disk}/upper/var/shared/shared.log`);
    }
    const script =
      'trap "" TERM; read id </proc/sys/kernel/random/uuid; while :; do echo copy %H $$id >>/shared/shared.log; busybox usleep 50000; done';
    await cluster.write({
      "single.container": webFile(
        `StopSignal=SIGTERM\nStopTimeout=600\nVolume=/var/shared:/shared\nExec=/bin/sh -c '${script}'`,
        "AtMostOnce=true",
      ),
      "tick.service": `[Service]\nType=oneshot\nExecStart=sh -c 'grep ^Run= /run/fleet/units/%n >>/var/shared/shared.log'\n[X-Fleet]\nSchedule=*/4 * * * * *\n`,
    });
    await site.sh("fleetctl deploy single.container tick.service");
    const lines = async (start: string) =>
      (await readFile(shared, "utf8")).split("\n").filter((line) => line.startsWith(start));
    const copies = async () => (await lines("copy")).filter((line, i, all) => line !== all[i - 1]);
    const signal = (what: string) => (name: string) => site.on(name, `systemctl kill --signal=${what}`);
    const faults = {
      "is cut off": [
        (name: string) => cluster.containers.setCable(name, false),
        (name: string) => cluster.containers.setCable(name, true),
      ],
      "has a stopped fleetd": [signal("STOP fleetd"), signal("CONT fleetd")],
      "loses its fence": [signal("KILL fleet-fence@single@1"), async () => {}],
    } as const;
    for (const [fault, [begin, end]] of Object.entries(faults)) {
      const before = await copies();
      const home = before.at(-1)?.split(" ")[1] ?? "";
      await begin(home);
      site.timeline.add(home, fault);
      await expect.poll(async () => (await copies()).length, PATIENTLY).toBeGreaterThan(before.length);
      site.timeline.add("single", `runs as ${(await copies()).at(-1)}`);
      await end(home);
      await site.eventually("test $(fleetctl list-machines --no-legend | wc -l) = 4; fleetctl status single web");
    }
    await site.sh("fleetctl destroy single tick");
    for (const all of [await copies(), await lines("Run=")]) {
      expect(all).toEqual([...new Set(all)]);
      expect(all.length).toBeGreaterThan(3);
    }
  });

  it("without etcd, a fenced replica stops until it returns, and journals can be read", async () => {
    await cluster.write({
      "plain.service": `[Service]\nDynamicUser=yes\nEnvironment=COLOR=blue\nExecStart=sleep infinity\n[X-Fleet]\nAtMostOnce=20s\nMachineID=${await cluster.machineId("m4")}\n`,
    });
    await site.on("m4", "systemctl restart fleetd");
    await site.sh("fleetctl deploy plain.service");
    const etcd = (verb: string) =>
      Promise.all(NAMES.slice(0, 3).map((name) => site.on(name, `systemctl ${verb} --no-block etcd`)));
    await etcd("stop");
    await expect.poll(() => site.on("m4", "fleetctl journal plain"), PATIENTLY).toContain("Stopped plain@1");
    await etcd("start");
    expect(await site.eventually("fleetctl exec plain sh -c 'echo $COLOR; id -u' </dev/null 2>&1")).toMatch(
      /^blue\n6\d+\n$/,
    );
  });

  it("events and the journal tell of it", async () => {
    const output = await site.sh(block("fleetctl events"));
    const [, lost, unit] = /Lost +(m\d) is lost.*? (web@\d).service is scheduled to/s.exec(output) ?? [];
    expect(output).toContain("report run 2 exited with status 5");
    expect(output).toMatch(
      new RegExp(`^${unit} \\| .* ${lost} .*no error yet[^]*^${unit} \\| .* (?!${lost})m\\d .*no error yet`, "m"),
    );
    expect(await site.on("m4", "fleetctl events")).toContain("is lost");
  });

  it("Prometheus finds machines and replicas, and fires the shipped alerts", async () => {
    await site.sh(block("osctl user add").replace("/usr/share", `${ROOT}packaging/keelson-tools/root/usr/share`));
    await cluster.write({ "prometheus.yml": block("# prometheus.yml").replaceAll("15s", "3s") });
    const argv = [
      "netns",
      "exec",
      cluster.containers.netnsOf("m1"),
      `${prometheus.ok && prometheus.bin}/prometheus`,
      "--web.listen-address=127.0.0.1:9090",
    ];
    parts.use(startProcess("ip", argv, { cwd: site.work.path }));
    const poll = (query: string) =>
      expect.poll(
        async () =>
          Number(
            JSON.parse(
              await site.on("m1", `curl -sf --data-urlencode 'query=${query}' http://127.0.0.1:9090/api/v1/query`),
            ).data.result[0]?.value[1] ?? 0,
          ),
        { ...PATIENTLY, message: query },
      );
    const firing = (name: string) => poll(`count(ALERTS{alertname=~"${name}",service="web",alertstate="firing"})`);
    await poll('sum(up{job="fleet"})').toBe(4);
    await poll('sum(shop_orders{service="web"})').toBe(28);
    await site.on("m4", "curl -sf http://web:8080/metrics http://web:8080/metrics");
    await poll("sum(fleet_service_requests_total)").toBe(2);
    await firing(".+").toBe(0);
    await cluster.failure("fleetctl deploy --no-resolve-image --image registry.example/web:none web.container");
    await firing("FleetDeployFailed").toBe(1);
    await site.sh(
      "fleetctl deploy web.container; for i in 1 2 3 4; do fleetctl exec web@$i -- busybox rm /www/metrics; done",
    );
    await firing("FleetServiceDown").toBe(1);
    expect(await site.on("m4", "curl -so /dev/null -w '%{http_code}' http://web:8080/")).toBe("503");
    await poll("sum(fleet_service_errors_total)").toBe(1);
    await firing("FleetDeployFailed").toBe(0);
  });
});
