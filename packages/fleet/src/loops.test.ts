import { SimClock } from "@keelson/testkit";
import { silentLogger, sleep } from "@keelson/types";
import { expect, it } from "vitest";
import { type LoopOptions, Loops, runDuties } from "./loops.ts";
import { Trigger } from "./time.ts";

function setUp() {
  const [clock, stop, warnings] = [new SimClock(), new AbortController(), [] as string[]];
  const loops = new Loops(clock, { ...silentLogger, warn: (message) => void warnings.push(message) });
  /** Starts a loop, and returns the times of its rounds and a function that wakes it. */
  const start = ({ round, ...options }: Omit<LoopOptions, "name">) => {
    const trigger = new Trigger();
    const loop = { times: [] as number[], wake: () => trigger.raise() };
    const record = () => {
      loop.times.push(clock.monotonicMs());
      return round();
    };
    void loops.run({ name: "test", wakeOn: [trigger], ...options, round: record }, stop.signal);
    return loop;
  };
  return { clock, loops, warnings, start, [Symbol.dispose]: () => stop.abort() };
}

it("wakes loops together, however long their rounds take and whenever they have started", async () => {
  using world = setUp();
  const { clock, start } = world;
  const first = start({ round: () => sleep(clock, 30).then(() => 2_000) });
  await clock.runAsync(700);
  const second = start({ round: () => 4_000 });
  await clock.runAsync(8_500);
  expect([first.times, second.times]).toEqual([
    [0, 2_000, 4_000, 6_000, 8_000],
    [700, 4_000, 8_000],
  ]);
});

it("keeps a deadline that is not a whole number of seconds away", async () => {
  using world = setUp();
  const loop = world.start({ round: () => 1_500 });
  await world.clock.runAsync(3_100);
  expect(loop.times).toEqual([0, 1_500, 3_000]);
});

it("keeps an exact pause of whole seconds", async () => {
  using world = setUp();
  await world.clock.runAsync(700);
  const loop = world.start({ isExact: true, round: () => 2_000 });
  await world.clock.runAsync(5_000);
  expect(loop.times).toEqual([700, 2_700, 4_700]);
});

it("handles a burst of events in one round, and rests between rounds", async () => {
  using world = setUp();
  const loop = world.start({ restMs: 500, round: () => Number.POSITIVE_INFINITY });
  for (const atMs of [1_000, 1_005, 1_100]) {
    await world.clock.runAsync(atMs);
    loop.wake();
  }
  await world.clock.runAsync(60_000);
  expect(loop.times).toEqual([0, 1_010, 1_510]);
});

it("repeats a round during which an event has occurred", async () => {
  using world = setUp();
  const loop = world.start({ round: () => sleep(world.clock, 100).then(() => Number.POSITIVE_INFINITY) });
  await world.clock.runAsync(50);
  loop.wake();
  await world.clock.runAsync(60_000);
  expect(loop.times).toEqual([0, 110]);
});

it("retries a failing round less and less often, logs it once, and tries again after an event", async () => {
  using world = setUp();
  const loop = world.start({ round: () => Promise.reject(new Error("timeout")) });
  await world.clock.runAsync(27_000);
  loop.wake();
  await world.clock.runAsync(28_000);
  expect(loop.times).toEqual([0, 1_000, 2_000, 4_000, 8_000, 16_000, 24_000, 27_010]);
  expect(world.warnings).toEqual(["test failed, retrying"]);
});

it("reports a round that hangs until it ends, and does not start it a second time", async () => {
  using world = setUp();
  const { clock, loops, start } = world;
  const end = Promise.withResolvers<number>();
  const loop = start({ hangMs: 10_000, round: () => end.promise });
  await clock.runAsync(9_000);
  expect(loops.listFindings()).toEqual([]);
  loop.wake();
  await clock.runAsync(11_000);
  expect([loop.times, loops.listFindings()]).toMatchObject([
    [0],
    [{ message: expect.stringMatching(/^the test hangs/) }],
  ]);
  end.resolve(5_000);
  await clock.runAsync(12_000);
  expect(loops.listFindings()).toEqual([]);
});

it("carries out the duties after one that fails, and then reports the failure", async () => {
  const done: number[] = [];
  const running = runDuties([1, 2, 3], (duty) => {
    if (duty === 2) throw new Error("broken");
    done.push(duty);
  });
  await expect(running).rejects.toThrow("broken");
  expect(done).toEqual([1, 3]);
});
