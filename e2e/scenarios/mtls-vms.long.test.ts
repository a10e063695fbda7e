import { appendFile, writeFile } from "node:fs/promises";
import { scaled, startProcess } from "@keelson/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { keepEvidenceOfFailures } from "../harness/evidence.ts";
import { plainMachine, Vms } from "../harness/hypervisors.ts";
import { whyNot } from "../harness/kinds.ts";
import { whyNoLan } from "../harness/lan.ts";
import { allClients, type Credentials, statusOf } from "../harness/mtls-clients.ts";
import { certificateOf, makeRenewalDue, STATE } from "../harness/mtls-faults.ts";
import { checkListeners } from "../harness/mtls-listeners.ts";
import { underLoad } from "../harness/mtls-load.ts";
import { MtlsSite } from "../harness/mtls-site.ts";
import { kernelArguments } from "../harness/named-cluster.ts";
import { Releases } from "../harness/releases.ts";
import { waitFor } from "../harness/wait.ts";

const reason = whyNot("qemu") ?? (await whyNoLan());
if (reason !== undefined) process.stdout.write(`skipped: a cluster with mTLS of VMs: ${reason}\n`);

const NAMES = ["m1", "m2", "m3"];
const DAY_MS = 86_400_000;
const NO_TIME_SERVER = "systemd:\n  units:\n    - name: systemd-timesyncd.service\n      mask: true\n";

let image: string;
let vms: Vms;
let site: MtlsSite;

/** Runs osctl until it prints a line, and cuts the power of a machine. It is on again afterwards. */
async function interrupt(command: string, line: RegExp, name: string): Promise<void> {
  await using first = startProcess("osctl", command.split(" "), { env: site.envOf(), cwd: site.work.path });
  await first.waitForLine(line, vms.patienceMs);
  await site.machine(name).powerCut();
  first.kill("SIGKILL");
  site.timeline.add(name, `power cut during osctl ${command}`);
  await site.machine(name).restart();
}

/** Kills a machine's fleetd as soon as a shell command succeeds there. */
async function crashWhen(name: string, condition: string, during: string): Promise<void> {
  await site.on(name, `until ${condition}; do sleep 0.05; done; systemctl kill --kill-whom=main --signal=KILL fleetd`);
  site.timeline.add(name, `fleetd is killed during ${during}`);
}

const releases = reason === undefined ? await Releases.create() : undefined;
beforeAll(async () => {
  image = (await releases?.publishWithImage("1.0.0", { kernelArguments: kernelArguments() }))?.image ?? "";
}, scaled(1_800_000));
afterAll(async () => await releases?.[Symbol.asyncDispose]());
keepEvidenceOfFailures("mtls-vms", () => site);

