import { StoreUnavailableError } from "@keelson/coordination";
import { beforeEach, describe, expect, it } from "vitest";
import { type CoordinatorState, RebootCoordinator, type RebootCoordinatorOptions } from "./coordinator.ts";
import { UTC } from "./core/civil.ts";
import type { MemberHealth } from "./core/quorum.ts";
import { parseRebootWindow } from "./core/window.ts";
import { deniedVersions } from "./rollout.ts";
import type { LockStore } from "./store.ts";
import { World } from "./testing/world.ts";

const HOUR = 3_600_000;
let world: World; // its wall clock begins at 2026-01-01T00:00:00Z
let states: string[];
beforeEach(() => {
  world = new World();
  states = [];
});

function coordinator(options: Partial<RebootCoordinatorOptions> = {}): RebootCoordinator {
  const { clock, random } = world;
  const onState = ({ phase, reason, isHolding }: CoordinatorState) =>
    void states.push(`${phase}${isHolding ? "+" : ""}${reason === "" ? "" : `: ${reason}`}`);
  return new RebootCoordinator({
    strategy: "etcd-lock",
    id: "m1",
    semaphore: world.semaphore(),
    clock,
    random,
    onState,
    ...options,
  });
}

const never = () => new AbortController().signal;
const holders = async () => (await world.semaphore().status()).holders.map(({ id }) => id);
const member = (id: string, isHealthy = true): MemberHealth => ({ id, name: id, isHealthy, isVoter: true });

/** Whether etcd answers, also for a single method. */
function flaky(isUp: (method: string) => boolean): LockStore {
  return new Proxy(world.store, {
    get:
      (target, name) =>
      (...args: unknown[]) => {
        if (!isUp(String(name)))
          return name === "changed" ? Promise.resolve() : Promise.reject(new StoreUnavailableError("down", false));
        const method = target[name as keyof LockStore] as (...args: unknown[]) => unknown;
        return method.apply(target, args);
      },
  });
}

