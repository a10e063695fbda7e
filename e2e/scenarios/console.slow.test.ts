import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { eventually, runProcess, startProcess, tempDir } from "@keelson/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { Browser, findBrowser } from "../harness/browser.ts";
import { type Card, cards, press, violations } from "../harness/console-page.ts";
import { ROOT } from "../harness/tools.ts";

const KEELSON = `${ROOT}apps/keelson/src/main.ts`;

const found = findBrowser();
if (!found.ok) process.stdout.write(`skipped: the web page in a browser: ${found.reason}\n`);

describe.skipIf(!found.ok)("the web page in Chromium", () => {
  let browser: Browser;
  beforeAll(async () => {
    if (found.ok) browser = await Browser.start(found);
  });
  afterAll(() => browser[Symbol.asyncDispose]());

  it("shows a unit that moves away from a killed machine, and the machine's return", async () => {
    await using dir = await tempDir("page");
    const env = { ...process.env, TMPDIR: dir.path };
    await using cluster = startProcess(process.execPath, [KEELSON, "start"], { env });
    try {
      const [url] = await cluster.waitForLine(/http:\/\/127\.0\.0\.1:\d+\/#token=\S+/, 120_000);
      const tab = await browser.open(url);
      const until = (what: string, probe: (cards: Card[]) => boolean) =>
        eventually(async () => probe(await cards(tab)), { timeoutMs: 60_000, what });
      const isHello = (unit: string) => unit === "hello.service active (running)";
      await until("three machines and the unit", (all) => {
        return (
          all.map(({ status }) => status).join() === "running,running,running" &&
          all.some(({ units }) => units.some(isHello))
        );
      });
      const home = (await cards(tab)).find(({ units }) => units.some(isHello))?.name ?? "";

      await press(tab, `Cut the power: ${home}`);
      await until("the unit on another machine", (all) =>
        all.some(({ name, units }) => name !== home && units.some(isHello)),
      );
      const dead = (await cards(tab)).find(({ name }) => name === home);
      expect(dead).toEqual({ name: home, status: "no power", units: [] });
      const changes = await tab.evaluate<string>(`document.getElementById("changes").innerText`);
      expect(changes).toMatch(new RegExp(`hello.service moved from ${home} to m\\d`));

      await press(tab, `Restore: ${home}`);
      await startUnits(dir.path, env);
      await until("three running machines with units", (all) =>
        all.every(({ status, units }) => status === "running" && units.some((unit) => unit.includes("(running)"))),
      );

      await press(tab, `Cut the network: ${home}`);
      await until("the partition", (all) => all.some(({ name, status }) => name === home && status === "cut off"));
      await press(tab, `Restore: ${home}`);
      await until("three connected machines", (all) => all.every(({ status }) => status === "running"));

      await press(tab, `etcd log: ${home}`);
      const log = () => tab.evaluate<string>(`document.getElementById("log").innerText`);
      await eventually(async () => (await log()).includes('"caller":"etcd/'));
      for (const scheme of ["light", "dark"] as const) {
        await tab.emulate("prefers-color-scheme", scheme);
        expect(await violations(tab)).toEqual([]);
      }
    } finally {
      cluster.kill("SIGINT");
      await cluster.waitForExit(60_000);
    }
  });
});

/** Starts a unit on each machine. */
async function startUnits(dir: string, env: NodeJS.ProcessEnv): Promise<void> {
  const files = ["web.service", "queue.service", "db.service"].map((name) => join(dir, name));
  for (const [i, file] of files.entries()) {
    const place = `MachineMetadata=rack=r${i + 1}`;
    await writeFile(file, `[Service]\nExecStart=/bin/sleep infinity\n[X-Fleet]\n${place}\n`);
  }
  const argv = [KEELSON, "fleetctl", "start", "--no-block", ...files];
  expect(await runProcess(process.execPath, argv, { env })).toMatchObject({ code: 0 });
}
