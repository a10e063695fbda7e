import { addRelease, emptyStream } from "@keelson/update/release";
import fc from "fast-check";
import { expect, it } from "vitest";
import { type Report, soak, withdraw } from "./promotion.ts";
import { recordHeld, State, stopsOf } from "./state.ts";
import { DAY_S, newestOf, offered, promoted, reconcile, type Streams } from "./streams.ts";

const HOUR_S = 3_600;
const silent = (name: string): Report => ({ name, error: "timeout" });
const on = (version: string, changes: Partial<Report> = {}): Report => ({
  name: "c1",
  stream: "testing",
  version,
  isUpdating: false,
  denied: [],
  ...changes,
});
const denying = (version: string) => ({ denied: [{ version, machine: "c1", reason: "no sign of life" }] });

/** The decisions of hourly runs, from version 1 in stable. */
class Runs {
  state = State.parse({ version: 1 });
  streams: Streams = { testing: emptyStream("testing"), stable: emptyStream("stable") };
  nowS = 0;
  policy = { soakS: DAY_S, withoutCanaries: false };

  constructor(...versions: string[]) {
    this.publish("1", "stable");
    for (const version of versions) this.publish(version);
  }

  publish(version: string, name: keyof Streams = "testing", barrier?: { reason: string }): void {
    const release = { version, commit: version.padStart(64, "0"), timestamp: this.nowS, fixes: [`CVE-${version}`] };
    this.streams = {
      ...this.streams,
      [name]: addRelease(this.streams[name], release, { version, rollout: {}, barrier }),
    };
    this.reconcile();
  }

  reconcile(): void {
    for (const name of ["testing", "stable"] as const)
      this.streams = { ...this.streams, [name]: reconcile(name, this.streams, this.state) };
  }

  /** Returns the versions that stable offers after some runs. */
  run(hours: number, ...reports: Report[]): string {
    for (let i = 0; i < hours; i++) {
      this.nowS += HOUR_S;
      const { state, ready } = soak(
        withdraw(this.state, this.streams, reports),
        this.streams,
        reports,
        this.policy,
        this.nowS,
      );
      this.state = state;
      if (ready !== undefined) this.streams = { ...this.streams, stable: promoted(this.streams, ready, {}) };
      this.reconcile();
    }
    return offered(this.streams.stable)
      .map(({ version }) => version)
      .join(" ");
  }
}

it("promotes after a day on all canaries, and until then tells stable what it lacks", () => {
  const runs = new Runs("2");
  expect(runs.run(30, on("2"), on("1", { name: "c2" }))).toBe("1");
  expect(runs.state.stops.promote).toContain("c2 has not installed 2");
  expect([runs.run(24, on("2"), on("2", { name: "c2" })), runs.streams.stable.pending]).toEqual(["1", ["CVE-2"]]);
  expect([runs.run(1, on("2"), on("2", { name: "c2" })), runs.streams.stable.pending ?? []]).toEqual(["1 2", []]);
});

it("waits for the maintenance window of a canary without reporting a stop", () => {
  const runs = new Runs("2");
  expect(runs.run(6 * 24, on("1", { isWaitingForWindow: true }))).toBe("1");
  expect(stopsOf(runs.state)).toEqual([]);
  expect(runs.run(25, on("2"))).toBe("1 2");
});

it("keeps the CVE ids of a held package open through promotions, and after the hold until a version closes them", () => {
  const runs = new Runs("2");
  const held = { name: "linux-image", version: "1", newest: "2", openCves: ["CVE-9"] };
  runs.state = recordHeld(runs.state, [held, held]);
  expect([runs.run(25, on("2")), runs.state.held]).toEqual(["1 2", [held]]);
  expect([runs.streams.testing.pending, runs.streams.stable.pending]).toEqual([["CVE-9"], ["CVE-9"]]);
  runs.state = recordHeld(runs.state, []);
  runs.reconcile();
  expect(runs.streams.stable.pending).toEqual(["CVE-9"]);
});

it("does not starve stable with two fixes a day", () => {
  const runs = new Runs();
  for (const version of "2345") {
    runs.publish(version);
    runs.run(1, on(version, { isUpdating: true, problem: "its etcd member has the state down" }));
    runs.run(11, on(version));
  }
  expect(runs.run(0)).toBe("1 2 3");
});