describe("strategies", () => {
  it("off refuses a reboot, and still releases a lock from before", async () => {
    await coordinator().acquire(never());
    const off = coordinator({ strategy: "off" });
    await expect(off.acquire(never())).rejects.toMatchObject({ code: "ERR_STRATEGY_OFF" });
    expect(await holders()).toEqual(["m1"]);
    await off.release();
    expect(await holders()).toEqual([]);
  });

  it("reboot does not take the lock", async () => {
    const permit = await coordinator({ strategy: "reboot" }).acquire(never());
    expect(permit.hold).toBeUndefined();
    await permit.confirm();
    expect(await holders()).toEqual([]);
  });

  it("etcd-lock holds the lock through the reboot, and records the version", async () => {
    const before = coordinator({ machine: "alpha" });
    const permit = await before.acquire(never(), { version: "2" });
    expect(permit.hold?.isHeld).toBe(true);
    await permit.confirm();
    const { holders: held } = await world.semaphore().status();
    expect(held).toMatchObject([{ id: "m1", record: { machine: "alpha", version: "2", isGoingDown: true } }]);
    // The machine reboots.
    permit.hold?.letGo();
    await world.clock.runAsync(600_000);
    const after = coordinator({ machine: "alpha" });
    expect((await after.resume())?.isHeld).toBe(true);
    await world.clock.runAsync(world.clock.monotonicMs() + 2 * HOUR); // the health gate
    expect(after.state.isHolding).toBe(true);
    await after.release();
    expect(await holders()).toEqual([]);
    expect(await deniedVersions(world.store)).toEqual(new Map());
    await after.release(); // does no harm
  });

  it("etcd-lock waits for etcd without a limit, best-effort for one minute", async () => {
    let isUp = false;
    const semaphore = world.semaphore({ store: flaky(() => isUp) });
    const patient = coordinator({ semaphore });
    let got = false;
    const waiting = patient.acquire(never()).then((permit) => {
      got = true;
      return permit;
    });
    await world.clock.runAsync(HOUR);
    expect(got).toBe(false);
    expect(patient.state.reason).toBe("etcd does not answer");
    const permit = await world.until(coordinator({ id: "m2", semaphore, strategy: "best-effort" }).acquire(never()));
    expect(permit.hold).toBeUndefined();
    expect(world.clock.monotonicMs() - HOUR).toBeGreaterThanOrEqual(60_000);
    expect(world.clock.monotonicMs() - HOUR).toBeLessThan(120_000);
    isUp = true;
    expect((await world.until(waiting)).hold?.isHeld).toBe(true);
    const other = await world
      .semaphore()
      .lock("m3")
      .catch((error: unknown) => String(error));
    expect(other).toContain("semaphore is at 0");
  });

  it.each([
    ["does not answer", () => false],
    ["refuses writes, as with a full disk", (method: string) => method !== "commit"],
  ])("best-effort reboots without the lock when etcd %s after it has granted the lock", async (_, answers) => {
    let isGranted = false;
    const semaphore = world.semaphore({ store: flaky((method) => !isGranted || answers(method)) });
    const onState = ({ isHolding }: CoordinatorState) => void (isGranted ||= isHolding);
    const quorum = { look: async () => ({ members: [member("a")], self: "a" }) };
    const one = coordinator({ semaphore, quorum, strategy: "best-effort", onState });
    const permit = await world.until(one.acquire(never(), { version: "2" }), HOUR);
    expect(isGranted).toBe(true);
    expect(permit.hold).toBeUndefined();
    await permit.confirm();
    expect(world.clock.monotonicMs()).toBeLessThan(180_000);
    // After the reboot etcd answers again.
    const after = coordinator();
    await after.release();
    expect(await holders()).toEqual([]);
  });

  it("best-effort asks etcd again in the next window when etcd failed while it held the lock in the last one", async () => {
    const window = parseRebootWindow("00:00", "30s", UTC);
    let outage: "due" | "now" | "over" = "due";
    const onState = ({ isHolding }: CoordinatorState) => {
      if (isHolding && outage === "due") outage = "now";
    };
    const semaphore = world.semaphore({ store: flaky(() => outage !== "now") });
    const one = coordinator({ semaphore, window, strategy: "best-effort", onState });
    const waiting = one.acquire(never());
    await world.clock.runAsync(HOUR);
    expect([outage, one.state.phase]).toEqual(["now", "waiting-for-window"]);
    outage = "over";
    const { hold } = await world.until(waiting, 24 * HOUR);
    expect(Math.floor(world.clock.monotonicMs() / HOUR)).toBe(24);
    expect(hold?.isHeld).toBe(true);
  });

  it("best-effort takes the lock again once etcd answers", async () => {
    let isUp = false;
    const one = coordinator({ semaphore: world.semaphore({ store: flaky(() => isUp) }), strategy: "best-effort" });
    expect((await world.until(one.acquire(never()))).hold).toBeUndefined();
    isUp = true; // systemd refused the reboot
    await world.clock.runAsync(HOUR);
    expect((await world.until(one.acquire(never()))).hold?.isHeld).toBe(true);
  });

  it("a strategy with a lock needs a semaphore", () => {
    expect(() => new RebootCoordinator({ strategy: "etcd-lock", id: "m1" })).toThrow(/needs a semaphore/);
  });
});

describe("windows", () => {
  const window = parseRebootWindow("02:00", "1h", UTC);

  it("waits for the window without holding the lock", async () => {
    const waiting = coordinator({ window }).acquire(never());
    await world.clock.runAsync(HOUR);
    expect(await holders()).toEqual([]);
    await world.until(waiting);
    expect(world.clock.monotonicMs()).toBeGreaterThanOrEqual(2 * HOUR);
    expect(world.clock.monotonicMs()).toBeLessThan(2 * HOUR + 60_000);
    expect(states).toEqual([
      "waiting-for-window: waiting for the reboot window until 2026-01-01 02:00 UTC",
      "waiting-for-lock",
      "checking+",
      "ready+",
    ]);
  });

  it("releases the lock when the window closed while it waited, and does not queue before the next one opens", async () => {
    await world.semaphore().lock("m0", { kind: "manual" });
    await world.clock.runAsync(2 * HOUR);
    const waiting = coordinator({ window }).acquire(never());
    await world.clock.runAsync(3 * HOUR + 10_000);
    expect((await world.semaphore().status()).waiters).toEqual([]);
    await world.semaphore().unlock("m0");
    await world.clock.runAsync(5 * HOUR);
    expect(await holders()).toEqual([]);
    await world.until(waiting, 30 * HOUR);
    expect(Math.floor(world.clock.monotonicMs() / HOUR)).toBe(26);
  });

  it("notices that the wall clock was set", async () => {
    const clock = world.clock.view();
    const waiting = coordinator({ window, clock, semaphore: world.semaphore({ clock }) }).acquire(never());
    await world.clock.runAsync(60_000);
    clock.jumpWall(2 * HOUR);
    await world.until(waiting);
    expect(world.clock.monotonicMs()).toBeLessThanOrEqual(180_000);
  });

  it("machines start at different times within the window", async () => {
    const times = await Promise.all(
      ["m1", "m2", "m3"].map(async (id) => {
        await world.until(
          coordinator({ strategy: "reboot", id, window, jitterSpanMs: HOUR / 2 }).acquire(never()),
          30 * HOUR,
        );
        return world.clock.wallMs();
      }),
    );
    expect(new Set(times).size).toBe(3);
  });
});

