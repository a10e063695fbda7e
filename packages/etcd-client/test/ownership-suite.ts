import { eventually } from "@keelson/testkit";
import { describe, expect, it, vi } from "vitest";
import {
  type EtcdClient,
  EtcdError,
  type Lease,
  LeaseLostError,
  NotOwnerError,
  type Ownership,
  op,
} from "../src/index.ts";

/** Resolves with the reason when the signal aborts. */
export function aborted(signal: AbortSignal): Promise<unknown> {
  if (signal.aborted) return Promise.resolve(signal.reason);
  return new Promise((resolve) => {
    signal.addEventListener("abort", () => resolve(signal.reason), { once: true });
  });
}

/** Elections and locks, with a client of any etcd. */
export function ownershipTests(get: () => EtcdClient, fresh: () => string): void {
  describe("election and lock", () => {
    it("elects one leader, fences it, and elects the next when it resigns", async () => {
      const client = get();
      const name = `${fresh()}e`;
      await using a = await client.lease.grant(10);
      await using b = await client.lease.grant(10);
      const election = client.election(name);
      const first = await election.campaign("a", { lease: a });
      expect(first.key).toBe(`${name}/${a.id.toString(16)}`);
      let elected = false;
      const second = election.campaign("b", { lease: b }).then((leadership) => {
        elected = true;
        return leadership;
      });
      await first.proclaim("a2");
      expect((await election.leader())?.text).toBe("a2");
      expect(elected).toBe(false);
      const fenced = () =>
        client
          .txn()
          .if(first.compare())
          .then(op.put(`${name}-data`, "x"))
          .commit();
      expect((await fenced()).succeeded).toBe(true);
      await first.resign();
      const leadership = await second;
      expect(leadership.revision).toBeGreaterThan(first.revision);
      expect((await fenced()).succeeded).toBe(false);
      expect(first.lost.aborted).toBe(true);
      await expect(first.proclaim("late")).rejects.toBeInstanceOf(NotOwnerError);
      await leadership.resign();
      expect(await election.leader()).toBeUndefined();
    });

    it("allows a second campaign with the same lease and another value", async () => {
      const client = get();
      const name = `${fresh()}e`;
      await using lease = await client.lease.grant(10);
      const one = await client.election(name).campaign("one", { lease });
      const two = await client.election(name).campaign("two", { lease });
      expect([two.key, two.revision]).toEqual([one.key, one.revision]);
      expect((await client.election(name).leader())?.text).toBe("two");
    });

    it("leaves the queue when aborted, and fails when its lease ends while it waits", async () => {
      const client = get();
      const name = `${fresh()}e`;
      await using a = await client.lease.grant(10);
      await using b = await client.lease.grant(10);
      await using c = await client.lease.grant(10);
      await client.election(name).campaign("a", { lease: a });
      const abort = new AbortController();
      const waiting = client.election(name).campaign("b", { lease: b, signal: abort.signal });
      const doomed = client.election(name).campaign("c", { lease: c });
      const queued = async () => ((await client.range({ prefix: name })).count === 3 ? true : undefined);
      await eventually(queued, { what: "three contenders" });
      abort.abort();
      await expect(waiting).rejects.toMatchObject({ code: "ERR_CANCELED" });
      await client.lease.revoke(c.id);
      await expect(doomed).rejects.toBeInstanceOf(LeaseLostError);
      await eventually(async () => ((await client.range({ prefix: name })).count === 1 ? true : undefined), {
        what: "only the leader's key",
      });
    });

    it("runs functions with a lock one at a time, and frees it when one throws", async () => {
      const client = get();
      const name = `${fresh()}l`;
      let running = 0;
      const alone = async (lock: Ownership) => {
        expect(++running).toBe(1);
        const { succeeded } = await client
          .txn()
          .if(lock.compare())
          .then(op.put(`${name}-data`, "x"))
          .commit();
        running--;
        return succeeded;
      };
      const runs = Array.from({ length: 5 }, () => client.withLock(name, alone));
      const failed = client.withLock(name, () => Promise.reject(new Error("of the function")));
      await expect(failed).rejects.toThrow("of the function");
      expect(await Promise.all(runs)).toEqual(runs.map(() => true));
      expect((await client.range({ prefix: `${name}/` })).count).toBe(0);
    });

    it("gives up waiting for a lock by a signal, and rejects when the lock was lost meanwhile", async () => {
      const client = get();
      const name = `${fresh()}l`;
      const holding = client.withLock(name, async (lock) => {
        const late = client.withLock(name, () => "never", { signal: AbortSignal.timeout(100) });
        await expect(late).rejects.toMatchObject({ code: "ERR_DEADLINE_EXCEEDED" });
        await client.delete(lock.key);
        await aborted(lock.lost);
      });
      await expect(holding).rejects.toBeInstanceOf(NotOwnerError);
    });

    it("leaves no key behind when it is aborted during the request", async () => {
      const client = get();
      const name = `${fresh()}e`;
      await using a = await client.lease.grant(30);
      await client.election(name).campaign("a", { lease: a });
      const leases = await Promise.all(Array.from({ length: 30 }, () => client.lease.grant(30)));
      const abortAfter = async (turns: number, lease: Lease) => {
        const abort = new AbortController();
        const options = { lease, signal: abort.signal };
        const waiting =
          turns % 2 === 0 ? client.election(name).campaign("b", options) : client.lock(name).acquire(options);
        void (async () => {
          for (let i = 0; i < turns; i++) await new Promise(setImmediate);
          abort.abort();
        })();
        await expect(waiting).rejects.toMatchObject({ code: "ERR_CANCELED" });
      };
      await Promise.all(leases.map((lease, turns) => abortAfter(turns, lease)));
      await eventually(async () => ((await client.range({ prefix: name })).count === 1 ? true : undefined), {
        what: "only the leader's key",
      });
      await Promise.all(leases.map((lease) => lease.revoke()));
    });

    it("fires lost when the lease ends or the key is deleted", async () => {
      const client = get();
      const name = `${fresh()}e`;
      const lease = await client.lease.grant(10);
      const byKey = await client.election(name).campaign("x", { lease });
      await client.delete(byKey.key);
      expect(await aborted(byKey.lost)).toBeInstanceOf(NotOwnerError);
      const byLease = await client.election(name).campaign("x", { lease });
      await client.lease.revoke(lease.id);
      expect(await aborted(byLease.lost)).toBeInstanceOf(EtcdError);
    });

    it("watches a key whose history was compacted, without asking again and again", async () => {
      const client = get();
      const name = `${fresh()}l`;
      await using lease = await client.lease.grant(10);
      await client.lock(name).acquire({ lease });
      await client.put(`${name}-data`, "1");
      await client.compact((await client.put(`${name}-data`, "2")).revision);
      const watch = vi.spyOn(client, "watch");
      const held = await client.lock(name).acquire({ lease });
      for (let i = 0; i < 20; i++) await client.get(name);
      await client.delete(held.key);
      expect(await aborted(held.lost)).toBeInstanceOf(NotOwnerError);
      // Two for each holder: the compaction may also overtake the first one's watch.
      expect(watch.mock.calls.length).toBeLessThanOrEqual(4);
      watch.mockRestore();
    });

    it("ends an observation without an error when it is aborted while it reads the leader", async () => {
      const abort = new AbortController();
      const leaders = get().election(`${fresh()}e`).observe({ signal: abort.signal });
      const next = leaders[Symbol.asyncIterator]().next();
      abort.abort();
      expect(await next).toEqual({ value: undefined, done: true });
    });

    it("observes every leader and proclamation in order, including earlier ones", async () => {
      const client = get();
      const election = client.election(`${fresh()}e`);
      const abort = new AbortController();
      const leaders = election.observe({ signal: abort.signal })[Symbol.asyncIterator]();
      const next = async () => (await leaders.next()).value?.text;
      const earliest = next();
      await using a = await client.lease.grant(10);
      await using b = await client.lease.grant(10);
      const first = await election.campaign("a", { lease: a });
      expect(await earliest).toBe("a");
      await first.proclaim("a2");
      const second = election.campaign("b", { lease: b });
      await first.resign();
      await (await second).proclaim("b2");
      await (await second).resign();
      await (await election.campaign("a3", { lease: a })).proclaim("a4");
      const seen = [];
      while (seen.at(-1) !== "a4") seen.push(await next());
      expect(seen).toEqual(["a2", "b", "b2", "a3", "a4"]);
      const last = next();
      abort.abort();
      expect(await last).toBe(undefined);
    });

    it("grants a lock to one client at a time, in the order of arrival, and `tryAcquire` returns at once", async () => {
      const client = get();
      const name = `${fresh()}l`;
      const leases: Lease[] = await Promise.all([1, 2, 3, 4].map(() => client.lease.grant(10)));
      await using outsider = await client.lease.grant(10);
      const order: number[] = [];
      let inside = 0;
      await Promise.all(
        leases.map(async (lease) => {
          await using held = await client.lock(name).acquire({ lease });
          expect(++inside).toBe(1);
          expect(await client.lock(name).tryAcquire({ lease: outsider })).toBe(undefined);
          order.push(held.revision);
          inside--;
        }),
      );
      expect(order).toEqual(order.toSorted((x, y) => x - y));
      await using held = await client.lock(name).tryAcquire({ lease: outsider });
      expect(held?.key).toBe(`${name}/${outsider.id.toString(16)}`);
      await Promise.all(leases.map((lease) => lease.revoke()));
    });
  });
}