it("pauses for a silent canary, and starts again after a problem", () => {
  const runs = new Runs("2");
  runs.run(21, on("2"));
  expect([runs.run(99, silent("c1")), runs.state.soak["2"]?.seconds]).toEqual(["1", 20 * HOUR_S]);
  runs.run(1, on("2", { problem: "disk errors" }));
  expect([runs.run(24, on("2")), runs.run(1, on("2"))]).toEqual(["1", "1 2"]);
});

it("waits for a machine that has never answered, but not for one of stable", () => {
  const runs = new Runs("2");
  expect(runs.run(99, on("2"), silent("m2"))).toBe("1");
  runs.run(1, on("2"), on("1", { name: "m2", stream: "stable" }));
  expect(runs.run(24, on("2"), silent("m2"))).toBe("1 2");
});

it("does not count the time in which the builder was off", () => {
  const runs = new Runs("2");
  runs.run(1, on("2"));
  runs.nowS += 9 * DAY_S;
  expect(runs.run(1, on("2"))).toBe("1");
});

it("promotes by time alone only if that is allowed, and no canary exists", () => {
  const runs = new Runs("2");
  expect([runs.run(99), runs.state.stops.promote]).toEqual(["1", expect.stringContaining("--without-canaries")]);
  runs.policy.withoutCanaries = true;
  expect([runs.run(1, silent("c1")), runs.run(1)]).toEqual(["1", "1 2"]);
});

it("withdraws a version from stable when any machine denies it, and goes on with the next", () => {
  const runs = new Runs("2");
  runs.run(25, on("2"));
  expect(runs.run(1, on("2"), on("1", { name: "m2", stream: "stable", ...denying("2") }))).toBe("1");
  runs.publish("3");
  expect([runs.run(25, on("3")), stopsOf(runs.state)]).toEqual(["1 3", []]);
});

it("gives stable the barriers and the fixes of the versions that it skips", () => {
  const runs = new Runs();
  runs.publish("2", "testing", { reason: "new key" });
  for (const version of "34") runs.publish(version);
  expect([runs.run(25, on("4")), runs.streams.stable.releases.at(-1)?.fixes]).toEqual(["1 2 4", ["CVE-3", "CVE-4"]]);
});

it("renews the expiry once a day, from the last time at which the archives were read", () => {
  const runs = new Runs();
  const after = (lookedAt: number) => {
    runs.state = { ...runs.state, lookedAt };
    runs.reconcile();
    return runs.streams.stable.expires;
  };
  expect([after(0), after(DAY_S - 1), after(DAY_S)]).toEqual([7 * DAY_S, 7 * DAY_S, 8 * DAY_S]);
});

it("never offers in stable what the canary has denied or not run, and ends with the last good version", () => {
  const event = fc.tuple(
    fc.constantFrom("publish", "update", "fail", "silent", "unhealthy"),
    fc.integer({ min: 1, max: 30 }),
  );
  fc.assert(
    fc.property(fc.array(event, { maxLength: 15 }), (events) => {
      const runs = new Runs();
      const [ran, denied] = [["1"], new Set<string>()];
      let newest = "1";
      for (const [what, hours] of [...events, ["publish", 1], ["update", 25]] as const) {
        if (what === "publish") runs.publish((newest = String(Number(newest) + 1)));
        if (what === "update" && !denied.has(newest)) ran.push(newest);
        if (what === "fail" && !ran.includes(newest)) denied.add(newest);
        const answer = on(ran.at(-1) ?? "", {
          ...(denied.has(newest) && denying(newest)),
          problem: what === "unhealthy" ? "down" : undefined,
        });
        const [before, after] = [runs.run(0), runs.run(hours, what === "silent" ? silent("c1") : answer)];
        expect(what === "silent" || what === "unhealthy" ? before.split(" ") : ran).toEqual(
          expect.arrayContaining(after.split(" ")),
        );
      }
      expect(newestOf(runs.streams.stable).version).toBe(newest);
    }),
  );
});

it("promotes all flavors of a version together, each with its own fixes", () => {
  const runs = new Runs("2");
  const metal = {
    version: "2",
    commit: "f".repeat(64),
    timestamp: 0,
    architecture: "x86_64-metal",
    fixes: ["CVE-microcode"],
  };
  runs.streams = { ...runs.streams, testing: addRelease(runs.streams.testing, metal, { version: "2", rollout: {} }) };
  runs.run(25, on("2"));
  expect(offered(runs.streams.stable).slice(1)).toMatchObject([{ version: "2", fixes: ["CVE-2"] }, metal]);
});