describe("quorum", () => {
  it("waits until etcd can spare the machine, without blocking the lock for others", async () => {
    let isWell = false;
    const quorum = { look: async () => ({ members: [member("a"), member("b", isWell), member("c")], self: "a" }) };
    const waiting = coordinator({ quorum }).acquire(never());
    await world.clock.runAsync(120_000);
    expect(states.at(-1)).toMatch(/etcd would lose its quorum: .* \(b is not healthy\)/);
    expect(await holders()).toEqual([]);
    expect((await world.semaphore().status()).waiters).toEqual([]);
    isWell = true;
    await world.until(waiting);
    expect(world.keys().find((key) => key.startsWith("leaving="))).toBe('leaving={"a":{"holder":"m1","group":""}}');
  });

  it("two etcd members in different groups do not reboot at the same time", async () => {
    const look = (self: string) => ({ look: async () => ({ members: ["a", "b", "c"].map((id) => member(id)), self }) });
    await coordinator({ quorum: look("a") }).acquire(never());
    const other = world.semaphore({ group: "other" });
    await expect(other.lock("m2", { quorum: look("b") })).rejects.toMatchObject({
      code: "ERR_QUORUM",
      message: "etcd would lose its quorum: of 3 members 1 would be sure to stay, 2 must (a holds a slot)",
    });
    await world.semaphore().unlock("m1");
    await other.lock("m2", { quorum: look("b") });
  });

  it("confirm checks the quorum again right before the reboot", async () => {
    let isWell = true;
    const quorum = { look: async () => ({ members: [member("a"), member("b", isWell), member("c")], self: "a" }) };
    const permit = await coordinator({ quorum }).acquire(never());
    await permit.confirm();
    isWell = false;
    await expect(permit.confirm()).rejects.toMatchObject({ code: "ERR_QUORUM" });
  });

  it("reboot and best-effort do not need etcd's answer about its quorum", async () => {
    const quorum = { look: () => Promise.reject(new StoreUnavailableError("down", false)) };
    await coordinator({ strategy: "reboot", quorum }).acquire(never());
  });
});

describe("the end of a hold", () => {
  it("releases the lock on an abort", async () => {
    const stop = new AbortController();
    const quorum = { look: async () => ({ members: [member("a"), member("b", false), member("c")], self: "a" }) };
    const waiting = coordinator({ quorum }).acquire(stop.signal, { version: "2" });
    waiting.catch(() => {});
    await world.clock.runAsync(60_000);
    stop.abort(new Error("called off"));
    await expect(world.until(waiting)).rejects.toThrow("called off");
    expect(await holders()).toEqual([]);
  });

  it("releases the lock of an earlier version on an abort", async () => {
    const one = coordinator();
    await one.acquire(never(), { version: "1" });
    const aborted = one.acquire(AbortSignal.abort(new Error("enough")), { version: "2" });
    await expect(aborted).rejects.toThrow("enough");
    expect(await holders()).toEqual([]);
  });

  it("confirm fails after an operator has released the lock", async () => {
    const permit = await coordinator().acquire(never());
    await world.semaphore().unlock("m1");
    await expect(permit.confirm()).rejects.toMatchObject({ code: "ERR_HOLD_LOST" });
  });

  it("reassigns the slot of a machine that never comes back, and denies its version to all", async () => {
    const dead = world.machine();
    await coordinator({ semaphore: dead.semaphore, machine: "alpha" }).acquire(never(), { version: "2" });
    dead.die();
    await world.until(coordinator({ id: "m2", machine: "beta" }).acquire(never(), { version: "2" }));
    const denial = (await deniedVersions(world.store)).get("2");
    expect(denial).toMatchObject({ by: "beta", reason: "alpha took the lock for it and did not come back" });
  });
});
