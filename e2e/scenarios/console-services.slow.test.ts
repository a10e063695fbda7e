import { ConsoleServer, type ServiceState } from "@keelson/console";
import { SystemClock } from "@keelson/log/system";
import { runProcess, scaled, startProcess, tempDir } from "@keelson/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { Browser, findBrowser, type Tab } from "../harness/browser.ts";
import { press, savePicture, violations } from "../harness/console-page.ts";
import { inventDay } from "../harness/invented-day.ts";
import { LoadProbe } from "../harness/load-probe.ts";
import { Timeline } from "../harness/timeline.ts";
import { ROOT } from "../harness/tools.ts";

const found = findBrowser();
if (!found.ok) process.stdout.write(`skipped: services on the web page: ${found.reason}\n`);
const textOf = (tab: Tab, selector: string) =>
  expect.poll(() => tab.evaluate(`document.querySelector("${selector}").innerText.replace(/\\s+/g, " ")`), {
    timeout: scaled(120_000),
    interval: 200,
  });

/** Some have a problem, whose reason has markup. */
function serviceOf(i: number): ServiceState {
  const ready = { 150: 0, 90: 2 }[i] ?? 3;
  const wave = (height: number) =>
    Array.from({ length: 120 }, (_, t) => Math.round(height * (2 + Math.sin(t / 9 + i))));
  return {
    name: `${i === 150 ? "a-project-with-a-long-name-and-its-service" : "service"}-${i}`,
    project: `project-${i % 10}`,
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
    traffic: { stepMs: 5_000, requests: wave(i + 9), errors: wave(i % 75 === 0 ? i + 9 : 0), latencyMs: wave(12) },
  };
}

