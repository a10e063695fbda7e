import { type ClusterState, ConsoleServer } from "@keelson/console";
import { SystemClock } from "@keelson/log/system";
import { eventually } from "@keelson/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { Browser, findBrowser, type Tab } from "../harness/browser.ts";
import { cards, press } from "../harness/console-page.ts";

/** Describes what does not fit: boxes of the map that cover each other, and a page that is wider than its window. */
const MISFITS = `(() => {
  const boxes = [...document.querySelectorAll("#boxes rect")].map((rect) => rect.getBoundingClientRect());
  const map = document.getElementById("map").getBoundingClientRect();
  return [
    ...boxes.flatMap((a, i) => boxes.slice(i + 1).flatMap((b, j) =>
      a.left < b.right && b.left < a.right && a.top < b.bottom && b.top < a.bottom ? ["boxes " + i + " and " + (i + 1 + j)] : [])),
    ...boxes.flatMap((a, i) => (a.left < map.left || a.right > map.right || a.bottom > map.bottom ? ["box " + i] : [])),
    ...(document.documentElement.scrollWidth > innerWidth ? ["page"] : []),
  ];
})()`;

/** Returns a cluster with 60 units. */
function stateOf(count: number): ClusterState {
  const names = Array.from({ length: count }, (_, i) => `machine${i}`);
  const runs = { desired: "launched", active: "active", sub: "running" };
  return {
    name: `${count} machines`,
    machines: names.map((name) => ({ name, state: "running", etcd: "follower", facts: [], logs: [] })),
    units: Array.from({ length: 60 }, (_, i) => ({ ...runs, unit: `web@${i}.service`, machine: names[i % count] })),
    hasQuorum: true,
    sides: [],
    lockHolders: [],
  };
}

/** Makes a tab behave as one that another tab covers. */
async function hide(tab: Tab): Promise<void> {
  await tab.evaluate(`Object.defineProperty(document, "hidden", { value: true }); undefined`);
  await tab.evaluate(`document.dispatchEvent(new Event("visibilitychange"))`);
}

const found = findBrowser();
if (!found.ok) process.stdout.write(`skipped: the web page with many machines and markup: ${found.reason}\n`);

