import { expect, it, onTestFinished } from "vitest";
import { EARLIER, earlierClone } from "../harness/earlier.ts";
import { Containers, plainMachine } from "../harness/hypervisors.ts";
import { whyNot } from "../harness/kinds.ts";
import { blockWith } from "../harness/manual.ts";
import { statusOf } from "../harness/mtls-clients.ts";
import { underLoad } from "../harness/mtls-load.ts";
import { MtlsSite } from "../harness/mtls-site.ts";

const reason = whyNot("container");
if (reason !== undefined) process.stdout.write(`skipped: the migration to mTLS: ${reason}\n`);

const NAMES = ["m1", "m2", "m3"];

it.skipIf(reason !== undefined)(
  "a cluster without mTLS enforces it while it serves, and reverts without a confirmation",
  async () => {
    const containers = await Containers.create(NAMES);
    const site = await MtlsSite.create(containers);
    onTestFinished(async ({ task }) => {
      await using _ = site;
      if (task.result?.state === "fail") await site.keepEvidence("mtls-adoption");
    });
    const host = containers.addressOf("m1");
    const plain = (script: string) => `unset KEELSON_PROFILE; export FLEETCTL_ENDPOINT=http://${host}:49153; ${script}`;
    const plainAnswers = async () => [
      await statusOf({ host, port: 2379, path: "/version" }, "plain"),
      await statusOf({ host, port: 49153, path: "/fleet/v1/units" }, "plain"),
    ];
    const threeMachines = plain('test "$(fleetctl list-machines --no-legend | wc -l)" = 3');
    if (EARLIER !== undefined) containers.earlier = await earlierClone(EARLIER);
    await Promise.all(NAMES.map((name) => site.boot(name, plainMachine(name, NAMES, containers))));
    await site.eventually(threeMachines);
    await site.sh(
      plain(
        "printf '[Service]\\nExecStart=/bin/sleep infinity\\n[X-Fleet]\\nGlobal=true\\n' > web.service; fleetctl start web.service",
      ),
    );
    if (EARLIER !== undefined) {
      await site.sh(`${blockWith("trust adopt").trim()} 2>&1 | grep "upgrade it first"`);
      for (const name of NAMES) {
        await containers.update(name);
        await site.machine(name).kill();
        await site.machine(name).restart();
        await site.eventually(`${threeMachines}; fleetctl list-units | grep '${containers.addressOf(name)}.*running'`);
      }
    }
    const pids = () => Promise.all(NAMES.map((name) => site.on(name, "systemctl show -P MainPID web")));
    await expect.poll(pids).not.toContain("0\n");
    const before = await pids();

    await underLoad(site, NAMES, () => site.sh(blockWith("trust adopt").replace("\n", " --yes\n")), { scheme: "http" });
    expect(await site.sh("osctl trust status")).toMatch(/mTLS optional.*Connections without a certificate/s);
    expect((await site.try(blockWith("trust enforce"))).stderr).toContain("--force");

    await underLoad(site, NAMES, async () => {
      await site.sh("osctl trust enforce --force --for 8s");
      await expect.poll(plainAnswers).toEqual(["-", "-"]);
      await expect.poll(plainAnswers).toEqual([200, 200]);
      await site.sh("osctl trust enforce --force");
      await site.sh(blockWith("trust confirm"));
    });
    expect(await plainAnswers()).toEqual(["-", "-"]);
    expect(await site.sh("osctl status; etcdctl member list")).not.toContain("http://");
    expect(await pids()).toEqual(before);
  },
);