describe.skipIf(!found.ok)("services on the web page in Chromium", { timeout: scaled(600_000) }, () => {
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
        await textOf(tab, ".service").toMatch(/healthy 3 of 3 ready http:.*10 minutes/);
        await press(tab, "10 minutes");
        await textOf(tab, ".service").toMatch(/Requests [1-9].*Errors 0\/s.*Latency \d/);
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
        await press(tab, "24 hours");
        // These machines are processes, whose replicas have no control groups.
        await textOf(tab, ".timeline").toMatch(/Requests [1-9].*CPU not measured.*Deploy of revision 2/);
        await savePicture(tab, "console", { height: 900 });
      },
    );
  });

  it("shows what happened last night in the viewer's time zone, by pointer and by keyboard", async () => {
    const { marks } = inventDay("shop-web");
    const invent = (name: string, i: number, more: Partial<ServiceState>): ServiceState => {
      const [project = "", image = ""] = name.split("-");
      const replicas = [{ index: 1, revision: 1, machine: "m1", condition: "ready" }];
      const history = [{ revision: 1, createdMs: Date.UTC(2027, 0, 4, 10), cause: "created", outcome: "deployed" }];
      const common = { wanted: 1, ready: 1, replicas, history, image: `registry.example/${project}/${image}:1` };
      return { ...serviceOf(i), ...common, name, project, ...more };
    };
    const web = invent("shop-web", 1, { endpoints: ["https://shop.example.com"], day: { errors: 1_380, marks } });
    const second = { revision: 2, createdMs: marks[0]?.atMs ?? 0, cause: "new image", outcome: "deployed" };
    const services = [
      invent("shop-db", 2, { endpoints: ["db:5432"] }),
      {
        ...web,
        requested: 2,
        revision: 2,
        goodRevision: 2,
        image: "registry.example/shop/web:2",
        history: [...web.history, second],
        replicas: web.replicas.map((one) => ({ ...one, revision: 2 })),
      },
      invent("wiki-app", 3, { endpoints: [], wanted: 0, ready: 0, stopped: { replicas: 1 }, traffic: undefined }),
    ];
    const read = async () => "";
    const machines = [{ name: "m1", state: "running" as const, facts: [], logs: [] }];
    const absences: { machine: string; cause: "unreachable" }[] = [];
    const source = {
      look: async () => ({ name: "prod", machines, units: [], hasQuorum: true, sides: [], lockHolders: [] }),
      machineLog: read,
      unitLog: read,
      control: async () => {},
      services: {
        look: async () => ({ services, absences, events: [] }),
        readHistory: inventDay,
        openLog: () => read,
        change: async () => {},
      },
    };
    await using server = await ConsoleServer.start({ source, clock: new SystemClock(), token: "secret" });
    const tab = await browser.open(server.url, async (blank) => {
      await blank.call("Emulation.setTimezoneOverride", { timezoneId: "Europe/Berlin" });
      await blank.call("Emulation.setLocaleOverride", { locale: "en-GB" });
    });
    await textOf(tab, "body").toMatch(
      /shop 2 services .*1 restart, 1,380 failed requests.*wiki 1 service wiki-app stopped/,
    );
    await press(tab, "shop-web");
    await textOf(tab, "#services").toMatch(/peak 512 MiB of 512 MiB at 0?3:10.*Times are in Europe\/Berlin/);
    // `UPDATE=1` renews the picture in the README.
    const height = await tab.evaluate<number>(`document.getElementById("map-title").parentElement.offsetTop`);
    await savePicture(tab, process.env["UPDATE"] === "1" ? `${ROOT}docs/console` : "day", { height, scale: 2 });

    const open = ".timeline:not([hidden])";
    await tab.evaluate(`document.querySelector("${open} .charts").focus()`);
    for (const key of ["PageUp", "PageUp"] as const) await tab.press(key);
    await textOf(tab, open).toMatch(/Tue 0?3:10 – 0?3:15 .*Errors 2.4\/s.*Memory 512 MiB.*on m1 ran out of memory\. /);
    await tab.press("ArrowRight");
    await textOf(tab, open).toMatch(/Tue 0?3:15 .*Memory 143 MiB/);
    const { x, y, width } = await tab.evaluate<{ x: number; y: number; width: number }>(
      `document.querySelector("${open} .charts").getBoundingClientRect().toJSON()`,
    );
    await tab.call("Input.dispatchMouseEvent", { type: "mouseMoved", x: x + (width * 242.5) / 288, y: y + 50 });
    await textOf(tab, open).toMatch(/Tue 0?5:10 .*Requests no data.*Memory no data.*Nothing was recorded on m1/);

    absences.push({ machine: "m2", cause: "unreachable" });
    await textOf(tab, "#absences").toMatch(/no answer from m2/);
    for (const scheme of ["dark", "light"]) {
      await tab.emulate("prefers-color-scheme", scheme);
      await savePicture(tab, `day-narrow-${scheme}`, { width: 390, height: 1_500 });
      expect(await violations(tab)).toEqual([]);
      expect(await tab.evaluate("document.documentElement.scrollWidth <= innerWidth")).toBe(true);
    }
    expect((await fetch(new URL("history?service=shop-web", server.url))).status).toBe(401);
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
    const conditions = ["service-0", "service-75"].map((name) => {
      return {
        kind: "service",
        name,
        type: "ServiceErrors",
        severity: "problem",
        message: "most of its requests fail",
      };
    });
    const read = async () => "";
    const source = {
      look: async () => ({ name: "large", machines, units, hasQuorum: true, sides: [], lockHolders: [] }),
      machineLog: read,
      unitLog: read,
      services: {
        look: async () => ({ services, conditions, events: [] }),
        readHistory: inventDay,
        openLog: () => read,
        change: async () => {},
      },
    };
    await using server = await ConsoleServer.start({ source, clock: new SystemClock() });
    const tab = await browser.open(server.url);
    await textOf(tab, "#services").toMatch(
      /^project-0 3 of 20 services \S+-150 down .*<b>exited<\/b>.*-0 errors .*-90 degraded .*project-5 .*-75 errors .*-1 healthy/,
    );
    await press(tab, "service-75");
    await textOf(tab, "#services").toMatch(/Memory \d/);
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
