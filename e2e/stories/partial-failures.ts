import { randomInt } from "node:crypto";
import { setTimeout } from "node:timers/promises";
import { Prng, scaled } from "@keelson/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { LoadProbe, type LoadResult } from "../harness/load-probe.ts";
import { PARTIAL_FAULTS } from "../harness/partial-faults.ts";
import { POST_PATH, webImage } from "../harness/registry.ts";
import { type ServiceSite, webFile } from "../harness/service-site.ts";
import { NAMES } from "../harness/shared-site.ts";
import { writeTenServices } from "../harness/ten-services.ts";

const REPLICAS = { single: 1, triple: 3 };
const AFTERMATH_S = 5;
/** Logs the path of each POST, which is unique. `webImage` explains the headers. */
const APP = `#!/bin/sh
if [ $REQUEST_METHOD = POST ]; then echo "received $PATH_INFO" >&2; fi
if [ -e /tmp/overloaded ]; then /bin/busybox sleep 7; fi
read -r body; read -r key </run/secrets/key
printf 'Connection: close\\r\\nContent-Length: %s\\r\\n\\r\\n%s' \${#key} $key
`;

interface Round {
  readonly fault: keyof typeof PARTIAL_FAULTS;
  readonly seconds: number;
  /** The fault hits the machine of this replica. */
  readonly near: string;
}

const SHORT: readonly Round[] = [
  { fault: "fleetd stalls", seconds: 10, near: "single@1" },
  { fault: "all of etcd stalls", seconds: 6, near: "single@1" },
  { fault: "the proxy hangs", seconds: 15, near: "triple@2" },
];

/** Returns the longest stalls, and then every other fault once, or in turn for `KEELSON_CHAOS_MINUTES`. */
function drawRounds(rng: Prng): Round[] {
  const rounds = SHORT.slice(0, 2).map((round) => ({ ...round, seconds: 60 }));
  const faults = Object.keys(PARTIAL_FAULTS) as Round["fault"][];
  const left = faults.filter((fault) => !rounds.some((round) => round.fault === fault));
  const leastS = 60 * Number(process.env["KEELSON_CHAOS_MINUTES"] ?? 0);
  while (left.length > 0 || rounds.reduce((sum, { seconds }) => sum + seconds + AFTERMATH_S, 0) < leastS) {
    if (left.length === 0) left.push(...faults);
    const fault = rng.pick(left);
    left.splice(left.indexOf(fault), 1);
    const near = fault !== "a replica hangs" && rng.chance(0.5) ? "single@1" : `triple@${rng.between(1, 3)}`;
    rounds.push({ fault, near, seconds: fault.endsWith("stalls") ? rng.between(1, 60) : rng.between(20, 40) });
  }
  return rounds;
}

/** Returns the failures of requests that began more than 10 seconds after the first one that failed. */
function listLateFailures({ failures }: LoadResult): LoadResult["failures"] {
  const firstMs = Math.min(...failures.map(({ atMs }) => atMs));
  return failures.filter(({ atMs }) => atMs > firstMs + 10_000);
}

/**
 * Injects partial failures one at a time, with the settings that users get. The long form injects each of them, in an
 * order that SEED decides.
 */
