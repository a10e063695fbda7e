import { appendFile, readFile, writeFile } from "node:fs/promises";
import { CALLS } from "@keelson/admin-client/calls";
import { callPath } from "@keelson/admin-client/paths";
import { FLEET_ROUTES } from "@keelson/fleet";
import { startProcess } from "@keelson/testkit";
import { parseToken, ROLES, whyForbidden } from "@keelson/trust";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { keepEvidenceOfFailures } from "../harness/evidence.ts";
import { Containers, fileEntry } from "../harness/hypervisors.ts";
import { whyNot, whyNotFull } from "../harness/kinds.ts";
import { blockWith } from "../harness/manual.ts";
import { allClients, type Credentials, caOf, type Row, statusOf, tableOf } from "../harness/mtls-clients.ts";
import { AS_NOBODY, checkListeners, portsOf } from "../harness/mtls-listeners.ts";
import { underLoad } from "../harness/mtls-load.ts";
import { MtlsSite } from "../harness/mtls-site.ts";
import { waitFor } from "../harness/wait.ts";

const reason = whyNot("container");
if (reason !== undefined) process.stdout.write(`skipped: a cluster with mTLS: ${reason}\n`);

// Steps that wait for timeouts, and that no later step needs.
const isShort = whyNotFull() !== undefined;
if (reason === undefined && isShort)
  process.stdout.write("skipped: losses of a cluster with mTLS: its group in npm run test:long has it\n");

const SERVERS = ["m1", "m2", "m3"];
const PASSWORD = "correct-horse";
const WEB = `[Service]\nEnvironment=PASSWORD=${PASSWORD}\nExecStart=/bin/sh -c 'echo serving %i; exec sleep infinity'\n`;

/** Reads the events of the page that `osctl console` has printed, until they match all patterns. */
async function eventsUntil(page: URL, ...patterns: readonly RegExp[]): Promise<string> {
  const { body } = await fetch(`${page.origin}/events?${page.hash.slice(1)}`);
  let shown = "";
  for await (const text of body?.pipeThrough(new TextDecoderStream()) ?? []) {
    shown += text;
    if (patterns.every((pattern) => pattern.test(shown))) return shown;
  }
  throw new Error(`the events have ended: ${shown}`);
}

