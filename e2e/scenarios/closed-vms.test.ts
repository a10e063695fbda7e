import { appendFile } from "node:fs/promises";
import { waitFor } from "@keelson/cluster";
import { startProcess } from "@keelson/testkit";
import { afterAll, afterEach, beforeAll, describe, expect, it } from "vitest";
import { allClients } from "../harness/closed-clients.ts";
import { checkListeners } from "../harness/closed-listeners.ts";
import { underLoad } from "../harness/closed-load.ts";
import { ClosedSite } from "../harness/closed-site.ts";
import { Vms } from "../harness/hypervisors.ts";
import { whyNot, whyNotFull } from "../harness/kinds.ts";
import { whyNoLan } from "../harness/lan.ts";
import { kernelArguments } from "../harness/named-cluster.ts";
import { Releases } from "../harness/releases.ts";

const reason = whyNot("qemu") ?? whyNotFull() ?? (await whyNoLan());
if (reason !== undefined) process.stdout.write(`skipped: a closed cluster of VMs: ${reason}\n`);

const NAMES = ["m1", "m2", "m3"];
const DAY_MS = 86_400_000;
const NO_TIME_SERVER = "systemd:\n  units:\n    - name: systemd-timesyncd.service\n      mask: true\n";

describe.skipIf(reason !== undefined)(
  "a closed cluster of VMs with DHCP, and without a time server",
  { timeout: 1_200_000 },
  () => {
    const parts = new AsyncDisposableStack();
    let vms: Vms;
    let site: ClosedSite;
    /** Runs osctl until it prints a line, cuts the power of a machine, and runs the same command again. */
    const interrupted = async (args: readonly string[], line: RegExp, name: string) => {
      await using first = startProcess("osctl", args, { env: site.envOf(), cwd: site.work.path });
      await first.waitForLine(line, vms.patienceMs);
      await site.machine(name).powerCut();
      first.kill("SIGKILL");
      site.timeline.add(name, `power cut during osctl ${args.join(" ")}`);
      await site.machine(name).restart();
      await site.sh(`osctl ${args.join(" ")}`);
    };

    beforeAll(async () => {
      const releases = parts.use(await Releases.create());
      const { image } = await releases.publishWithImage("1.0.0", { kernelArguments: kernelArguments() });
      vms = await Vms.create(NAMES, image, {});
      site = parts.use(await ClosedSite.create(vms));
      await site.sh("osctl cluster create prod --machines 3");
      await site.tune(NAMES);
      for (const name of NAMES) await appendFile(site.work.join("prod", `${name}.bu`), NO_TIME_SERVER);
      await site.sh("osctl cluster render");
      vms.clockOf = (name) => (name === "m2" ? new Date(DAY_MS) : new Date());
      await Promise.all(NAMES.map((name) => site.boot(name)));
    }, 1_800_000);
    afterAll(async () => await parts.disposeAsync());
    afterEach(async ({ task }) => {
      if (task.result?.state === "fail") await site?.keepEvidence("closed-vms");
    });

    it("starts with a machine that boots in 1970, and with a power cut", async () => {
      await interrupted(
        ["cluster", "start", ...NAMES.map((name) => vms.addressOf(name))],
        /m3.*joins etcd|m3.*starting|m3 is a voter/,
        "m3",
      );
      process.stdout.write(await site.eventually("osctl status"));
    });

    it("answers on each socket only those who belong to it", async () => {
      await checkListeners(site, NAMES, await allClients(site));
    });

    it("names a machine whose clock is a day ahead, and goes on", async () => {
      await underLoad(site, NAMES, async () => {
        await site.on("m3", "date -s '+1 day'");
        expect((await site.try("osctl status")).stdout).toMatch(/^m3 .*its clock is (23h|24h|1d).* ahead/m);
        await site.sh("osctl status -n m1,m2");
        await site.on("m3", `date -s @${Math.round(Date.now() / 1_000)}`);
      });
    });

    it("replaces its authority with a power cut", async () => {
      await underLoad(site, NAMES, () =>
        interrupted(["trust", "rotate", "--without", "reader,runner"], /authority/, "m1"),
      );
      await site.eventually("osctl status");
    });

    it("serves again by itself after 400 days without power", async () => {
      await site.sh("etcdctl put before yes");
      await Promise.all(NAMES.map((name) => site.machine(name).powerCut()));
      vms.clockOf = () => new Date(Date.now() + 400 * DAY_MS);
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
      expect(await site.sh("osctl user list")).toContain("operator");
    });
  },
);
