import { Prng, withSeeds } from "@keelson/testkit";
import { expect, it } from "vitest";
import { crashRun, MINUTE, makeFleet } from "../../src/testing/crashes.ts";

it("updates three machines one at a time", async () => {
  const { clock, fleet, publish, versions, log, machines } = makeFleet(new Prng(1));
  await clock.runAsync(MINUTE);
  publish(2);
  await clock.runAsync(30 * MINUTE);
  expect(versions()).toBe("2.0.0 2.0.0 2.0.0");
  expect(fleet.holds.size).toBe(0);
  // From one reboot to the lock's return no other machine reboots.
  const events = log().filter((line) => /reboots|releases the lock/.test(line) && !/ 20\.0 /.test(line));
  const order = events.map((line) => line.replace(/^[\d.]+ /, ""));
  for (let i = 0; i < order.length; i += 2)
    expect(order[i + 1]).toBe(order[i]?.replace("reboots", "releases the lock"));
  expect(machines[0]?.updater?.agent.memory.history.map((h) => h.what)).toEqual(["updated"]);
});

it.each(["panics", "gate-red"] as const)(
  "a v2 that %s stops at the first machine, and v3 goes through",
  async (how) => {
    const { clock, fleet, publish, versions, machines } = makeFleet(new Prng(2));
    publish(2, how);
    await clock.runAsync(60 * MINUTE);
    expect(versions()).toBe("1.0.0 1.0.0 1.0.0");
    expect(fleet.tried.get("2.0.0")?.size).toBe(1);
    expect(fleet.denials.map((d) => d.version)).toEqual(["2.0.0"]);
    const canary = machines.find((m) => fleet.tried.get("2.0.0")?.has(m.name));
    const [entry] = canary?.updater?.agent.memory.history ?? [];
    expect(entry).toMatchObject({ what: "rolled-back", from: { version: "1.0.0" }, to: { version: "2.0.0" } });
    expect(entry?.reason).toBe(how === "panics" ? "kernel panic" : "health gate: fleetd: not healthy after 300000 ms");
    publish(3);
    await clock.runAsync(120 * MINUTE);
    expect(versions()).toBe("3.0.0 3.0.0 3.0.0");
  },
);

it("stops the rollout when a machine disappears with the lock, and installs the next version", async () => {
  const { clock, fleet, publish, machines } = makeFleet(new Prng(3));
  publish(2);
  await clock.runAsync(MINUTE / 2);
  while (fleet.tried.size === 0) await clock.runAsync(clock.monotonicMs() + 1_000);
  const dead = machines.find((m) => fleet.tried.get("2.0.0")?.has(m.name));
  dead?.powerCut();
  if (dead !== undefined) dead.powerOn = () => {};
  await clock.runAsync(60 * MINUTE);
  expect(fleet.denials).toMatchObject([{ version: "2.0.0", reason: `${dead?.name} did not come back` }]);
  const others = machines.filter((m) => m !== dead);
  expect(others.map((m) => m.booted.version)).toEqual(["1.0.0", "1.0.0"]);
  publish(3);
  await clock.runAsync(120 * MINUTE);
  expect(others.map((m) => m.booted.version)).toEqual(["3.0.0", "3.0.0"]);
});

it("does not reboot after its lock has expired", async () => {
  const { clock, fleet, publish, machines, versions, check } = makeFleet(new Prng(6));
  await clock.runAsync(MINUTE);
  publish(2);
  for (const machine of machines) machine.stallAt = { what: "merge /etc", ms: 16 * MINUTE };
  while (fleet.holds.size === 0) await clock.runAsync(clock.monotonicMs() + 1_000);
  const slow = machines.find((m) => fleet.holds.has(m.name));
  if (slow !== undefined) slow.isLockReachable = false;
  await clock.runAsync(clock.monotonicMs() + 20 * MINUTE);
  check();
  expect(slow?.booted.version).toBe("1.0.0");
  // The others saw a machine vanish with the lock, and nobody goes on with that version.
  expect(fleet.denials).toMatchObject([{ version: "2.0.0", reason: `${slow?.name} did not come back` }]);
  if (slow !== undefined) slow.isLockReachable = true;
  publish(3);
  await clock.runAsync(clock.monotonicMs() + 90 * MINUTE);
  expect(versions()).toBe("3.0.0 3.0.0 3.0.0");
  check();
});

it.each(["good", "gate-red"] as const)("blames a %s version only for failures that are newer than it", async (how) => {
  const { clock, fleet, publish, machines, versions, check } = makeFleet(new Prng(4));
  await clock.runAsync(MINUTE);
  for (const machine of machines) machine.isWell = false;
  machines[0]?.powerCut();
  publish(2, how);
  await clock.runAsync(60 * MINUTE);
  expect(fleet.denials.map(({ version }) => version)).toEqual(how === "good" ? [] : ["2.0.0"]);
  expect(versions()).toBe(how === "good" ? "2.0.0 2.0.0 2.0.0" : "1.0.0 1.0.0 1.0.0");
  expect(fleet.holds.size).toBe(0);
  check();
});