describe.skipIf(!found.ok)("the content of the web page in Chromium", () => {
  let browser: Browser;
  beforeAll(async () => {
    if (found.ok) browser = await Browser.start(found);
  });
  afterAll(() => browser[Symbol.asyncDispose]());

  it("fits machines and 60 units into narrow and wide windows", async () => {
    let state = stateOf(1);
    const read = async () => "";
    const source = { look: async () => state, machineLog: read, unitLog: read };
    await using server = await ConsoleServer.start({ source, clock: new SystemClock(), everyMs: 50 });
    const tab = await browser.open(server.url);
    await tab.emulate("prefers-reduced-motion", "reduce");
    for (const count of [1, 2, 3, 4, 5, 6, 7, 30]) {
      state = stateOf(count);
      await eventually(async () => (await cards(tab)).length === count);
      for (const width of [360, 700, 1280]) {
        await tab.resize(width, 900);
        const misfits = () => tab.evaluate(MISFITS);
        await expect.poll(misfits, { message: `${count} machines, ${width} wide` }).toEqual([]);
      }
    }
  });

  it("loads in a fourth tab while three others show logs", async () => {
    const read = async () => "a line";
    const source = { look: async () => stateOf(3), machineLog: read, unitLog: read };
    await using server = await ConsoleServer.start({ source, clock: new SystemClock() });
    // The browser has six connections to a server, which the streams of the first tabs would use up.
    for (let i = 0; i < 3; i++) {
      const tab = await browser.open(server.url);
      await eventually(async () => (await cards(tab)).length === 3);
      await tab.evaluate(`document.querySelector(".unit").click()`);
      await hide(tab);
    }
    const last = await browser.open(server.url);
    await eventually(async () => (await cards(last)).length === 3);
  });

  it("loads in a seventh tab while six are hidden, and lists what has happened meanwhile", async () => {
    let state = stateOf(3);
    const read = async () => "";
    const source = { look: async () => state, machineLog: read, unitLog: read };
    await using server = await ConsoleServer.start({ source, clock: new SystemClock(), everyMs: 50 });
    const tabs: Tab[] = [];
    for (let i = 0; i < 6; i++) {
      const tab = await browser.open(server.url);
      await eventually(async () => (await cards(tab)).length === 3);
      await hide(tab);
      tabs.push(tab);
    }
    const changes = (tab: Tab) => tab.evaluate<string>(`document.getElementById("changes").innerText`);
    const isListed = async (text: string) => (await Promise.all(tabs.map(changes))).some((all) => all.includes(text));
    state = { ...state, hasQuorum: false };
    await eventually(() => isListed("etcd lost its quorum"));
    state = stateOf(3);
    await eventually(() => isListed("etcd has a quorum again"));
    const last = await browser.open(server.url);
    await eventually(async () => /quorum again[^]*lost its quorum/.test(await changes(last)));
  });

  it("shows that the cluster cannot be read until it can be, beside the problem of a button", async () => {
    let problem: Error | undefined;
    const busy = new Error("machine0 is busy");
    const fail = async (error?: Error) => {
      if (error !== undefined) throw error;
    };
    const look = async () => (await fail(problem), stateOf(3));
    const read = async () => "";
    const act = (action: string) => fail(action === "kill" ? busy : undefined);
    const source = { look, machineLog: read, unitLog: read, act };
    await using server = await ConsoleServer.start({ source, clock: new SystemClock(), everyMs: 50 });
    const tab = await browser.open(server.url);
    const notice = () => tab.evaluate<string>(`document.getElementById("notice").innerText`);
    await eventually(async () => (await cards(tab)).length === 3);
    problem = new Error("no fleetd answers");
    const unread = "The cluster cannot be read: no fleetd answers";
    await expect.poll(notice).toBe(unread);
    await press(tab, "Cut the power: machine0");
    await expect.poll(notice).toBe(`${unread}\nmachine0 is busy`);
    await press(tab, "Cut the network: machine0");
    await expect.poll(notice).toBe(unread);
    problem = undefined;
    await expect.poll(notice).toBe("");
  });

  it("shows a lost machine with its units until somebody dismisses it, and its next loss again", async () => {
    let state = stateOf(3);
    const read = async () => "";
    const source = { look: async () => state, machineLog: read, unitLog: read };
    await using server = await ConsoleServer.start({ source, clock: new SystemClock(), everyMs: 50 });
    const tab = await browser.open(server.url);
    const lose = (sinceMs: number) => {
      const lost = { name: "machine2", state: "lost", sinceMs, facts: [], logs: [] } as const;
      const [left] = stateOf(3).units;
      const copy = { unit: left?.unit ?? "", desired: "launched", machine: "machine2", mayRun: true };
      state = { ...stateOf(2), machines: [...stateOf(2).machines, lost], units: [copy] };
    };
    const last = async () => (await cards(tab)).slice(2).map(({ status, units }) => [status, ...units].join());
    const labels = () => tab.evaluate<string>(`document.getElementById("labels").innerText`);
    lose(Date.UTC(2026, 0, 1));
    await expect.poll(last).toEqual([expect.stringMatching(/^lost since .*\d.*,web@0\.service may still run here$/)]);
    expect(await labels()).toContain("1 machine is lost");
    await press(tab, "Dismiss: machine2");
    await expect.poll(last).toEqual([]);
    expect(await labels()).not.toContain("lost");
    lose(Date.UTC(2026, 0, 2));
    await expect.poll(last).toHaveLength(1);
  });

  it("shows markup in names and logs as text, and says what is wrong with an address without its token", async () => {
    const markup = `<img src="x" onerror="document.title='run'"><b>bold</b>`;
    const state: ClusterState = {
      name: markup,
      machines: [{ name: markup, state: "running", etcd: markup, facts: [markup], logs: [markup] }],
      units: [{ unit: markup, desired: "launched", machine: markup, active: markup, sub: markup }],
      hasQuorum: true,
      sides: [],
      lockHolders: [markup],
    };
    const read = async () => markup;
    const source = { look: async () => state, machineLog: read, unitLog: read };
    await using server = await ConsoleServer.start({ source, clock: new SystemClock(), token: "secret" });
    const url = server.url.replace("127.0.0.1", "localhost");
    const tab = await browser.open(url);
    await eventually(async () => (await cards(tab)).length === 1);
    await press(tab, `${markup} log: ${markup}`);
    await eventually(async () => (await tab.evaluate(`document.getElementById("log").innerText`)) === markup);
    expect(await tab.evaluate(`document.querySelectorAll("img, b").length`)).toBe(0);
    expect(await tab.evaluate("document.title")).toContain(markup);
    expect((await cards(tab))[0]?.name).toBe(markup);

    const without = await browser.open(url.replace(/#.*/, ""));
    const notice = () => without.evaluate<string>(`document.getElementById("notice").innerText`);
    await eventually(async () => (await notice()).includes("open the URL as it was printed"));
  });
});
