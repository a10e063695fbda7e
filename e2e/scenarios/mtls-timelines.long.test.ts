import { scaled, startProcess } from "@keelson/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { keepEvidenceOfFailures } from "../harness/evidence.ts";
import { Containers } from "../harness/hypervisors.ts";
import { whyNot } from "../harness/kinds.ts";
import { addUser } from "../harness/mtls-clients.ts";
import { certificateOf, killLeader, makeRenewalDue, STATE } from "../harness/mtls-faults.ts";
import { underLoad } from "../harness/mtls-load.ts";
import { MtlsSite } from "../harness/mtls-site.ts";

const reason = whyNot("container");
if (reason !== undefined) process.stdout.write(`skipped: changes of a cluster with mTLS under load: ${reason}\n`);

const SERVERS = ["m1", "m2", "m3"];
const ALL = [...SERVERS, "m4"];

describe.skipIf(reason !== undefined)("under load, a cluster with mTLS", { timeout: scaled(900_000) }, () => {
  let containers: Containers;
  let site: MtlsSite;
  const inPhase = (phase: string) => site.eventually(`osctl trust status -o json | grep '"phase": "${phase}"'`);
  const setAddress = (name: string, address: string) =>
    site.on(name, `echo FLEET_PUBLIC_IP=${address} > /etc/keelson/fleet.env; systemctl restart fleetd`);
  const isAt = (address: string) =>
    site.eventually(`osctl status && etcdctl member list | grep ${address}:2380.*${address}:2379`);

  beforeAll(async () => {
    containers = await Containers.create(ALL);
    site = await MtlsSite.create(containers);
    await site.sh(`osctl cluster create prod --addresses ${ALL.map((name) => containers.addressOf(name)).join()}`);
    await site.sh("osctl cluster render");
    await Promise.all(ALL.map((name) => site.boot(name)));
    await site.sh("osctl cluster bootstrap");
    await addUser(site, "reader", "read");
  });
  afterAll(async () => await site?.[Symbol.asyncDispose]());
  keepEvidenceOfFailures("mtls-timelines", () => site);

  it("renews the certificates of all machines", async () => {
    await underLoad(site, SERVERS, async () => {
      for (const name of ALL) {
        const before = await certificateOf(site, name);
        await makeRenewalDue(site, name);
        await expect.poll(() => certificateOf(site, name)).not.toBe(before);
        site.timeline.add(name, "has a new certificate");
        await site.eventually(`osctl status -n ${name}`);
      }
    });
  });

  it("rotates its CA", async () => {
    await underLoad(site, SERVERS, () => site.sh("osctl trust rotate --without reader"));
  });

  it("replaces it with the leader killed in each phase, and a server away until the end", async () => {
    const present = ["m1", "m3"];
    await site.sh("osctl status", "reader");
    await site.sh("osctl shutdown -n m2");
    await expect.poll(() => site.machine("m2").state).toBe("stopped");
    const killIn = async (phase: string) => {
      await inPhase(phase);
      await killLeader(site, present, `in the phase ${phase}`);
    };
    const rotate = async () => {
      // Servers that cannot save the new key keep the replacement in its first phase.
      for (const name of present) await site.on(name, `mkdir -p ${STATE}.new/full`);
      await using first = startProcess("osctl", ["trust", "rotate"], { env: site.envOf(), cwd: site.work.path });
      await killIn("making");
      for (const name of present) await site.on(name, `rm -r ${STATE}.new`);
      await killIn("spreading");
      first.kill("SIGKILL");
      await site.sh("osctl trust rotate --without m2");
      await killIn("renewing");
      await site.sh("osctl trust rotate --without m2,reader");
    };
    const sameFaults = async () => {
      for (let i = 0; i < 3; i++) await killLeader(site, present, "without a change");
    };
    await underLoad(site, SERVERS, rotate, { sameFaults });
    expect(await site.sh("osctl trust status")).not.toContain("Rotation");
    await site.machine("m2").restart();
    await site.eventually("osctl status");
    await site.sh("osctl status", "reader");
  });

  it("follows a server to another address", async () => {
    const [old, next] = [containers.addressOf("m2"), containers.addressOf("m2").replace(/\d+$/, "99")];
    await underLoad(site, SERVERS, async () => {
      await containers.changeAddress("m2", "add", next);
      await setAddress("m2", next);
      await isAt(next);
      await containers.changeAddress("m2", "del", old);
      await site.eventually("osctl status");
    });
  });

  it("follows a server whose address is taken from it, as by DHCP", async () => {
    const [old, next] = [containers.addressOf("m1"), containers.addressOf("m1").replace(/\d+$/, "98")];
    const replace = async () => {
      await containers.changeAddress("m1", "add", next);
      await containers.changeAddress("m1", "del", old);
      await setAddress("m1", next);
      await isAt(next);
    };
    // Connections to the old address end without a word, as when a cable is pulled.
    const sameFaults = async () => {
      const address = containers.addressOf("m3");
      await containers.changeAddress("m3", "del", address);
      await site.eventually(`fleetctl list-machines > present; ! grep ${address} present`);
      await containers.changeAddress("m3", "add", address);
      await site.eventually("osctl status");
    };
    await underLoad(site, SERVERS, replace, { sameFaults });
  });
});