// Each test goes on with the cluster of the previous one, with the commands of the manual.
describe.skipIf(reason !== undefined)("a cluster with mTLS", () => {
  let containers: Containers;
  let site: MtlsSite;
  let clients: Record<string, Credentials>;
  const refusal = async (script: string, user?: string) => {
    const { code, stdout, stderr } = await site.try(script, user);
    return code === 0 ? `it worked: ${stdout}` : stdout + stderr;
  };
  const runsOn = (unit: string, name: string) =>
    site.eventually(`fleetctl list-units | grep '${unit}.*${containers.addressOf(name)}.*running'`);

  beforeAll(async () => {
    containers = await Containers.create([...SERVERS, "m4"]);
    site = await MtlsSite.create(containers);
    await site.sh(blockWith("cluster create"));
    await site.sh("osctl cluster render");
    await Promise.all(SERVERS.map((name) => site.boot(name)));
    await site.sh(blockWith("export KEELSON_PROFILE"));
    await writeFile(site.work.join("web@.service"), WEB);
    await site.sh("fleetctl submit web@.service; fleetctl start web@1.service");
    clients = await allClients(site);
  });
  afterAll(async () => await site?.[Symbol.asyncDispose]());
  keepEvidenceOfFailures("mtls-cluster", () => site);

  it("runs the container of the start page", async () => expect(await site.tryFirstContainer()).toMatch(/^\S+\n$/));

  it("accepts the commands and flags of version 0.3.0, and prints its JSON", async () => {
    await site.sh("osctl cluster start; osctl trust close; osctl token --voter --name server");
    expect(await site.sh("osctl cluster remove m3 --stolen --dry-run")).toContain("rotate the CA");
    const json = async (command: string): Promise<unknown> => JSON.parse(await site.sh(`osctl ${command} -o json`));
    expect(await json("status -n m1")).toMatchObject({ m1: { role: "voter", door: "closed" } });
    expect(await json("trust status")).toMatchObject({ authorities: {}, tokens: [{ name: "server", role: "voter" }] });
    await site.sh("osctl cluster remove server");
  });

  it("answers on each socket only those who belong to it", async () => {
    await checkListeners(site, SERVERS, clients);
    for (const command of ["etcdctl put a b", "fleetctl list-units", "osctl user add me --role admin"])
      expect(await site.machine("m1").exec(`cd /; ${AS_NOBODY} ${command}`)).not.toMatchObject({ exitCode: 0 });
    expect(await site.on("m1", "etcdctl put a b; fleetctl list-units; osctl status")).toMatch(/^OK\n.*web@1.*m3/s);
  });

  it.each(["fleetd", "updated"])("lets %s see the machine's addresses in its sandbox", async (unit) => {
    const limit = `--property="$(systemctl cat ${unit} | grep ^RestrictAddressFamilies=)"`;
    const script = `systemd-run --quiet --pipe ${limit} /usr/lib/keelson/node -p 'os.networkInterfaces()'`;
    expect(await site.on("m1", script)).toContain(containers.addressOf("m1"));
  });

  it("applies the roles to each call of fleetd and of the admin API", async () => {
    const calls = [
      ...FLEET_ROUTES.flatMap(({ path, methods }) =>
        Object.entries(methods).map(([method, [action]]) => ({
          method,
          action,
          path: `/fleet/v1${path.replace(":name", "none@1.service")}`,
        })),
      ),
      ...Object.entries(CALLS).map(([name, { needs: action }]) => ({ method: "POST", action, path: callPath(name) })),
    ];
    // The credential of a project has its own list of calls, which project-access.test.ts checks.
    const roles = ROLES.filter((role) => role !== "deploy");
    const rows: Row[] = [["call", "foreign", ...roles]];
    for (const { action, ...call } of calls) {
      // No call does anything with a body that is not JSON.
      const probe = {
        ...call,
        host: containers.addressOf("m2"),
        port: 49153,
        ...(call.method.startsWith("P") ? { body: "?" } : {}),
      };
      const statuses = await Promise.all(["foreign", ...roles].map((name) => statusOf(probe, clients[name] ?? {})));
      rows.push([`${call.method} ${call.path}`, ...statuses]);
      const isRefused = roles.map(
        (role) => action !== "anyone" && whyForbidden({ name: "somebody", role }, action) !== undefined,
      );
      expect
        .soft(
          statuses.map((status) => status === 401 || status === 403),
          call.path,
        )
        .toEqual([action !== "anyone", ...isRefused]);
    }
    process.stdout.write(tableOf(rows));
    const fromPage = { host: containers.addressOf("m1"), path: "/version", headers: { Origin: "https://example.org" } };
    for (const port of [2379, 49153]) expect(await statusOf({ ...fromPage, port }, clients["admin"] ?? {})).toBe(403);
    // The certificate decides, and not the name by which a client calls the machine.
    const byName = { ...fromPage, port: 49153, path: "/fleet/v1/units", headers: { Host: "localhost" } };
    expect(await statusOf(byName, clients["foreign"] ?? {})).toBe(401);
  });

  it("lets operate run what an admin has submitted, and no new unit file", async () => {
    await site.sh("fleetctl start web@2.service; fleetctl restart web@2.service", "runner");
    // The unit may have started on either.
    await site.sh("fleetctl move web@2.service m2; fleetctl move web@2.service m3", "runner");
    await runsOn("web@2", "m3");
    await site.sh("fleetctl destroy web@2.service", "runner");
    await site.sh(
      "mkdir own; cd own; printf '[Service]\\nExecStart=/bin/id\\n' | tee new.service web@3.service > web@.service",
    );
    for (const command of [
      "start new.service",
      "start ./web@3.service",
      "submit --replace web@.service",
      "destroy web@.service",
      "start 'web@a\\x3bid.service'",
    ])
      expect(
        await refusal(
          `mv web@.service away; trap 'mv ../away ../web@.service' EXIT; cd own; fleetctl ${command}`,
          "runner",
        ),
      ).toMatch(/needs the role admin/);
    for (const user of ["reader", "runner"]) {
      for (const command of ["fleetctl cat web@1.service", "etcdctl get a", "osctl read -n m1 /etc/hostname"])
        expect(await refusal(command, user)).toMatch(/admin/);
    }
    expect(await site.sh("osctl logs fleetd --grep '\"change\"'")).toMatch(
      /"by":"runner".*web%402\.service\/place|"by":"runner".*web@2\.service\/place/,
    );
  });

  it("serves its page with what the role may do", async () => {
    for (const [user, status] of [
      ["reader", 403],
      ["runner", 200],
    ] as const) {
      await using page = startProcess("osctl", ["console", "--port", "0"], { env: site.envOf(user) });
      const url = new URL((await page.waitForLine(/^http.*/))[0]);
      const token = new URLSearchParams(url.search + url.hash.replace("#", "&")).get("token");
      const control = await fetch(`${url.origin}/control?token=${token}&action=move&unit=web@1.service&machine=m3`, {
        method: "POST",
      });
      expect({ status: control.status, text: await control.text() }).toMatchObject({ status });
      const probe = { host: url.hostname, port: Number(url.port), path: `/events?token=${token}` };
      for (const headers of [{ Host: "example.org" }, { Origin: "https://example.org" }] as Record<string, string>[])
        expect(await statusOf({ ...probe, headers }, "plain")).toBe(403);
      await eventsUntil(url, /web@1/, /load \d/);
    }
    await runsOn("web@1", "m3");
  });

  it("shows stream, age and open CVE ids in its table, its metrics and its page", async () => {
    // A container has no update agent. release-story.long.test.ts has the real one.
    const status = {
      agent: { enabled: true },
      server: { stream: "testing" },
      booted: { version: "1.0.0" },
      lastCheck: { failures: 0 },
      held: null,
      release: {
        publishedAt: Math.floor(Date.now() / 1_000) - 5 * 86_400 - 60,
        openCves: ["CVE-2099-0001", "CVE-2099-0002"],
      },
    };
    const file = "/run/keelson/update-status.json";
    await site.on("m3", `mkdir -p /run/keelson; echo '${JSON.stringify(status)}' >/run/status; mv /run/status ${file}`);
    expect((await site.try("osctl status")).stdout).toMatch(/^m3 .* testing +5d +2 /m);
    expect(await site.on("m3", "curl -s --unix-socket /run/fleet.sock http://fleet/metrics")).toContain(
      "\nkeelson_os_open_cves 2\n",
    );
    await using page = startProcess("osctl", ["console", "--port", "0"], { env: site.envOf() });
    const url = new URL((await page.waitForLine(/^http.*/))[0]);
    expect(await eventsUntil(url, /open CVE/)).toMatch(/testing, 5d old.*2 open CVE/);
    await site.on("m3", `rm ${file}`);
  });

  it("is operated from a workstation", async () => {
    expect(await site.sh("osctl services -n m1; osctl top -n m2; osctl disks; osctl network -n m3")).toMatch(
      /fleetd.*load.*49153/s,
    );
    expect(await site.sh("osctl logs -n m3 web@1.service")).toContain("serving 1");
    await appendFile(site.work.join("prod/m2.bu"), fileEntry("/etc/motd", "hello"));
    await site.sh("osctl apply -n m2 --yes prod/m2.bu");
    expect(await site.sh("osctl read -n m2 /etc/motd; osctl exec -n m1,m3 -- hostname")).toMatch(
      /^hello\n(?=.*m1)(?=.*m3)/s,
    );
    const bootId = await site.machine("m2").bootId();
    await site.sh("osctl restart -n m1 etcd; osctl reboot -n m2; osctl status");
    expect(await site.machine("m2").bootId()).not.toBe(bootId);
  });

  it("undoes settings with which fleetd runs no units", async () => {
    const wrong = fileEntry(
      "/etc/systemd/system/fleetd.service.d/x.conf",
      "[Service]",
      "Environment=FLEET_METADATA=a:b",
    );
    await writeFile(site.work.join("wrong.bu"), (await readFile(site.work.join("prod/m2.bu"), "utf8")) + wrong);
    expect(await refusal("osctl apply -n m2 wrong.bu")).toMatch(/m2 has undone the change.*a:b/);
    await site.eventually("osctl status");
  });

  it("admits a colleague once, and ends her streams when she is removed", async () => {
    await site.sh(blockWith("user add ann"));
    expect(await site.sh(blockWith("login ann.token"), "ann")).toContain("with the role read");
    expect(await site.sh("locksmithctl status", "ann")).toContain("Available: 1");
    await site.sh("osctl user add ann --role read > spare.token");
    expect(await refusal("osctl login ann.token", "mallory")).toMatch(/token/);
    await using follower = startProcess("osctl", ["logs", "-n", "m3", "-f", "web@1.service"], {
      env: site.envOf("ann"),
    });
    await follower.waitForLine(/serving/);
    await site.sh(blockWith("user remove ann"));
    expect(await follower.waitForExit()).toMatchObject({ code: 1 });
    expect(await refusal("osctl status", "ann")).toMatch(/removed|revoked/);
    expect(await refusal("osctl login spare.token", "mallory")).toContain("the token was revoked");
  });

  it("has no secret in a snapshot, a support bundle or a log", async () => {
    await site.sh("etcdctl snapshot save backup.db; osctl support-bundle bundle.tar.gz");
    const bundle = await site.sh("tar -xzOf bundle.tar.gz");
    const logs = await Promise.all(SERVERS.map((name) => site.machine(name).logs("system")));
    const read = (path: string) => readFile(site.work.join(path), "latin1");
    const tokens = await Promise.all(["ann.token", ...SERVERS.map((name) => `prod/secrets/${name}.join`)].map(read));
    const secrets = [
      ...tokens.map((text) => parseToken(text).secret),
      (await caOf(site)).key.split("\n")[2] ?? "",
      "PRIVATE KEY",
    ];
    for (const text of [bundle, await read("backup.db"), ...logs])
      expect(secrets.filter((secret) => text.includes(secret))).toEqual([]);
    expect(bundle).toContain("web@1.service");
    expect(bundle).not.toContain(PASSWORD);
  });

  it("adds a worker, which stops its units when it is removed", async () => {
    await site.sh(blockWith("--worker --address"));
    await site.sh("osctl cluster render");
    await site.boot("m4");
    await site.eventually("osctl status -n m4 && fleetctl move web@1.service m4");
    expect(await portsOf(site, "m4", "tcp")).toEqual([49153]);
    expect(await site.on("m4", "locksmithctl status; etcdctl put a c 2>&1; ls /var/lib/keelson/trust-etcd")).toMatch(
      /Available: 1.*permission denied/s,
    );
    await site.sh(blockWith("cluster remove m4"));
    await site.eventually(`fleetctl list-units | grep -v ${containers.addressOf("m4")} | grep running`);
    await expect.poll(async () => (await site.machine("m4").exec("systemctl is-active web@1")).exitCode).not.toBe(0);
    await site.machine("m4").kill();
  });

  it("rotates its CA under load", async () => {
    await underLoad(
      site,
      SERVERS,
      async () => await site.sh(`${blockWith("trust rotate")}osctl trust rotate --without reader,runner`),
    );
  });

  it("replaces a compromised server, whose disk is then of no use", async () => {
    const attacker = await site.on("m3", "cat /var/lib/keelson/trust/machine.pem");
    await site.sh("cp prod/secrets/prod.recovery old.recovery");
    // etcdctl reads its CA file once, and a compromised CA does not vouch for the next one.
    await underLoad(site, ["m1", "m2"], async () => await site.sh(blockWith("--compromised")), { isWatched: false });
    for (const [port, path] of [
      [2379, "/version"],
      [2380, "/version"],
      [49153, "/fleet/v1/units"],
    ] as const)
      expect(
        await statusOf({ host: containers.addressOf("m1"), port, path }, { cert: attacker, key: attacker }),
      ).not.toBe(200);
    await site.machine("m3").kill();
    await site.machine("m3").restart();
    await waitFor("the refusal", async () => /removed/.test(await site.machine("m3").logs("fleetd")), {
      timeoutMs: 120_000,
    });
    expect(await site.sh("etcdctl member list")).not.toContain("m3");
    await site.boot("m3");
    await site.eventually("osctl status -n m3");
  });

  it("lets the operator in again by the recovery file", async () => {
    await site.sh("cp home/operator/prod/recovery.passphrase passphrase.txt");
    expect(await refusal(blockWith("login --recovery").replace("prod/secrets/prod", "old"), "heir")).toMatch(
      /newer file/,
    );
    await site.sh(blockWith("login --recovery"), "heir");
    expect(await site.sh("osctl user list", "heir")).toMatch(/heir\s+admin/);
  });

  it.skipIf(isShort)("goes on with one server when the quorum is lost", async () => {
    for (const name of ["m2", "m3"]) await site.machine(name).kill();
    await site.sh(
      "osctl cluster recover m1; osctl cluster recover m1; osctl cluster replace m2; osctl cluster remove m3",
    );
    await site.boot("m2");
    await site.eventually("osctl status -n m2 && osctl status");
    expect(await site.sh("etcdctl get a --print-value-only; fleetctl list-unit-files")).toMatch(/^b\n.*web@1/s);
  });

  it.skipIf(isShort)("begins again from a snapshot when all servers are lost", async () => {
    await site.sh("mv prod lost; mv home/operator lost/");
    await site.sh(blockWith("cluster create"));
    await site.sh("osctl cluster render");
    await Promise.all(SERVERS.map((name) => site.boot(name)));
    await site.sh(blockWith("bootstrap --snapshot"));
    await site.eventually("osctl status && fleetctl list-units | grep 'web@1.*running'");
  });
});