describe.skipIf(reason !== undefined)(
  "VMs with mTLS and DHCP, and without a time server",
  { timeout: scaled(1_200_000) },
  () => {
    let clients: Record<string, Credentials>;
    const loaded = (change: () => Promise<void>) => underLoad(site, NAMES, change, { isCompared: false });

    beforeAll(async () => {
      vms = await Vms.create(NAMES, image, {});
      site = await MtlsSite.create(vms);
      await site.sh("osctl cluster create prod --machines 3");
      await site.sh("osctl cluster render");
      for (const name of NAMES) await appendFile(site.work.join("prod", `${name}.bu`), NO_TIME_SERVER);
      await site.sh("osctl cluster render");
      vms.clockOf = (name) => (name === "m2" ? new Date(DAY_MS) : new Date());
      await Promise.all(NAMES.map((name) => site.boot(name)));
    }, scaled(1_800_000));
    afterAll(async () => await site?.[Symbol.asyncDispose]());

    it("start with a machine that boots in 1970, and with power cuts", async () => {
      const start = `cluster bootstrap ${NAMES.map((name) => vms.addressOf(name)).join(" ")}`;
      await interrupt(start, /m1 has the CA/, "m1");
      await interrupt(start, /m3.*joins etcd|m3.*starting|m3 is a server/, "m3");
      await site.sh(`osctl ${start}`);
      process.stdout.write(await site.eventually("osctl status"));
    });

    it("run the container of the start page", async () => expect(await site.tryFirstContainer()).toMatch(/^\S+\n$/));

    it("answer on each socket only those who belong to them", async () => {
      clients = await allClients(site);
      await checkListeners(site, NAMES, clients);
    });

    it("name a machine whose clock is a day ahead, and go on", async () => {
      await site.sh("etcdctl put before yes");
      await loaded(async () => {
        await site.on("m3", "date -s '+1 day'");
        expect((await site.try("osctl status")).stdout).toMatch(/^m3 .*its clock is (23h|24h|1d).* ahead/m);
        await site.sh("osctl status -n m1,m2");
        await site.on("m3", `date -s @${Math.round(Date.now() / 1_000)}`);
      });
    });

    it("renew a certificate with a crash", async () => {
      const before = await certificateOf(site, "m2");
      await makeRenewalDue(site, "m2");
      await crashWhen("m2", `! grep -q '"renewMs":1[,}]' ${STATE}`, "a renewal");
      await site.eventually("osctl status");
      expect(await certificateOf(site, "m2")).not.toBe(before);
    });

    it("revoke a key with a crash", async () => {
      const before = (await site.on("m1", `grep -o '"revoked":[^]]*]' ${STATE}`)).trim();
      await Promise.all([
        crashWhen("m1", `! grep -qF '${before}' ${STATE}`, "a revocation"),
        site.sh("osctl user remove runner"),
      ]);
      await site.eventually("osctl status");
      for (const host of NAMES.map((name) => vms.addressOf(name))) {
        expect(await statusOf({ host, port: 2379, path: "/version" }, clients["operate"] ?? {})).toBe("-");
        expect(await statusOf({ host, port: 49153, path: "/fleet/v1/machines" }, clients["operate"] ?? {})).toBe(401);
      }
    });

    it("rotate their CA with a power cut", async () => {
      await loaded(async () => {
        await interrupt("trust rotate --without reader", /CA/, "m1");
        await site.sh("osctl trust rotate --without reader");
      });
      expect(await site.eventually("osctl status; osctl trust status")).not.toContain("Rotation");
    });

    it("serve again by themselves after 400 days without power", async () => {
      await Promise.all(NAMES.map((name) => site.machine(name).powerCut()));
      vms.clockOf = () => new Date(Date.now() + 400 * DAY_MS);
      vms.argumentsOf = (name) => (name === "m1" ? ["-fw_cfg", "name=opt/keelson/admin,string=heir"] : []);
      site.timeline.add("all", "400 days pass");
      await Promise.all(NAMES.map((name) => site.machine(name).restart()));
      for (const name of NAMES) {
        const script = "etcdctl get before --print-value-only; date +%s; fleetctl list-machines --no-legend | wc -l";
        const serves = async () => /^yes\n(\d+)\n3\n$/.exec(await site.on(name, script))?.[1];
        expect(
          Number(await waitFor(`${name} serves`, serves, { timeoutMs: vms.patienceMs, everyMs: 3_000 })) * 1_000,
        ).toBeGreaterThan(Date.now() + 399 * DAY_MS);
        site.timeline.add(name, "serves");
      }
      // The operator's certificate has expired, too.
      expect(await site.eventually("osctl user list")).toContain("operator");
    });

    it("print a token for a new admin when fw_cfg asks for one", async () => {
      const printed = async () => /keelson1\.\S+(?=\s)/.exec(await site.machine("m1").serial())?.[0];
      const token = await waitFor("a token on the console", printed, { timeoutMs: vms.patienceMs });
      await writeFile(site.work.join("heir.token"), token);
      expect(await site.sh("osctl login heir.token", "heir")).toContain("You are heir, with the role admin");
      expect(await site.on("m1", "journalctl -b")).not.toContain(token);
    });

    it("go on with one server, with a crash", async () => {
      for (const name of ["m2", "m3"]) await site.machine(name).powerCut();
      await Promise.all([
        crashWhen("m1", "grep -q FORCE_NEW /var/lib/keelson/trust-etcd/etcd.env", "a recovery"),
        site.try("osctl cluster recover m1"),
      ]);
      await site.eventually("osctl cluster recover m1");
      expect(await site.on("m1", "etcdctl get before --print-value-only; etcdctl member list | wc -l")).toBe(
        "yes\n1\n",
      );
    });
  },
);

describe.skipIf(reason !== undefined)("a VM without mTLS", { timeout: scaled(1_200_000) }, () => {
  afterAll(async () => await site?.[Symbol.asyncDispose]());

  it("migrates to mTLS with power cuts", async () => {
    vms = await Vms.create(["m1"], image, {});
    site = await MtlsSite.create(vms);
    const host = vms.addressOf("m1");
    await site.boot("m1", plainMachine("m1", ["m1"], vms));
    await site.eventually(
      `unset KEELSON_PROFILE; fleetctl --endpoint http://${host}:49153 list-machines | grep ${host}`,
    );
    await site.sh(`unset KEELSON_PROFILE; etcdctl --endpoints http://${host}:2379 put before yes`);
    const adopt = `trust adopt prod --yes --endpoint http://${host}:49153`;
    await interrupt(adopt, /has the CA/, "m1");
    await site.eventually(`osctl ${adopt}`);
    await site.sh("osctl trust enforce --force");
    await site.machine("m1").powerCut();
    await site.machine("m1").restart();
    await site.eventually("osctl trust confirm");
    expect(await site.sh("etcdctl get before --print-value-only")).toBe("yes\n");
    for (const port of [2379, 49153]) expect(await statusOf({ host, port, path: "/version" }, "plain")).toBe("-");
  });
});
