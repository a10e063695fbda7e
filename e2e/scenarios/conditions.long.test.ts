// Each fault must show in the status, on the dashboard and at a webhook, with the settings that users get. Select faults with -t.
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";
import { serviceAddress } from "@keelson/cluster";
import { startProcess } from "@keelson/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { Browser, findBrowser, type Tab } from "../harness/browser.ts";
import { savePicture } from "../harness/console-page.ts";
import { keepEvidenceOfFailures } from "../harness/evidence.ts";
import { whyNot } from "../harness/kinds.ts";
import { webImage, whyNoRegistry } from "../harness/registry.ts";
import { formatUnits, IMAGE_FILES, REPORTED_FAULTS, SERVERS } from "../harness/reported-faults.ts";
import { ServiceSite } from "../harness/service-site.ts";

const browser = findBrowser();
const reason = whyNot("container") ?? whyNoRegistry() ?? (browser.ok ? undefined : browser.reason);
if (reason !== undefined) process.stdout.write(`skipped: the reports of faults: ${reason}\n`);

const WITHIN_A_MINUTE = { timeout: 60_000, interval: 2_000 };
const PATIENTLY = { timeout: 120_000, interval: 1_000 };

interface Problem {
  readonly id: string;
  readonly status: string;
  readonly type: string;
  readonly message: string;
}

describe.skipIf(reason !== undefined)("a cluster", { timeout: 600_000 }, () => {
  const parts = new AsyncDisposableStack();
  /** The problems of each call of the webhook since the last repair. */
  const calls: Problem[][] = [];
  const open = new Set<string>();
  let pings = 0;
  let cluster: ServiceSite;
  let tab: Tab;

  async function startReceiver(): Promise<number> {
    const server = createServer((request, response) => {
      void text(request).then((body) => {
        const problems: Problem[] = body === "" ? [] : JSON.parse(body).problems;
        if (body === "") pings++;
        if (problems.length > 0) calls.push(problems);
        for (const { id, status, type, message } of problems) {
          open[status === "firing" ? "add" : "delete"](id);
          process.stdout.write(`  webhook: ${status} ${type}: ${message}\n`);
        }
        response.end();
      });
    });
    await once(parts.use(server).listen(0, "127.0.0.1"), "listening");
    return (server.address() as AddressInfo).port;
  }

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
    const services = { webhook: await startReceiver() };
    cluster = await ServiceSite.create(parts, SERVERS, services);
    const { site, containers, registry } = cluster;
    containers.files = "";
    containers.diskSize = "2G";
    await registry.push("web:1", { ...webImage(""), files: IMAGE_FILES });
    await cluster.start(SERVERS);
    await cluster.write(formatUnits(await cluster.machineId("m1")));
    const { host, port } = serviceAddress(services, "webhook");
    await site.sh(`echo http://${host}:${port}/s3cret | fleetctl notify add team
      echo http://${host}:${port}/s3cret | fleetctl notify add alive --type heartbeat
      fleetctl notify test team
      fleetctl deploy web.container db.container report.service`);
    const url = `http://${containers.addressOf("m1")}/cgi-bin/app?[1-3600]`;
    parts.use(startProcess("curl", ["-s", "--noproxy", "*", "--rate", "1/s", "-m", "2", "-H", "Host: web.test", url]));
    const page = parts.use(startProcess("osctl", ["console", "--port", "0"], { env: site.envOf() }));
    if (browser.ok) tab = await parts.use(await Browser.start(browser)).open((await page.waitForLine(/^http.*/))[0]);
    await site.eventually("osctl status");
  }, 1_200_000);
  afterAll(async () => await parts.disposeAsync());
  keepEvidenceOfFailures("conditions", () => cluster?.site);

  it.each(Object.entries(REPORTED_FAULTS))("reports %s", async (name, { type, cause, prepare, inject, repair }) => {
    const takePicture = (state: string) =>
      savePicture(tab, `../conditions/${name.replaceAll(" ", "-")}-${state}`, { height: 900 });
    await prepare?.(cluster);
    let received: Problem[][] = [];
    try {
      await inject(cluster);
      const startMs = performance.now();
      const measure = async (check: Promise<void>) =>
        await check.then(() => Math.round((performance.now() - startMs) / 1_000));
      const seconds = await Promise.all([
        measure(expect.poll(readStatus, WITHIN_A_MINUTE).toMatch(new RegExp(`^1:.*${cause.source}`, "s"))),
        measure(expect.poll(readDashboard, PATIENTLY).toMatch(cause)),
        measure(expect.poll(() => calls.length, PATIENTLY).toBeGreaterThan(0)),
      ]);
      process.stdout.write(`${name}: status, dashboard and webhook after ${seconds.join(", ")} s\n`);
    } finally {
      await takePicture("broken").finally(() => repair(cluster));
      await awaitHealth().finally(() => (received = calls.splice(0)));
    }
    await takePicture("repaired");
    expect(received).toMatchObject([[{ status: "firing", type }], [{ status: "resolved", type }]]);
  });

  it("pings the heartbeat URL, and shows no URL in a list, a log or etcd", async () => {
    await expect.poll(() => pings, PATIENTLY).toBeGreaterThan(0);
    const logs = await Promise.all(cluster.site.machines.map((machine) => machine.logs("system")));
    const shown = await cluster.site.sh("fleetctl notify list -o json; etcdctl get --prefix /_coreos.com/");
    expect([...logs, shown].filter((one) => one.includes("s3cret"))).toHaveLength(0);
  });
});
