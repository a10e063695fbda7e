// Ordinary applications that look ill must be left alone, and their real faults must be reported. Everything runs with the settings that users get.
import { once } from "node:events";
import { cp } from "node:fs/promises";
import { get, type IncomingMessage } from "node:http";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { setTimeout as delay } from "node:timers/promises";
import { scaled } from "@keelson/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import type { DebianServers } from "../harness/debian-servers.ts";
import { startDockerServers, whyNoDockerServers } from "../harness/docker-servers.ts";
import { keepEvidenceOfFailures } from "../harness/evidence.ts";
import { ROOT } from "../harness/tools.ts";
import { Webhook } from "../harness/webhook.ts";
import { importImage } from "../real-applications/images.ts";

const reason = await whyNoDockerServers();
if (reason !== undefined) process.stdout.write(`skipped: the awkward applications: ${reason}\n`);

const MINUTE_MS = 60_000;
const HEALTHY_MINUTES = Number(process.env["KEELSON_HEALTHY_MINUTES"] ?? 20);
/** All services but the one that exits regularly. */
const LASTING = "reports shop chat chat-user api slow site php redis worker".split(" ");

interface Fault {
  readonly name: string;
  readonly script: string;
  /** The subject, the type and the message of the one problem that it must cause. */
  readonly problem: RegExp;
}

const breakService = (name: string) => `fleetctl exec zoo-${name} -- touch /tmp/broken </dev/null`;
const freeze = (program: string) => `pkill -STOP -f '^${program}'`;

/** These begin together, each in another service. */
const FIRST_FAULTS: readonly Fault[] = [
  { name: "an exhausted pool", script: breakService("shop"), problem: /^zoo-shop ServiceErrors .*for \/orders/ },
  { name: "clients that wait forever", script: breakService("api"), problem: /^zoo-api ServiceErrors .*pile up/ },
  { name: "an exception on every page", script: breakService("php"), problem: /^zoo-site ServiceErrors/ },
  {
    name: "a kill every three minutes",
    script: "systemd-run -q sh -c 'while systemctl kill --kill-whom=main -s KILL zoo-chat@1; do sleep 180; done'",
    problem: /^zoo-chat RepeatedCrashes .*KILL/,
  },
  { name: "a deadlock", script: freeze("python3 .*reports:application"), problem: /^zoo-reports ServiceDown/ },
  { name: "a store that hangs", script: freeze("redis-server"), problem: /^zoo-redis ServiceDown/ },
  { name: "a check that ends with an error", script: breakService("slow"), problem: /^zoo-slow ServiceDown/ },
  {
    name: "a crash loop",
    // Its container can end in the middle of the command.
    script: `until journalctl -u zoo-batch@1 | grep status=1/; do ${breakService("batch")} || true; sleep 2; done`,
    problem: /^zoo-batch CrashLooping .*status 1/,
  },
];

/** These begin while the others last. */
const LATER_FAULTS: readonly Fault[] = [
  {
    name: "a second outage, of a service that needs the store",
    script: breakService("worker"),
    problem: /^zoo-worker ServiceDown .*it needs zoo-redis, which is down/,
  },
  {
    name: "the server's own firewall",
    script: `nft 'table inet fault { chain input { type filter hook input priority 0; iif != lo tcp dport { 80, 443 } ct state new drop; }; }'`,
    problem: /^m1 IngressBlocked/,
  },
];

