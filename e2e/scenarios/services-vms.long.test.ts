import { writeFile } from "node:fs/promises";
import { expect, it } from "vitest";
import { whyNot } from "../harness/kinds.ts";
import { whyNoLan } from "../harness/lan.ts";
import { LoadProbe } from "../harness/load-probe.ts";
import { blockWith } from "../harness/manual.ts";
import { POST_PATH, webImage, whyNoRegistry } from "../harness/registry.ts";
import { webFile } from "../harness/service-site.ts";
import { NAMES, UpdatingSite } from "../harness/updating-site.ts";

const reason = whyNot("qemu") ?? whyNoRegistry() ?? (await whyNoLan());
if (reason !== undefined) process.stdout.write(`skipped: a service on VMs that update themselves: ${reason}\n`);

const UPDATE_MS = 3_000_000;
/** Adds a line to its volume for each POST. `webImage` explains the headers. */
const COUNTER = `#!/bin/sh
read -r body
if [ $REQUEST_METHOD = POST ]; then echo >>/data/posts; fi
printf 'Connection: close\\r\\nContent-Length: 4\\r\\n\\r\\n%4s' $REQUEST_METHOD
`;

it.skipIf(reason !== undefined)(
  "three VMs update themselves, and no request fails to a service without data or to one that moves with its volume",
  { timeout: 2 * UPDATE_MS },
  async () => {
    await using parts = new AsyncDisposableStack();
    const machines = parts.use(await UpdatingSite.create());
    const { site } = machines;
    parts.defer(() => site.keepEvidence("services-vms"));
    await machines.describe(blockWith("osctl cluster create"), () => "");
    await machines.boot();
    await site.sh("osctl cluster bootstrap");
    const urls = await machines.deployWeb();
    const service = "Port=8080/http\nHost=data.example.com\nMigrate=true";
    await machines.registry.push("counter:1", { ...webImage("hello"), files: { [`www${POST_PATH}`]: COUNTER } });
    await writeFile(
      site.work.join("counter.container"),
      webFile("Volume=posts:/data", service, `${machines.registryName}/counter:1`),
    );
    await site.sh("fleetctl --request-timeout 120 deploy --no-resolve-image counter.container");
    for (const url of urls)
      await site.eventually(`curl -sf --noproxy '*' -H 'Host: data.example.com' ${url}${POST_PATH}`);

    await machines.publish("2.0.0");
    const updated = machines.follow("runs 2.0.0", (status) => status.startsWith("2.0.0 idle"), UPDATE_MS);
    const watch = async (host: string) => {
      const probe = await LoadProbe.onHost(parts, site.timeline);
      return await probe.during({ urls, host, rate: 1, path: POST_PATH, isBalancer: true }, () => updated);
    };
    const [stateless, stateful] = await Promise.all([watch("shop.example.com"), watch("data.example.com")]);
    site.timeline.add("operator", await site.eventually("fleetctl volume operations"));
    expect([...stateless.failures, ...stateful.failures].slice(0, 10)).toEqual([]);
    expect(Number(await site.eventually("fleetctl exec counter -- busybox cat /data/posts | wc -l"))).toBe(
      stateful.answers["POST"],
    );
    // The machine that has booted last may still be starting its proxy.
    for (const name of NAMES)
      await expect
        .poll(() => site.on(name, "curl -sf http://web:8080/"), { interval: 2_000, timeout: 300_000 })
        .toBe("hello\n");
  },
);
