import { addRelease, emptyStream } from "@keelson/update/release";
import { expect, it } from "vitest";
import { hastenRollout, promoted } from "./streams.ts";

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