export function describePartialFailures(getCluster: () => ServiceSite, form: "short" | "long"): void {
  const isLong = form === "long";
  describe("partial failures", { timeout: scaled(600_000) }, () => {
    const parts = new AsyncDisposableStack();
    let cluster: ServiceSite;
    let probes: Record<keyof typeof REPLICAS, LoadProbe>;
    const formatUrl = (name: string) => `http://${cluster.containers.addressOf(name)}${POST_PATH}`;

    async function locate(replica: string): Promise<string> {
      const { replicas } = await cluster.status(replica.replace(/@.*/, ""));
      return replicas.find(({ unit }) => unit === `${replica}.service`)?.machine ?? "";
    }

    /** Waits until all machines are back, and run exactly the four replicas. */
    const awaitRecovery = () =>
      cluster.site.eventually(`test $(fleetctl list-machines --no-legend | wc -l) = 3
      test "$(fleetctl list-units --no-legend --fields=health | xargs)" = "healthy healthy healthy healthy"`);

    beforeAll(async () => {
      cluster = getCluster();
      const { site, registry } = cluster;
      // A replica starts slowly, so that stopping the old one too early is noticed.
      const command = ["/bin/sh", "-c", "/bin/busybox sleep 8; exec /bin/busybox httpd -f -p 8080 -h /www"];
      await registry.push("web:1", { ...webImage(""), command, files: { [`www${POST_PATH}`]: APP } });
      for (const [name, count] of Object.entries(REPLICAS)) {
        const keys = `Replicas=${count}\nPort=8080/http\nHost=${name}.test\nHealthPath=${POST_PATH}`;
        await cluster.write({ [`${name}.container`]: webFile("Secret=key", keys) });
      }
      await site.sh("echo open-sesame | fleetctl secret set key; fleetctl deploy single.container triple.container");
      probes = {
        single: await LoadProbe.onHost(parts, site.timeline),
        triple: await LoadProbe.onHost(parts, site.timeline),
      };
    }, scaled(600_000));
    afterAll(async () => {
      await parts.disposeAsync();
      await cluster.site.eventually("fleetctl destroy single triple");
    });

    // Each run tries other machines and durations.
    const seed = Number(process.env["SEED"] ?? randomInt(1_000_000));
    if (isLong) process.stdout.write(`to repeat these faults: SEED=${seed} npm run test:long -- chaos\n`);
    const rounds = isLong ? drawRounds(new Prng(seed)) : SHORT;
    it.each(rounds)("%#: $fault for $seconds s, near $near", async ({ fault, seconds, near }) => {
      const { isOfControlPlane } = PARTIAL_FAULTS[fault];
      const machine = await locate(near);
      // It is the task of a load balancer to avoid a machine that is itself impaired.
      const urls = NAMES.filter((name) => isOfControlPlane || name !== machine).map(formatUrl);
      const load = { urls, rate: 10, timeoutMs: 10_000 };
      const impair = async () => {
        cluster.site.timeline.add(machine, `${fault} for ${seconds} s`);
        const injected = await PARTIAL_FAULTS[fault].inject(cluster, machine);
        // These are the lengths of the fault and of the observation after it, in which the old leases expire.
        await setTimeout(1_000 * seconds);
        await injected[Symbol.asyncDispose]();
        await setTimeout(1_000 * AFTERMATH_S);
      };
      const single = await probes.single.during({ ...load, host: "single.test" }, async () => {
        const triple = await probes.triple.during({ ...load, host: "triple.test" }, () => impair().then(awaitRecovery));
        expect(isOfControlPlane ? triple.failures : listLateFailures(triple)).toEqual([]);
      });
      expect(isOfControlPlane ? single.failures : []).toEqual([]);
    });

    it("has delivered no POST twice", async () => {
      const journals = await Promise.all(
        NAMES.map((name) => cluster.site.on(name, "journalctl -o cat | grep ^received")),
      );
      const received = journals.join("").trim().split("\n");
      cluster.site.timeline.add("replicas", `${received.length} POSTs`);
      expect(received.length).toBeGreaterThan(100);
      expect(new Set(received).size).toBe(received.length);
    });

    if (isLong)
      it("neither restarts nor cuts off a replica that is too slow for its health check", async () => {
        const before = await cluster.invocations(NAMES);
        const load = { urls: NAMES.map(formatUrl), rate: 2, host: "single.test" };
        const { failures } = await probes.single.during(load, async () => {
          await cluster.site.sh(
            "fleetctl exec single -- sh -c ': >/tmp/overloaded; busybox sleep 100; busybox rm /tmp/overloaded'",
          );
          await awaitRecovery();
        });
        expect(failures).toEqual([]);
        expect(await cluster.invocations(NAMES)).toEqual(before);
      });

    if (isLong)
      it("deploys ten services to servers with a tenth of a core each, and loses no machine", async () => {
        const { site } = cluster;
        const countLosses = async () => (await site.sh("fleetctl events")).match(/is lost/g)?.length ?? 0;
        const names = await writeTenServices(cluster);
        // The earlier faults may have extended the leases. A new fleetd begins with the shipped one.
        for (const name of NAMES) await site.on(name, "systemctl restart fleetd");
        await awaitRecovery();
        const losses = await countLosses();
        {
          await using limits = new AsyncDisposableStack();
          for (const name of NAMES) limits.use(await PARTIAL_FAULTS["it gets a tenth of a core"].inject(cluster, name));
          await site.sh("fleetctl deploy ten-*.container");
        }
        site.timeline.add("operator", `\n${await site.sh("fleetctl events | tail -n 40")}`);
        expect.soft(await countLosses()).toBe(losses);
        await site.sh(`fleetctl destroy ${names.join(" ")}`);
        await awaitRecovery();
      });

    if (isLong)
      it("serves from one server after a power cut of all, and keeps its replica when the others return", async () => {
        const { site, registry } = cluster;
        const home = await locate("single@1");
        await site.on(home, "! grep -r open-sesame /var/lib/fleet");
        await Promise.all([registry.kill(), ...NAMES.map((name) => site.machine(name).kill())]);
        await site.machine(home).restart();
        expect(await site.eventually(`curl -sf --noproxy '*' -H Host:single.test ${formatUrl(home)}`)).toBe(
          "open-sesame\n",
        );
        const { failures } = await probes.single.during(
          { urls: [formatUrl(home)], rate: 10, host: "single.test" },
          async () => {
            await Promise.all(NAMES.filter((name) => name !== home).map((name) => site.machine(name).restart()));
            await awaitRecovery();
          },
        );
        expect(failures).toEqual([]);
        await site.eventually("fleetctl events | grep 'ran its last known state'");
      });
  });
}