// The second test goes on with the server of the first.
describe.skipIf(reason !== undefined)(
  "awkward applications",
  { timeout: scaled((HEALTHY_MINUTES + 20) * MINUTE_MS) },
  () => {
    const parts = new AsyncDisposableStack();
    const webhook = new Webhook();
    let servers: DebianServers;

    const sh = (script: string) => servers.on("m1", script);
    const redis = async (command: string) =>
      (await sh(`fleetctl exec zoo-redis -- redis-cli ${command} </dev/null`)).trim();
    const readRuns = (names: readonly string[]) =>
      sh(`systemctl show -p Id,InvocationID ${names.map((name) => `zoo-${name}@1`).join(" ")}`);
    const countLines = async (name: string, line: string) =>
      Number(await sh(`journalctl -o cat -u zoo-${name}@1 | grep -cx ${line}`));

    /** Returns the status of a request to the ingress, or why it has none. */
    async function ask(place: string, signal?: AbortSignal): Promise<string> {
      const { host, pathname: path } = new URL(`http://${place}`);
      const request = get({ host: servers.containers.addressOf("m1"), path, headers: { host }, agent: false, signal });
      try {
        const [response] = (await once(
          request.on("error", () => {}),
          "response",
        )) as [IncomingMessage];
        await text(response);
        return `${place} ${response.statusCode}`;
      } catch (error) {
        return `${place} ${String(error)}`;
      }
    }

    /** Starts an action at an interval until the signal aborts, and returns the results of all of them. */
    async function repeat<T>(seconds: number, signal: AbortSignal, action: () => Promise<T>): Promise<T[]> {
      const started: Promise<T>[] = [];
      while (!signal.aborted) {
        started.push(action());
        await delay(1_000 * seconds, undefined, { signal }).catch(() => {});
      }
      return await Promise.all(started);
    }

    beforeAll(async () => {
      await webhook.listen(parts);
      ({ servers } = await startDockerServers(parts, webhook.services));
      await importImage(servers, "m1", "servers");
      await cp(join(ROOT, "e2e/awkward-applications"), servers.disk.join("zoo"), { recursive: true });
      await sh(`echo ${webhook.url} | fleetctl notify add team; fleetctl notify test team`);
      process.stdout.write(await sh("fleetctl image push servers; fleetctl deploy /disk/zoo"));
    }, scaled(1_800_000));
    afterAll(async () => await parts.disposeAsync());
    keepEvidenceOfFailures("awkward-applications", () => servers);

    it(`run for ${HEALTHY_MINUTES} minutes without a restart, lost work or a call of the webhook`, async () => {
      const [runs, connections] = [await readRuns(LASTING), await countLines("chat-user", "connected")];
      await redis("set treasure gold");
      const end = AbortSignal.timeout(HEALTHY_MINUTES * MINUTE_MS);
      // The last long requests and jobs must have the time to finish.
      const early = AbortSignal.timeout((HEALTHY_MINUTES - 4) * MINUTE_MS);
      // When the second export begins, Keelson has started a copy of the busy replica. That copy must finish its export too.
      const exportTwice = () =>
        Promise.all([ask("reports.test/export"), delay(110_000).then(() => ask("reports.test/export"))]);
      const [jobs, crawled, ...visits] = await Promise.all([
        repeat(100, early, () => redis("rpush jobs job")),
        repeat(2, end, () => ask("site.test/feed")),
        repeat(400, early, exportTwice),
        repeat(50, early, () => ask("chat.test/poll")),
        ...["site.test/", "shop.test/orders", "api.test/orders", "slow.test/"].map((place) =>
          repeat(30, end, () => ask(place)),
        ),
        repeat(300, early, () => redis("debug sleep 40").then(() => [])),
      ]);
      process.stdout.write(`${visits.flat(2).length} visits, ${crawled.length} of the crawler, ${jobs.length} jobs\n`);
      expect(webhook.calls).toEqual([]);
      expect(visits.flat(2).filter((visit) => !visit.endsWith(" 200"))).toEqual([]);
      expect(new Set(crawled)).toEqual(new Set(["site.test/feed 500"]));
      expect([await redis("get treasure"), await redis("llen done")]).toEqual(["gold", String(jobs.length)]);
      expect([await readRuns(LASTING), await countLines("chat-user", "connected")]).toEqual([runs, connections]);
      expect(await countLines("batch", "batch")).toBeGreaterThan(HEALTHY_MINUTES);
      const events = await sh("fleetctl events zoo-reports");
      expect([events.includes("StartingCopy"), events.includes("Restarting")]).toEqual([true, false]);
    });

    it("are reported once for each of ten faults, within five minutes", async () => {
      await servers.eventuallyOn("m1", "! systemctl is-active zoo-reports@0", 5 * MINUTE_MS);
      const [end, untouched] = [new AbortController(), await readRuns(["redis", "slow", "worker"])];
      const visitors = Promise.all([
        ...["shop.test/orders", "site.test/", "reports.test/", "chat.test/", "slow.test/"].map((place) =>
          repeat(4, end.signal, () => ask(place, AbortSignal.timeout(10_000))),
        ),
        repeat(4, end.signal, () => ask("api.test/orders", end.signal)),
      ]);
      const listFired = () => webhook.fired.map(({ name, type, message }) => `${name} ${type} ${message}`);
      const inject = async ({ name, script, problem }: Fault) => {
        const startMs = performance.now();
        await sh(script);
        const patience = { timeout: scaled(5 * MINUTE_MS), interval: 1_000, message: name };
        await expect.poll(listFired, patience).toContainEqual(expect.stringMatching(problem));
        process.stdout.write(`${name}: reported after ${Math.round((performance.now() - startMs) / 1_000)} s\n`);
      };
      try {
        await Promise.all(FIRST_FAULTS.map(inject));
        // The replica with the deadlock has been replaced by now, and those that Keelson cannot copy are still the same.
        await servers.eventuallyOn("m1", "fleetctl events zoo-reports | grep Restarting", 3 * MINUTE_MS);
        expect(await ask("reports.test/")).toBe("reports.test/ 200");
        await Promise.all(LATER_FAULTS.map(inject));
      } finally {
        end.abort();
        await visitors;
      }
      expect(listFired()).toHaveLength(FIRST_FAULTS.length + LATER_FAULTS.length);
      expect(await readRuns(["redis", "slow", "worker"])).toBe(untouched);
    });
  },
);