it("ignores false graphs, and updates when the server is correct again", async () => {
  const { clock, fleet, publish, versions } = makeFleet(new Prng(5));
  fleet.isServerLying = true;
  publish(2);
  await clock.runAsync(30 * MINUTE);
  expect(versions()).toBe("1.0.0 1.0.0 1.0.0");
  fleet.isServerLying = false;
  await clock.runAsync(120 * MINUTE);
  expect(versions()).toBe("2.0.0 2.0.0 2.0.0");
});

it("installs a denied version after it is allowed, but where it failed only on command", async () => {
  const { clock, fleet, publish, machines, check } = makeFleet(new Prng(7));
  const run = async (minutes: number) => await clock.runAsync(clock.monotonicMs() + minutes * MINUTE);
  publish(2, "gate-red");
  await run(60);
  const canary = machines.find((m) => fleet.tried.get("2.0.0")?.has(m.name));
  const [other, off] = machines.filter((m) => m !== canary);
  const denied = () => [canary, other, off].map((m) => m?.updater?.agent.memory.denied.map((d) => d.scope).join());
  expect(denied()).toEqual(["machine", "cluster", "cluster"]);
  if (off !== undefined) off.powerOn = () => {};
  off?.powerCut();
  fleet.behaviours.set("2.0.0", "good");
  fleet.allow("2.0.0");
  await run(60);
  expect([canary, other].map((m) => m?.booted.version)).toEqual(["1.0.0", "2.0.0"]);
  if (off !== undefined) Reflect.deleteProperty(off, "powerOn");
  off?.powerOn();
  await run(60);
  expect([canary, off].map((m) => m?.booted.version)).toEqual(["1.0.0", "2.0.0"]);
  expect(canary?.updater?.allow("2.0.0")).toEqual({});
  await run(30);
  expect(canary?.booted.version).toBe("2.0.0");
  expect(denied()).toEqual(["", "", ""]);
  check();
});

it("drops an alarm that was replaced while the state was saved", async () => {
  const { clock, fleet, machines, publish } = makeFleet(new Prng(7));
  await clock.runAsync(30 * MINUTE);
  const updater = machines[0]?.updater;
  if (updater === undefined) throw new Error("the agent does not run");
  // The check saves this denial, and the disk is so slow that the alarm of the next check goes off meanwhile.
  fleet.deny({ version: "2.0.0", commit: "", machine: "b", reason: "kernel panic", at: 0 });
  publish(2);
  Object.assign(machines[0] ?? {}, { stallAt: { what: "save", ms: 10 * MINUTE } });
  const states: string[] = [];
  updater.onStep(({ phase }) => states.push(phase.state));
  updater.command("check");
  await clock.runAsync(clock.monotonicMs() + 11 * MINUTE);
  expect(states).toEqual(["checking", "idle"]);
});

it("does not deny an allowed version again after crashes, for 15 seeds", async () => {
  await withSeeds("update-allowed", {
    seeds: 15,
    run: async ({ rng }) => {
      const { clock, fleet, publish, machines, versions, check } = makeFleet(rng);
      publish(2, rng.pick(["panics", "gate-red"]));
      while (fleet.tried.size === 0) await clock.runAsync(clock.monotonicMs() + 1_000);
      const canary = machines.find((m) => fleet.tried.get("2.0.0")?.has(m.name));
      // The canary keeps the lock until it is healthy. The operator allows the version before that.
      if (canary !== undefined) canary.isWell = false;
      while (fleet.denials.length === 0) await clock.runAsync(clock.monotonicMs() + 1_000);
      fleet.behaviours.set("2.0.0", "good");
      fleet.allow("2.0.0");
      for (const machine of machines) machine.faults.killAgent = 0.1;
      const [wellAt, cutAt] = [rng.between(0, 300), rng.between(0, 600)];
      for (let second = 0; second < 3_600; second++) {
        if (canary !== undefined && second === wellAt) canary.isWell = true;
        if (second === cutAt) canary?.powerCut();
        // Repeated, since a command is lost when the agent is killed before it has saved its state.
        canary?.updater?.allow("2.0.0");
        await clock.runAsync(clock.monotonicMs() + 1_000);
      }
      expect(fleet.denials).toEqual([]);
      for (const machine of machines) machine.faults.killAgent = 0;
      await clock.runAsync(clock.monotonicMs() + 60 * MINUTE);
      expect([versions(), fleet.denials]).toEqual(["2.0.0 2.0.0 2.0.0", []]);
      check();
    },
  });
});

// A quick check. test/sim runs 150 seeds, and `npm run sim -- update` runs new ones until stopped.
it("update-crashes, for 15 seeds", async () => {
  let trials = 0;
  await withSeeds("update-crashes", {
    seeds: 15,
    run: async (run) => void (trials += await crashRun(run)),
  });
  expect(trials).toBeGreaterThan(0);
});
