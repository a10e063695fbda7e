import type { MirrorStatus } from "@keelson/boot/mirror";
import type { Entry, Write } from "@keelson/coordination";
import { silentLogger } from "@keelson/types";
import { expect, it } from "vitest";
import { MirrorGuard, type MirrorGuardOptions } from "./mirror-guard.ts";
import { mirrorWith } from "./testing/mirror.ts";

const { signal } = new AbortController();
const ALONE = { unconfirmed: "first" } as const;

/** A cluster that remembers one key, and a machine that boots again and again. */
class Cluster {
  isReachable = true;
  nowMs = 0;
  mirror = mirrorWith("current", "current");
  wasReleased = false;
  #value: string | undefined;

  boot(mirror: MirrorStatus): MirrorGuard {
    this.mirror = mirror;
    this.wasReleased = false;
    return this.startFleetd();
  }

  startFleetd(hasPeers = true): MirrorGuard {
    const reach = () => (this.isReachable ? Promise.resolve() : Promise.reject(new Error("no quorum")));
    const store: MirrorGuardOptions["store"] = {
      read: () => reach().then(() => ({ revision: 1, entries: [{ value: this.#value } as Entry] })),
      commit: async (_, [write]: readonly Write[]) => {
        await reach();
        this.#value = write?.type === "put" ? write.value : undefined;
        return { isCommitted: true, revision: 1 };
      },
    };
    return new MirrorGuard({
      store,
      machineId: "m1",
      hasPeers: () => hasPeers,
      onChange: () => {},
      clock: { monotonicMs: () => this.nowMs },
      logger: silentLogger,
      host: {
        read: () => this.mirror,
        wasReleased: () => this.wasReleased,
        release: async () => void (this.wasReleased = true),
        confirm: async () => void (this.mirror = { ...this.mirror, unconfirmed: undefined }),
        yieldToOtherDisk: async () => void (this.mirror = { ...this.mirror, epoch: 0 }),
      },
    });
  }
}

/** Returns a cluster which knows that the machine has lost its first disk. */
async function afterFailure(): Promise<Cluster> {
  const cluster = new Cluster();
  const guard = cluster.startFleetd();
  await guard.look();
  cluster.mirror = mirrorWith("missing", "current");
  await guard.look();
  return cluster;
}

it("starts the units of a machine that boots from its current disk", async () => {
  const cluster = await afterFailure();
  const guard = cluster.boot(mirrorWith("missing", "current", ALONE));
  expect(guard.standby).toContain("is asking the cluster");
  expect(await guard.look()).toEqual([]);
  expect([guard.standby, cluster.mirror.unconfirmed]).toEqual([undefined, undefined]);
});

it("holds a machine that boots from the outdated disk, until the operator accepts the loss", async () => {
  const cluster = await afterFailure();
  const guard = cluster.boot(mirrorWith("current", "missing", ALONE));
  await guard.look();
  expect(guard.standby).toMatch(/booted from .*S4X1, whose data is older than that of .*S4X2; attach/);
  expect(cluster.mirror.epoch).toBe(0);

  // The disk now knows it itself.
  cluster.isReachable = false;
  const again = cluster.boot(cluster.mirror);
  cluster.nowMs += 3_600_000;
  await again.look();
  expect(again.standby).toContain("whose data is older");

  cluster.isReachable = true;
  cluster.mirror = mirrorWith("current", "missing", { epoch: (await again.readEpoch(signal)) + 1 });
  await again.forget(signal);
  await again.look();
  expect([again.standby, again.doubt]).toEqual([undefined, undefined]);
});

it("starts without an answer, and reports an outdated disk later without stopping the units", async () => {
  const cluster = await afterFailure();
  cluster.isReachable = false;
  const guard = cluster.boot(mirrorWith("current", "missing", ALONE));
  await guard.look();
  expect(guard.standby).toBeDefined();
  cluster.nowMs += 90_000;
  await guard.look();
  expect([guard.standby, cluster.startFleetd().standby]).toEqual([undefined, undefined]);

  cluster.isReachable = true;
  expect(await guard.look()).toMatchObject([{ type: "DiskOutdated" }]);
  expect([guard.standby, cluster.mirror.epoch]).toEqual([undefined, 1]);
});

it("does not take a single server's own etcd for a confirmation", async () => {
  const cluster = new Cluster();
  cluster.mirror = mirrorWith("current", "missing", ALONE);
  const guard = cluster.startFleetd(false);
  await guard.look();
  expect([guard.standby, cluster.mirror.unconfirmed]).toEqual([undefined, "first"]);
});

it("ignores the record of an earlier installation", async () => {
  const cluster = await afterFailure();
  const guard = cluster.boot(mirrorWith("current", "missing", { ...ALONE, uuid: "another" }));
  await guard.look();
  expect(guard.standby).toBeUndefined();
});
