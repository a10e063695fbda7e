// Error rates must neither fail a good deploy nor eject a good replica. The later tests show that the same cluster does notice real faults.

import { scaled } from "@keelson/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { keepEvidenceOfFailures } from "../harness/evidence.ts";
import { whyNot } from "../harness/kinds.ts";
import { LoadProbe } from "../harness/load-probe.ts";
import type { MtlsSite } from "../harness/mtls-site.ts";
import { webImage, whyNoRegistry } from "../harness/registry.ts";
import { ServiceSite, webFile } from "../harness/service-site.ts";

const reason = whyNot("container") ?? whyNoRegistry();
if (reason !== undefined) process.stdout.write(`skipped: false alarms: ${reason}\n`);

const DEPLOYS = Number(process.env["KEELSON_DEPLOYS"] ?? 5);
const NAMES = ["m1", "m2", "m3"];
const PATH = "/cgi-bin/app";

/** Answers $ERRORS percent of the requests with status 500, and all of them once /broken exists. */
const APP = `#!/bin/sh
read -r body; read -r random </proc/sys/kernel/random/uuid
status=200; if [ -e /broken ] || [ $((0x\${random%%-*} % 100)) -lt $ERRORS ]; then status=500; fi
printf 'HTTP/1.0 %s X\\r\\nConnection: close\\r\\nContent-Length: %s\\r\\n\\r\\n%s' $status \${#VERSION} $VERSION
`;

const describeService = (version: number, errors: number, fleet: string) =>
  webFile(`Environment=VERSION=${version} ERRORS=${errors}`, `Port=8080/http\nHealthPath=/\n${fleet}`);
const PUBLIC = "Host=shop.example.com";

// Each test goes on with the cluster of the previous one.
describe.skipIf(reason !== undefined)("error rates with default settings", { timeout: scaled(600_000) }, () => {
  const parts = new AsyncDisposableStack();
  let cluster: ServiceSite;
  let site: MtlsSite;
  let probe: LoadProbe;

  const underLoad = (work: () => Promise<unknown>) =>
    probe.during(
      { urls: NAMES.map((name) => `http://${cluster.containers.addressOf(name)}`), rate: 20, path: PATH },
      work,
    );

  async function deployBoth(version: number): Promise<void> {
    await cluster.write({
      "busy.container": describeService(version, 5, `${PUBLIC}\nReplicas=2`),
      "idle.container": describeService(version, 5, ""),
    });
    await site.sh("fleetctl deploy busy.container idle.container");
  }

  beforeAll(async () => {
    cluster = await ServiceSite.create(parts, NAMES);
    site = cluster.site;
    await cluster.registry.push("web:1", { ...webImage(""), files: { "www/index.html": "ok", [`www${PATH}`]: APP } });
    await cluster.start(NAMES);
    await deployBoth(0);
    probe = await LoadProbe.onHost(parts, site.timeline);
  }, scaled(1_200_000));
  afterAll(async () => await parts.disposeAsync());
  keepEvidenceOfFailures("false-alarms", () => site);

  it(`completes ${DEPLOYS} deploys with 5 % of errors, and as many without traffic`, {
    timeout: scaled(DEPLOYS * 120_000),
  }, async () => {
    const { failures, sent, answers } = await underLoad(async () => {
      for (let version = 1; version <= DEPLOYS; version++) await deployBoth(version);
    });
    expect(failures.filter(({ error }) => !error.startsWith("500"))).toEqual([]);
    expect(Math.abs(failures.length / sent - 0.05)).toBeLessThan(0.04);
    expect(Object.keys(answers)).toHaveLength(DEPLOYS + 1);
    for (const name of ["busy", "idle"])
      expect(await cluster.status(name)).toMatchObject({ phase: "deployed", revision: DEPLOYS + 1 });
    expect(await site.sh("fleetctl events")).not.toContain("ejected");
  });

  it("ejects a replica that fails every request, and lets it return", async () => {
    await underLoad(async () => {
      await site.sh("fleetctl exec busy@2 -- /bin/busybox touch /broken");
      await site.eventually("fleetctl events | grep 'busy@2.* is ejected'");
    });
    const { failures, sent } = await underLoad(() => site.eventually("fleetctl events | grep 'no longer ejected'"));
    expect(failures.length / sent).toBeLessThan(0.25);
  });

  it.each([true, false])("reverts a single replica that fails every request, with Surge=%s", async (surge) => {
    await site.sh("fleetctl scale busy=1");
    await cluster.write({ "busy.container": describeService(0, 100, `${PUBLIC}\nSurge=${surge}`) });
    await underLoad(async () => {
      const output = await cluster.failure("fleetctl deploy busy.container");
      const reports = await site.sh(`etcdctl get --prefix /_coreos.com/ | grep -o '"responses":.*' || true`);
      expect(output, `the machines report ${reports}`).toMatch(
        new RegExp(`^1: .*answered \\d+ of \\d+ requests with a 5xx status.*revision ${DEPLOYS + 1} serves`, "s"),
      );
    });
  });
});
