import { addRelease, emptyStream, type StreamReleases } from "@keelson/update/release";
import { expect, it } from "vitest";
import { State } from "./state.ts";
import { hastenRollout, offered, promoted, reconcile } from "./streams.ts";

const makeRelease = (version: string) => ({ version, commit: version.repeat(64), timestamp: 0 });

it.each([
  { minutes: 0, want: [360, 0, 0] },
  { minutes: 30, want: [360, 90, 90] },
  { minutes: 360, want: [360, 360, 360] },
])("ends a rollout and its barrier's within $minutes minutes, and never prolongs one", ({ minutes, want }) => {
  const rollout = { start_epoch: 0, duration_minutes: 360 };
  const stream = [{ version: "1" }, { version: "2", barrier: { reason: "keys" } }, { version: "3" }].reduce(
    (before, update) => addRelease(before, makeRelease(update.version), { ...update, rollout }),
    emptyStream("stable"),
  );
  const { updates } = hastenRollout(stream, "3", { start_epoch: 3_600, duration_minutes: minutes });
  expect(updates.map((update) => update.rollout?.duration_minutes)).toEqual(want);
});

it("does not credit a promoted version with a skipped fix that it has taken back", () => {
  const stable = addRelease(emptyStream("stable"), makeRelease("1"));
  const fixed = addRelease(stable, { ...makeRelease("2"), fixes: ["CVE-1", "CVE-2"] });
  const testing = addRelease(fixed, { ...makeRelease("3"), reopens: ["CVE-2"] });
  expect(promoted({ stable, testing }, "3", {}).releases.at(-1)).toMatchObject({
    fixes: ["CVE-1"],
    reopens: ["CVE-2"],
  });
});

const barrier = { reason: "keys" };
const withBarrier = addRelease(addRelease(emptyStream("stable"), makeRelease("1")), makeRelease("2"), {
  version: "2",
  rollout: {},
  barrier,
});
const without = (stable: StreamReleases, ...versions: string[]) =>
  reconcile(
    "stable",
    { stable, testing: stable },
    { ...State.parse({ version: 1 }), withdrawn: Object.fromEntries(versions.map((one) => [one, "bad"])) },
  );
/** Returns the offered versions, with `!` after a barrier. */
const describeOffers = (stream: StreamReleases) =>
  offered(stream)
    .map(({ version }) => version + (stream.updates.find((one) => one.version === version)?.barrier ? "!" : ""))
    .join(" ");

it("offers a withdrawn barrier to nobody, and makes the next version the barrier, whenever that comes", () => {
  const withdrawn = without(withBarrier, "2");
  expect(describeOffers(withdrawn)).toBe("1");
  expect(without(withdrawn, "2")).toBe(withdrawn);
  const add = (stream: StreamReleases) => addRelease(addRelease(stream, makeRelease("3")), makeRelease("4"));
  expect(describeOffers(add(withdrawn))).toBe("1 3! 4");
  expect(describeOffers(without(add(withBarrier), "2"))).toBe("1 3! 4");
  expect(describeOffers(without(add(withdrawn), "2", "3"))).toBe("1 4!");
});

it("passes a withdrawn barrier on for each flavor", () => {
  const metal = (version: string, digit: string) => ({ ...makeRelease(digit), version, architecture: "x86_64-metal" });
  const both = addRelease(withBarrier, metal("2", "a"), { version: "2", rollout: {}, barrier });
  const later = addRelease(addRelease(without(both, "2"), makeRelease("3")), metal("4", "b"));
  expect(describeOffers(addRelease(later, makeRelease("5")))).toBe("1 3! 4! 5");
});

it("does not promote a withdrawn barrier on the way to a later version", () => {
  const testing = without(addRelease(addRelease(withBarrier, makeRelease("3")), makeRelease("4")), "2");
  const stable = addRelease(emptyStream("stable"), makeRelease("1"));
  expect(describeOffers(promoted({ stable, testing }, "4", {}))).toBe("1 3! 4");
});
