import { readFile, writeFile } from "node:fs/promises";
import { scaled, startProcess } from "@keelson/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { keepEvidenceOfFailures } from "../harness/evidence.ts";
import { Containers, fileEntry } from "../harness/hypervisors.ts";
import { whyNot } from "../harness/kinds.ts";
import { addUser } from "../harness/mtls-clients.ts";
import { STATE } from "../harness/mtls-faults.ts";
import { MtlsSite } from "../harness/mtls-site.ts";

const reason = whyNot("container");
if (reason !== undefined) process.stdout.write(`skipped: an operator's slips: ${reason}\n`);

const SERVERS = ["m1", "m2", "m3"];
const ALL = [...SERVERS, "m4"];
const FLEET_ENV = "/etc/keelson/fleet.env";
/** A firewall that lets nothing reach the admin API. */
const FIREWALL = `systemd:
  units:
    - name: firewall.service
      enabled: true
      contents: |
        [Service]
        Type=oneshot
        RemainAfterExit=yes
        ExecStart=nft 'add table inet slip; add chain inet slip input { type filter hook input priority 0; tcp dport 49153 drop; }'
        ExecStop=nft delete table inet slip
        [Install]
        WantedBy=multi-user.target
`;

// The machines find their addresses themselves, as with DHCP, and the operator reaches them at others, as in a cloud.
describe.skipIf(reason !== undefined)(
  "after an operator's slip, a cluster with mTLS",
  { timeout: scaled(600_000) },
  () => {
    let containers: Containers;
    let site: MtlsSite;
    const failure = async (script: string, user?: string) => {
      const { code, stdout, stderr } = await site.try(script, user);
      return code === 0 ? `it worked: ${stdout}` : stdout + stderr;
    };
    /** Writes try.bu: the file of a machine, and more. */
    const draft = async (name: string, more: string) =>
      await writeFile(site.work.join("try.bu"), (await readFile(site.work.join("prod", `${name}.bu`), "utf8")) + more);
    const start = (...args: string[]) => startProcess("osctl", args, { env: site.envOf(), cwd: site.work.path });
    const untilOn = (name: string, script: string) =>
      expect
        .poll(async () => (await site.machine(name).exec(script)).exitCode, { timeout: scaled(containers.patienceMs) })
        .toBe(0);

    beforeAll(async () => {
      containers = await Containers.create([...ALL, "unused"]);
      site = await MtlsSite.create(containers);
      await site.sh("osctl cluster create prod --machines 4");
      await site.sh("osctl cluster render");
      await Promise.all(ALL.map((name) => site.boot(name)));
    });
    afterAll(async () => await site?.[Symbol.asyncDispose]());
    keepEvidenceOfFailures("mtls-slips", () => site);

    it("starts the other machines when one address is wrong, and names the one that is missing", async () => {
      const addresses = ["m1", "unused", "m3", "m4"].map((name) => containers.addressOf(name));
      await using first = start("cluster", "start", ...addresses);
      await expect
        .poll(() => failure("osctl status"), { timeout: scaled(containers.patienceMs) })
        .toMatch(/^m3 .*^m4 .*m2: has not joined/ms);
      await first.waitForLine(new RegExp(`m2 not found .* no answer from ${addresses[1]}`));
      first.kill("SIGINT");
      await site.sh(`osctl cluster bootstrap ${containers.addressOf("m2")}; osctl status; etcdctl endpoint health`);
      for (const name of ALL) await site.sh(`osctl apply prod/${name}.bu`);
    });

    it("keeps the admin API with wrong settings of fleetd, and reports them", async () => {
      for (const line of ["FLEET_METADATA=disk:ssd", "FLEET_LISTEN=https://192.0.2.1:x"]) {
        await site.on("m2", `echo ${line} > ${FLEET_ENV}; systemctl restart fleetd`);
        await expect
          .poll(() => failure("osctl status -n m2"), { timeout: scaled(60_000) })
          .toMatch(/settings are corrected.*(disk:ssd|:x)/);
      }
      await site.sh(`fleetctl --endpoint https://${containers.addressOf("m2")}:49153 list-machines`);
      await site.sh(`osctl exec -n m2 -- rm ${FLEET_ENV}; osctl restart -n m2 fleetd`);
      await site.eventually("osctl status");
    });

    it("undoes wrong settings of fleetd, and keeps right ones", async () => {
      await draft("m4", fileEntry(FLEET_ENV, "FLEET_METADATA=disk:ssd"));
      expect(await failure("osctl apply -n m4 try.bu")).toMatch(/m4 has undone the change.*disk:ssd/);
      await site.eventually("osctl status && osctl apply --check prod/m4.bu");
      await draft("m4", fileEntry(FLEET_ENV, "FLEET_METADATA=disk=ssd"));
      await site.sh("osctl apply -n m4 try.bu; osctl apply -n m4 try.bu; fleetctl list-machines | grep disk=ssd");
      await untilOn("m4", "! test -e /etc/ignition-trial");
      expect(await failure("osctl apply -n m4 --dry-run prod/m1.bu")).toContain("has the host name of m1");
    });

    it.each([
      ["a firewall", FIREWALL],
      [
        "a fleetd that cannot start",
        fileEntry("/etc/systemd/system/fleetd.service.d/x.conf", "[Service]", "ExecStart=", "ExecStart=/bin/false"),
      ],
      ["an address that the machine does not have", fileEntry(FLEET_ENV, "FLEET_PUBLIC_IP=192.168.122.77")],
    ])("undoes %s when the timeout ends", async (_, more) => {
      await draft("m3", site.withOwnNetwork(more));
      expect(await failure("osctl apply -n m3 --try 20s try.bu")).toContain("m3 has undone the change");
      await site.eventually("osctl status && osctl apply --check prod/m3.bu");
    });

    it("undoes a change after a power cut, without osctl", async () => {
      await draft("m4", FIREWALL);
      await using apply = start("apply", "-n", "m4", "--try", "1h", "try.bu");
      await untilOn("m4", "systemctl is-active firewall");
      apply.kill("SIGKILL");
      await site.machine("m4").kill();
      await site.machine("m4").restart();
      await site.eventually("osctl status");
      expect(await site.sh("osctl read -n m4 /var/lib/ignition/applied.json")).not.toContain("firewall");
      await untilOn("m4", "! test -e /etc/systemd/system/firewall.service && ! test -e /etc/ignition-trial");
    });

    it("lets a second osctl apply complete an interrupted one, and root try a change on the machine", async () => {
      await draft("m4", fileEntry(FLEET_ENV, "FLEET_METADATA=disk=hdd"));
      await using first = start("apply", "-n", "m4", "try.bu");
      await untilOn("m4", `grep hdd ${FLEET_ENV}`);
      first.kill("SIGINT");
      await first.waitForExit();
      await site.sh("osctl apply -n m4 try.bu");
      await untilOn("m4", `! test -e /etc/ignition-trial && grep hdd ${FLEET_ENV}`);
      await site.sh("osctl exec -i -n m4 -- tee /root/m4.bu < prod/m4.bu");
      await site.on(
        "m4",
        `osctl apply --try 1h /root/m4.bu && ! test -e ${FLEET_ENV} && osctl apply --undo && grep hdd ${FLEET_ENV}`,
      );
      await site.on(
        "m4",
        `osctl apply --try 1h /root/m4.bu && osctl apply --confirm && ! osctl apply --undo && ! test -e ${FLEET_ENV}`,
      );
      await site.eventually("osctl status");
    });

    it("revokes a user's tokens, and names a machine that cannot save the removal", async () => {
      await addUser(site, "ann", "admin");
      await site.sh("osctl user add ann --role admin > spare.token");
      await site.sh("osctl user add eve --role admin > eve.token", "ann");
      expect(await site.sh("osctl user remove ann --dry-run")).toMatch(/key .* of ann(?=.*for ann)(?=.*for eve)/s);
      await site.on("m4", `mkdir -p ${STATE}.new/full`);
      expect(await failure("osctl user remove ann")).toMatch(/m4 has not applied the removal.*cannot save/);
      expect(await failure("osctl status")).toMatch(/^m4 .*cannot save/m);
      const ask = `curl -sk -o /dev/null -w '%{http_code}' --cert home/ann/prod/client.crt --key home/ann/prod/client.key`;
      expect(await site.sh(`${ask} https://${containers.addressOf("m4")}:49153/fleet/v1/units`)).toContain("401");
      for (const name of ["spare", "eve"])
        expect(await failure(`osctl login ${name}.token`, name)).toContain("was revoked");
      await site.on("m4", `rm -r ${STATE}.new`);
      await site.eventually("osctl user remove ann && osctl status");
      await site.sh("osctl token revoke $(osctl token); ! osctl token list | grep worker");
    });

    it("warns of the recovery file after an interrupted rotation", async () => {
      await site.on("m3", `mkdir -p ${STATE}.new/full`);
      await using rotate = start("trust", "rotate");
      await rotate.waitForLine(/waiting/);
      rotate.kill("SIGINT");
      await rotate.waitForLine(/osctl trust recovery/);
      await site.on("m3", `rm -r ${STATE}.new`);
      await site.eventually("osctl trust status | grep 'no recovery file'");
      expect(await site.sh("osctl trust recovery; osctl trust status")).not.toContain("no recovery file");
    });

    it("drains a machine before a reboot, and refuses what a budget forbids", async () => {
      const unit = "[Service]\nExecStart=/bin/sleep infinity\n[X-Fleet]\nConflicts=web@*.service\nMinAvailable=1\n";
      await writeFile(site.work.join("web@.service"), unit);
      await site.sh("fleetctl cordon m1; fleetctl cordon m2; fleetctl cordon m3; fleetctl start web@1.service");
      expect(await site.sh("osctl status")).toMatch(/^m1 .*cordoned/m);
      for (const command of ["reboot", "shutdown"])
        expect(await failure(`osctl ${command} -n m4`)).toContain("cannot be drained");
      await site.sh("osctl restart web@1; osctl logs 'web@*'");
      expect(await failure("osctl logs etdc")).toContain("no unit etdc");
      expect(await failure("osctl restart web@7")).toContain("is not running on any machine");
      expect(await site.on("m4", "osctl logs -n m4 fleetd && ! fleetctl stop web@1.service 2>&1")).toMatch(
        /403.*role worker/,
      );
      await site.sh(
        "for m in m1 m2 m3; do fleetctl uncordon $m; done; fleetctl start web@2.service; osctl reboot -n m4",
      );
      expect(await site.sh("osctl status")).toMatch(/^m4 .* worker +- +0 /m);
    });

    it("refuses a recovery beside a quorum, and finds servers that all have other addresses", async () => {
      expect(await failure("osctl cluster recover m1")).toContain("etcd has a quorum on m2, m3");
      await site.sh("etcdctl put kept yes");
      for (const [i, name] of SERVERS.entries()) {
        const old = containers.privateAddressOf(name);
        await site.machine(name).kill();
        await containers.changeAddress(name, "add", old.replace(/\d+$/, `9${i}`), "eth0");
        await containers.changeAddress(name, "del", old, "eth0");
      }
      for (const name of SERVERS) await site.machine(name).restart();
      await site.sh(`osctl cluster bootstrap ${ALL.map((name) => containers.addressOf(name)).join(" ")}`);
      expect(await site.eventually("osctl status; etcdctl get kept")).toContain("yes");
    });
  },
);
