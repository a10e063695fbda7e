// Each fault must show in the status, on the dashboard and at a webhook, with the settings that users get. Select faults with -t.
import { setTimeout as sleep } from "node:timers/promises";
import { scaled, startProcess } from "@keelson/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { Browser, findBrowser, type Tab } from "../harness/browser.ts";
import { savePicture } from "../harness/console-page.ts";
import { keepEvidenceOfFailures } from "../harness/evidence.ts";
import { whyNot } from "../harness/kinds.ts";
import { webImage, whyNoRegistry } from "../harness/registry.ts";
import { formatUnits, IMAGE_FILES, REPORTED_FAULTS, SERVERS } from "../harness/reported-faults.ts";
import { ServiceSite } from "../harness/service-site.ts";
import { Webhook } from "../harness/webhook.ts";

const browser = findBrowser();
const reason = whyNot("container") ?? whyNoRegistry() ?? (browser.ok ? undefined : browser.reason);
if (reason !== undefined) process.stdout.write(`skipped: the reports of faults: ${reason}\n`);

const WITHIN_A_MINUTE = { timeout: 60_000, interval: 2_000 };
const PATIENTLY = { timeout: scaled(120_000), interval: 1_000 };
/** A fault lasts at least this long, so that its consequences have the time to cause a second call. */
const FAULT_MS = 40_000;

describe.skipIf(reason !== undefined)("a cluster", { timeout: scaled(600_000) }, () => {
  const parts = new AsyncDisposableStack();
  const webhook = new Webhook();
  const { calls, open } = webhook;
  let cluster: ServiceSite;
  let tab: Tab;

  async function readStatus() {
    const { code, stdout, stderr } = await cluster.site.try("osctl status");
    return `${code}: ${stdout}${stderr.replaceAll(/^Warning.*\n/gm, "")}`;
  }

  const readDashboard = () =>
    tab.evaluate<string>(`[...document.querySelectorAll("#conditions li")]
      .filter((line) => line.checkVisibility() && line.innerText.startsWith("Error")).map((line) => line.innerText).join()`);

  async function awaitHealth(): Promise<void> {
    await expect.poll(readDashboard, PATIENTLY).toBe("");
    await expect.poll(readStatus, PATIENTLY).toMatch(/^0:/);
    await expect.poll(() => open.size, PATIENTLY).toBe(0);
  }

  beforeAll(async () => {
    await webhook.listen(parts);
    cluster = await ServiceSite.create(parts, SERVERS, webhook.services);
    const { site, containers, registry } = cluster;
    containers.diskSize = "2G";
    await registry.push("web:1", { ...webImage(""), files: IMAGE_FILES });
    await cluster.start(SERVERS);
    await cluster.write(formatUnits(await cluster.machineId("m1")));
    await site.sh(`echo ${webhook.url} | fleetctl notify add team
      echo ${webhook.url} | fleetctl notify add alive --type heartbeat
      fleetctl notify test team
      fleetctl deploy web.container db.container report.service`);
    const url = `http://${containers.addressOf("m1")}/cgi-bin/app?[1-3600]`;
    parts.use(startProcess("curl", ["-s", "--noproxy", "*", "--rate", "1/s", "-m", "2", "-H", "Host: web.test", url]));
    const page = parts.use(startProcess("osctl", ["console", "--port", "0"], { env: site.envOf() }));
    if (browser.ok) tab = await parts.use(await Browser.start(browser)).open((await page.waitForLine(/^http.*/))[0]);
    await site.eventually("osctl status");
  }, scaled(1_200_000));
  afterAll(async () => await parts.disposeAsync());
  keepEvidenceOfFailures("conditions", () => cluster?.site);

  it.each(Object.entries(REPORTED_FAULTS))("reports %s", async (name, { type, cause, prepare, inject, repair }) => {
    const takePicture = (state: string) =>
      savePicture(tab, `../conditions/${name.replaceAll(" ", "-")}-${state}`, { height: 900 });
    await prepare?.(cluster);
    let received: string[] = [];
    try {
      await inject(cluster);
      const startMs = performance.now();
      const measure = async (read: () => Promise<string> | string, pattern: RegExp, options = PATIENTLY) => {
        await expect.poll(read, options).toMatch(pattern);
        return Math.round((performance.now() - startMs) / 1_000);
      };
      const seconds = await Promise.all([
        measure(readStatus, new RegExp(`^1:.*${cause.source}`, "s"), WITHIN_A_MINUTE),
        measure(readDashboard, cause),
        measure(() => calls.join(), /firing/),
      ]);
      await sleep(Math.max(0, startMs + FAULT_MS - performance.now()));
      process.stdout.write(`${name}: status, dashboard and webhook after ${seconds.join(", ")} s\n`);
    } finally {
      await takePicture("broken").finally(() => repair(cluster));
      await awaitHealth().finally(() => (received = calls.splice(0)));
    }
    await takePicture("repaired");
    expect(received).toEqual([`firing ${type}`, `resolved ${type}`]);
  });

  it("pings the heartbeat URL, and shows no URL in a list, a log or etcd", async () => {
    await expect.poll(() => webhook.pings, PATIENTLY).toBeGreaterThan(0);
    const logs = await Promise.all(cluster.site.machines.map((machine) => machine.logs("system")));
    const shown = await cluster.site.sh("fleetctl notify list -o json; etcdctl get --prefix /_coreos.com/");
    expect([...logs, shown].filter((one) => one.includes("s3cret"))).toHaveLength(0);
  });
});
