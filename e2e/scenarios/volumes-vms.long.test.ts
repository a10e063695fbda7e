import { writeFile } from "node:fs/promises";
import { expect, it } from "vitest";
import { whyNot } from "../harness/kinds.ts";
import { whyNoLan } from "../harness/lan.ts";
import { LoadProbe } from "../harness/load-probe.ts";
import { POST_PATH, webImage, whyNoRegistry } from "../harness/registry.ts";
import { webFile } from "../harness/service-site.ts";
import { UpdatingSite } from "../harness/updating-site.ts";

const reason = whyNot("qemu") ?? whyNoRegistry() ?? (await whyNoLan());
if (reason !== undefined) process.stdout.write(`skipped: a volume on a VM that updates itself: ${reason}\n`);

const HOLD_MS = 30_000;
const UPDATE_MS = 3_000_000;
/** Adds a line to its volume for each POST. `webImage` explains the headers. */
const COUNTER = `#!/bin/sh
read -r body
if [ $REQUEST_METHOD = POST ]; then echo >>/data/posts; fi
printf 'Connection: close\\r\\nContent-Length: 4\\r\\n\\r\\n%4s' $REQUEST_METHOD
`;

it.skipIf(reason !== undefined)(
  "an automatic update moves a service with its volume, and loses no write",
  { timeout: 2 * UPDATE_MS },
  async () => {
    await using parts = new AsyncDisposableStack();
    const machines = parts.use(await UpdatingSite.create());
    const { site, vms } = machines;
    parts.defer(() => site.keepEvidence("volumes-vms"));
    machines.names = ["m1", "m2"];
    await machines.describe(
      `osctl cluster create prod --machines 2 --addresses ${machines.names.map((name) => vms.addressOf(name)).join()}`,
      () => "",
    );
    await machines.boot();
    await site.sh("osctl cluster bootstrap");
    // One update shows it, and leaves each VM a processor of its own.
    await site.on("m1", "systemctl stop updated");
    machines.names = ["m2"];
    await machines.registry.push("counter:1", { ...webImage("hello"), files: { [`www${POST_PATH}`]: COUNTER } });
    await writeFile(
      site.work.join("counter.container"),
      webFile(
        "Volume=posts:/data",
        "Port=8080/http\nHost=shop.example.com\nMigrate=true",
        `${machines.registryName}/counter:1`,
      ),
    );
    await site.eventually("fleetctl list-machines | grep -qw m2; fleetctl cordon m1");
    await site.sh("fleetctl --request-timeout 120 deploy --no-resolve-image counter.container; fleetctl uncordon m1");
    const url = `http://${vms.addressOf("m1")}`;
    await site.eventually(`curl -sf --noproxy '*' -H 'Host: shop.example.com' ${url}${POST_PATH}`);

    await machines.publish("2.0.0");
    const probe = await LoadProbe.onHost(parts, site.timeline);
    const { answers, failures, longestGapMs } = await probe.during({ urls: [url], rate: 1, path: POST_PATH }, () =>
      machines.follow("runs 2.0.0", (status) => status.startsWith("2.0.0 idle"), UPDATE_MS),
    );
    const operations = await site.eventually("fleetctl volume operations");
    site.timeline.add("probe", `the longest pause was ${longestGapMs} ms\n${operations}`);
    expect(operations).toMatch(/move +posts +update +succeeded .* ready on m1/);
    // The manual promises that the proxy holds requests for 30 s, and answers 503 only for the rest of that one pause.
    // An emulated machine may need longer to start a container. The group `database` measures the pause.
    const [first] = failures.toSorted((a, b) => a.atMs - b.atMs);
    // The probe's first request of the pause begins up to a second late.
    const wasHeld = first !== undefined && first.tookMs > HOLD_MS - 1_500;
    const pauseEndMs = wasHeld ? first.atMs + longestGapMs : 0;
    expect(failures.filter(({ error, atMs }) => !error.startsWith("503") || atMs > pauseEndMs)).toEqual([]);
    expect(
      Number(await site.sh("fleetctl --request-timeout 120 exec counter -- busybox cat /data/posts | wc -l")),
    ).toBe(answers["POST"]);
  },
);
