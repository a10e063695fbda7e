import { ConsoleServer, type ServiceState } from "@keelson/console";
import { SystemClock } from "@keelson/log/system";
import { runProcess, startProcess, tempDir } from "@keelson/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { Browser, findBrowser, type Tab } from "../harness/browser.ts";
import { press, savePicture, violations } from "../harness/console-page.ts";
import { LoadProbe } from "../harness/load-probe.ts";
import { Timeline } from "../harness/timeline.ts";
import { ROOT } from "../harness/tools.ts";

const found = findBrowser();
if (!found.ok) process.stdout.write(`skipped: services on the web page: ${found.reason}\n`);
const textOf = (tab: Tab, selector: string) =>
  expect.poll(() => tab.evaluate(`document.querySelector("${selector}").innerText.replace(/\\s+/g, " ")`), {
    timeout: 120_000,
    interval: 200,
  });

/** Some have a problem, whose reason has markup. */
function serviceOf(i: number): ServiceState {
  const ready = { 150: 0, 90: 2 }[i] ?? 3;
  const wave = (height: number) =>
    Array.from({ length: 120 }, (_, t) => Math.round(height * (2 + Math.sin(t / 9 + i))));
  return {
    name: `${i === 150 ? "a-project-with-a-long-name-and-its-service" : "service"}-${i}`,
    phase: "deployed",
    requested: 1,
    revision: 1,
    goodRevision: 1,
    isGlobal: false,
    wanted: 3,
    ready,
    image: `registry.example/team/service:${i}@sha256:${"4f2a".repeat(16)}`,
    replicas: [1, 2, 3].map((index) => ({
      index,
      revision: 1,
      machine: `m${i + index}`,
      ...(index > ready ? { condition: "down", reason: "<b>exited</b>" } : { condition: "ready" }),
    })),
    endpoints: [`https://service-${i}.example.com`],
    certificates: [],
    history: [{ revision: 1, createdMs: Date.now(), cause: "created", outcome: "deployed" }],
    traffic: { stepMs: 5_000, requests: wave(i + 9), errors: wave(i % 75 === 0 ? 9 : 0), latencyMs: wave(12) },
  };
}

describe.skipIf(!found.ok)("services on the web page in Chromium", { timeout: 600_000 }, () => {
  let browser: Browser;
  beforeAll(async () => {
    if (found.ok) browser = await Browser.start(found);
  });
  afterAll(() => browser[Symbol.asyncDispose]());

  it("shows a deploy, a revert and a lost machine, and rolls back and scales", async () => {
    await using parts = new AsyncDisposableStack();
    const options = { cwd: ROOT, env: { ...process.env, TMPDIR: parts.use(await tempDir("page")).path } };
    const cluster = parts.use(startProcess(process.execPath, ["apps/keelson/src/main.ts", "start"], options));
    parts.defer(async () => {
      cluster.kill("SIGINT");
      await cluster.waitForExit(120_000);
    });
    const [[page], [, url = ""]] = await Promise.all([
      cluster.waitForLine(/http:\S+#token=\S+/, 300_000),
      cluster.waitForLine(/three replicas answers at (\S+)\/$/, 300_000),
    ]);
    const tab = await browser.open(page);
    const deploy = (name: string) =>
      runProcess(
        process.execPath,
        ["apps/keelson/src/main.ts", "fleetctl", "deploy", "--no-block", `examples/web/${name}/demo.service`],
        options,
      );
    const shows = async (picture: string, text: RegExp) => {
      await textOf(tab, "main").toMatch(text);
      await savePicture(tab, picture, { height: 900 });
      expect(await violations(tab)).toEqual([]);
    };
    await (await LoadProbe.onHost(parts, new Timeline())).during(
      { urls: [url], rate: 20, isStatic: true },
      async () => {
        await textOf(tab, ".service").toMatch(/healthy 3 of 3 ready http:.*Requests [1-9].*Errors 0\/s.*Latency \d/);
        await Promise.all([deploy("v2"), shows("deploy", /deploying.*of 3 replicas have revision 2.*surge replica/)]);
        await textOf(tab, ".service").toMatch(/healthy/);
        await deploy("broken");
        await shows("revert", /deploy failed.*Revision 3 failed: demo@0 on m\d exited.*reverted to revision 2/);
        await press(tab, "Logs");
        await textOf(tab, "#log").toMatch(/^(?=.*demo@1 \|)(?=.*demo@3 \|).*VERSION is not set/);
        await tab.press("Escape");
        await press(tab, "Cut the power: m2");
        await shows("lost-machine", /demo@\d.service moved from m2/);
        await press(tab, "Restore: m2");
        await press(tab, "Roll back demo to revision 1");
        await textOf(tab, ".service").toMatch(/healthy.*rollback to revision 1/);
        await tab.evaluate(`document.querySelector(".details input").value = 5`);
        await press(tab, "Scale");
        await textOf(tab, "main").toMatch(/healthy 5 of 5 ready.*deployed with Replicas=5/);
        // `UPDATE=1` renews the picture in the README.
        const height = await tab.evaluate<number>(`document.getElementById("machines-section").offsetTop`);
        await savePicture(tab, process.env["UPDATE"] === "1" ? `${ROOT}docs/console` : "console", { height, scale: 2 });
      },
    );
  });

  it("puts problems first among 200 services on 300 machines, in light and dark, and on a phone", async () => {
    const services = Array.from({ length: 200 }, (_, i) => serviceOf(i));
    const machines = Array.from({ length: 300 }, (_, i) => ({
      name: `m${i}`,
      state: "running" as const,
      etcd: i < 3 ? "follower" : undefined,
      facts: [],
      logs: [],
    }));
    const units = services.flatMap(({ name, replicas }) =>
      replicas.map(({ index, machine, reason }) => ({
        unit: `${name}@${index}.service`,
        machine,
        desired: "launched",
        active: reason ? "failed" : "active",
      })),
    );
    const read = async () => "";
    const source = {
      look: async () => ({ name: "large", machines, units, hasQuorum: true, sides: [], lockHolders: [] }),
      machineLog: read,
      unitLog: read,
      services: { look: async () => ({ services, events: [] }), openLog: () => read, change: async () => {} },
    };
    await using server = await ConsoleServer.start({ source, clock: new SystemClock() });
    const tab = await browser.open(server.url);
    await textOf(tab, "#services").toMatch(
      /^\S+-150 down .*<b>exited<\/b>.*-0 errors .*-75 errors .*-90 degraded .*-1 healthy/,
    );
    await press(tab, "service-75");
    for (const [scheme, width] of [
      ["dark", 1200],
      ["light", 360],
    ] as const) {
      await tab.emulate("prefers-color-scheme", scheme);
      await savePicture(tab, `large-${scheme}`, { width, height: 1800 });
      expect([await violations(tab), await tab.evaluate("document.documentElement.scrollWidth <= innerWidth")]).toEqual(
        [[], true],
      );
    }
    // This source controls nothing.
    expect((await fetch(`${server.url}service?action=scale&service=a&number=0`, { method: "POST" })).status).toBe(403);
  });
});
