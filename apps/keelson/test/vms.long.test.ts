import { waitFor } from "@keelson/cluster";
import { whyNotQemu, whyNotServices } from "@keelson/cluster/qemu";
import { whyNotBuild } from "@keelson/image-builder";
import { scaled } from "@keelson/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import type { ClusterView } from "../src/view.ts";
import { CliBench, holds } from "./bench.ts";

const reason = whyNotBuild() ?? whyNotQemu() ?? whyNotServices();
if (reason !== undefined) process.stdout.write(`skipped: what npm start -- --vm shows: ${reason}\n`);

/** Timeouts of a start and of an update of all machines, under emulation on a busy host. */
const START_MS = 1_800_000;
const ROLLOUT_MS = 1_500_000;
const NEXT = "9.0.0";

/** Connects to each port of the machine, sends a request, and counts the sockets in the container's files. */
const FROM_A_CONTAINER = `for port in 2379 2380 49153; do
  busybox wget -O - http://127.0.0.1:$port/version 2>&1 | busybox grep -q "error getting response" && echo $port refuses
done
echo $(busybox find / -xdev -type s | busybox wc -l) sockets`;
const REFUSED = "2379 refuses\n2380 refuses\n49153 refuses\n0 sockets\n";

/** The output of `npm start -- --vm`, with the next commands. */
describe.skipIf(reason !== undefined)("virtual machines that update themselves", () => {
  const bench = new CliBench("v");
  const NAME = ["--name", "v"];
  const status = async (): Promise<ClusterView> =>
    JSON.parse((await bench.run("status", ...NAME, "-o", "json")).out) as ClusterView;
  let screen = "";

  beforeAll(async () => {
    const up = await bench.run("cluster", "up", ...NAME, "--vm", "--mtls", "--demo");
    screen = up.out;
    expect(up).toMatchObject({ code: 0, err: expect.stringContaining("osctl cluster bootstrap") });
  }, scaled(START_MS));

  afterAll(async () => {
    await bench.run("cluster", "down", ...NAME);
    bench[Symbol.dispose]();
  }, scaled(90_000));

  it(
    "run one version, and serve a web container on two of them",
    async () => {
      expect(screen).toMatch(/MACHINE .* OS +UPDATE +REBOOT LOCK\nm1 +running .* present +\S+\+\S+ /);
      const { machines, units } = await status();
      expect(new Set(machines.map((m) => m.os?.version)).size).toBe(1);
      expect(units.map(({ unit }) => unit).toSorted()).toEqual(["web@1.service", "web@2.service"]);
      expect(new Set(units.map(({ machine }) => machine)).size).toBe(2);
      const url = /curl (http:\S+)/.exec(screen)?.[1] ?? "";
      await holds(async () => expect(await (await fetch(url)).text()).toBe("hello from a container\n"), 180_000);
    },
    scaled(240_000),
  );

  it(
    "are reached by the tools, and not from a container in the host's network",
    async () => {
      expect((await bench.run("etcdctl", "put", "a", "b")).out).toBe("OK\n");
      const image = /\S+\/web:1/.exec((await bench.run("fleetctl", "cat", "web@1.service")).out)?.[0] ?? "";
      const run = `rkt run --net=host --insecure-options=http ${image} --exec /bin/sh -- -c`;
      const { machines } = await status();
      for (const { name } of machines) {
        const result = await bench.run("osctl", "exec", "-n", name, "--", ...run.split(" "), FROM_A_CONTAINER);
        expect(result).toEqual({ code: 0, out: REFUSED, err: expect.any(String) });
      }
    },
    scaled(600_000),
  );

  it(
    "are separated by a partition",
    async () => {
      await bench.run("partition", ...NAME, "m1");
      await holds(async () => expect((await status()).machines[0]?.etcd).toBe("no leader"), 180_000);
      await bench.run("heal", ...NAME);
      await holds(async () => expect(await bench.run("osctl", "status")).toMatchObject({ code: 0 }), 180_000);
    },
    scaled(400_000),
  );

  it(
    "update to a released version one at a time",
    async () => {
      const release = await bench.run("release", ...NAME, NEXT);
      expect(release.out).toMatch(
        /^published 9\.0\.0 \(commit [0-9a-f]{12}\) in \d+\.\d s; from \S+ it is \d+\.\d kB\n$/,
      );
      const seen = new Set<string>();
      const isUpdated = async () => {
        const { machines } = await status();
        seen.add(machines.flatMap((m) => (m.os?.holdsLock === true ? [m.name] : [])).join(" and "));
        expect(machines.map((m) => [m.name, m.os?.version, m.os?.update, m.os?.holdsLock])).toEqual(
          ["m1", "m2", "m3"].map((name) => [name, NEXT, "idle", false]),
        );
        return true;
      };
      // Each status costs the emulated machines seven handshakes.
      await waitFor("the update of all machines", isUpdated, { timeoutMs: ROLLOUT_MS, everyMs: 10_000 });
      // At most one machine updates at a time.
      expect([...seen].toSorted()).toEqual(["", "m1", "m2", "m3"]);
      const history = await bench.run("osctl", "update", "history", "-n", "m2");
      expect(history.out).toMatch(/updated from \S+ to 9\.0\.0, after \d+ s\n$/);
    },
    scaled(ROLLOUT_MS),
  );
});
