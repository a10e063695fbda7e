import { SimClock } from "@keelson/testkit";
import { silentLogger } from "@keelson/types";
import { expect, it } from "vitest";
import type { Drainer, DrainRecord, RebootLock } from "../ports.ts";
import { DrainingLock } from "./draining-lock.ts";

const BUDGET = "The disruption budget web needs 2 healthy pods and has 2 currently";

/** A machine with two pods, its lock and its disk, which outlive the agent. */
class World {
  readonly clock = new SimClock();
  /** Changes, in their order. */
  readonly log: string[] = [];
  readonly notes: string[] = [];
  readonly state = { isLocked: false, isCordoned: false, record: undefined as DrainRecord | undefined };
  pods = ["a", "b"];
  /** Evictions that the budget allows. */
  allowed = 2;
  isReady = true;
  isBack = true;
  isReachable = true;
  /** Number of calls after which the agent is killed. */
  callsLeft = Number.POSITIVE_INFINITY;
  #life = 0;

  /** Ends the agent and starts another. */
  start(more: { blockedMs?: number } = {}): DrainingLock {
    const life = ++this.#life;
    const call = async <T>(work: () => T): Promise<T> => {
      if (life !== this.#life) return await new Promise<T>(() => {});
      const result = work();
      if (--this.callsLeft > 0) return result;
      this.#life++;
      return await new Promise<T>(() => {});
    };
    const lock: RebootLock = {
      acquire: () => call(() => this.#set("isLocked", true)),
      release: () => call(() => this.#set("isLocked", false)),
      resume: async () => this.state.isLocked,
      confirm: async () => {},
      onLost: () => {},
    };
    const store = {
      load: () => call(() => this.state.record),
      save: (record: DrainRecord | undefined) => call(() => void (this.state.record = record)),
    };
    const drainer = this.#drainer((work) => (this.isReachable ? call(work) : Promise.reject(new Error("no answer"))));
    const options = { drainers: [drainer], store, timeoutMs: 600_000, clock: this.clock, logger: silentLogger };
    return new DrainingLock(lock, { ...options, ...more });
  }

  #drainer(call: <T>(work: () => T) => Promise<T>): Drainer {
    const left = () => this.pods.map((name) => ({ name, claim: name, blocker: this.allowed > 0 ? undefined : BUDGET }));
    const evict = () => {
      this.#set("isCordoned", true);
      if (this.allowed > 0 && this.pods.length > 0) {
        this.allowed--;
        this.log.push(`evict ${this.pods.shift()}`);
      }
      return left();
    };
    return {
      name: "test",
      inspect: () => call(left),
      evict: () => call(evict),
      whyNotReady: () => call(() => (this.isReady ? undefined : "not ready")),
      uncordon: () => call(() => this.#set("isCordoned", false)),
      missing: (claims) => call(() => (this.isBack ? [] : claims)),
    };
  }

  #set(name: "isLocked" | "isCordoned", value: boolean): void {
    if (this.state[name] !== value) this.log.push(`${value ? "" : "un"}${name === "isLocked" ? "lock" : "cordon"}`);
    this.state[name] = value;
  }

  acquire(lock: RebootLock, signal = new AbortController().signal, ignoreWindow = false): Promise<void> {
    const onWait = ({ note = "" }) => void this.notes.push(note);
    return lock.acquire({ ignoreWindow, version: "2", signal, onWait });
  }

  /** Lets time pass, and returns how the work has ended by then. */
  async after(ms: number, work: Promise<unknown> = Promise.resolve()): Promise<string> {
    let outcome = "waits";
    work.then(
      () => (outcome = "done"),
      (error: Error) => (outcome = error.message),
    );
    await this.clock.runAsync(this.clock.monotonicMs() + ms);
    return outcome;
  }
}

const FREE = { isLocked: false, isCordoned: false, record: undefined };

it("drains under the lock; after the boot it waits for the node, uncordons, and waits for the pods", async () => {
  const world = new World();
  expect(await world.after(10_000, world.acquire(world.start()))).toBe("done");
  expect(world.log.splice(0)).toEqual(["lock", "cordon", "evict a", "evict b"]);
  Object.assign(world, { isReady: false, isBack: false });
  const lock = world.start();
  expect(await world.after(3_600_000, lock.release())).toBe("not ready");
  expect(world.log).toEqual([]);
  world.isReady = true;
  expect(await world.after(60_000, lock.release())).toBe("a, b not running again yet");
  expect(world.log).toEqual(["uncordon"]);
  world.isBack = true;
  await world.after(5_000);
  expect(world.state).toEqual(FREE);
});

it("releases the lock after its timeout if what was evicted does not run again", async () => {
  const world = new World();
  await world.after(10_000, world.acquire(world.start()));
  world.isBack = false;
  await world.after(590_000, world.start().release());
  expect(world.state.isLocked).toBe(true);
  await world.after(20_000);
  expect(world.state).toEqual(FREE);
});

it("neither locks nor cordons while a budget allows nothing, and goes on when it does", async () => {
  const world = Object.assign(new World(), { allowed: 0 });
  const locked = world.acquire(world.start());
  expect(await world.after(3_600_000, locked)).toBe("waits");
  expect([world.log, world.notes.at(-1)]).toEqual([[], `the machine cannot be drained: a cannot leave: ${BUDGET}`]);
  world.allowed = 2;
  expect(await world.after(60_000, locked)).toBe("done");
});

it("undoes a drain that cannot end within a minute, and names the pod and the budget", async () => {
  const world = Object.assign(new World(), { allowed: 1 });
  expect(await world.after(50_000, world.acquire(world.start()))).toBe("waits");
  expect(world.log).toEqual(["lock", "cordon", "evict a", "uncordon", "unlock"]);
  expect(world.notes.at(-1)).toBe(`the machine cannot be drained: b cannot leave: ${BUDGET}`);
});

it("waits for a budget for as long as the operator has set", async () => {
  const world = Object.assign(new World(), { allowed: 1 });
  const locked = world.acquire(world.start({ blockedMs: 200_000 }));
  expect(await world.after(190_000, locked)).toBe("waits");
  world.allowed = 1;
  expect(await world.after(5_000, locked)).toBe("done");
});

it("frees the lock when the scheduler goes away during a drain, and uncordons when it is back", async () => {
  const world = Object.assign(new World(), { allowed: 1 });
  const locked = world.acquire(world.start());
  await world.after(5_000, locked);
  world.isReachable = false;
  expect(await world.after(10_000, locked)).toBe("waits");
  expect(world.state).toMatchObject({ isLocked: false, isCordoned: true });
  world.isReachable = true;
  await world.after(5_000);
  expect(world.state).toEqual(FREE);
});

it("lets an operator roll back a version under which the scheduler does not answer, and uncordons afterwards", async () => {
  const world = new World();
  await world.after(10_000, world.acquire(world.start()));
  world.isReachable = false;
  const lock = world.start();
  expect(await world.after(60_000, lock.release())).toBe("no answer");
  expect(await world.after(1, world.acquire(lock, undefined, true))).toBe("done");
  world.isReachable = true;
  expect(await world.after(1, world.start().release())).toBe("done");
  expect(world.state).toEqual(FREE);
});

it("undoes a cancelled drain without waiting for the pods", async () => {
  const world = Object.assign(new World(), { allowed: 1, isBack: false });
  const [lock, cancel] = [world.start(), new AbortController()];
  const locked = world.acquire(lock, cancel.signal);
  await world.after(5_000, locked);
  cancel.abort(new Error("cancelled"));
  expect(await world.after(1, locked)).toBe("cancelled");
  expect(await world.after(1, lock.release())).toBe("done");
  expect(world.state).toEqual(FREE);
});

it.each(["update", "give up"])("survives a kill after each call, if the next agent is to %s", async (next) => {
  let kills = 0;
  for (let isKilled = true; isKilled; kills++) {
    const world = Object.assign(new World(), { callsLeft: kills + 1 });
    const update = async () => {
      if ((await world.after(10_000, world.acquire(world.start()))) !== "done") return "waits";
      expect([world.pods, world.state.isLocked, world.state.isCordoned]).toEqual([[], true, true]);
      return await world.after(5_000, world.start().release());
    };
    isKilled = (await update()) !== "done";
    world.callsLeft = Number.POSITIVE_INFINITY;
    expect(next === "update" ? await update() : await world.after(5_000, world.start().release())).toBe("done");
    expect(world.state, `killed after call ${kills + 1}`).toEqual(FREE);
  }
  expect(kills).toBeGreaterThan(12);
});
