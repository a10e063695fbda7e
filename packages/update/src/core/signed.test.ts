import { expect, it } from "vitest";
import { chooseUpdate } from "./choose.ts";
import { addRelease, emptyStream, type ReleaseUpdate } from "./release.ts";
import { checkGraph, cveState, fixesOf } from "./signed.ts";

const UPDATES: readonly ReleaseUpdate[] = [
  { version: "1.0.0", rollout: {} },
  { version: "1.9.0", barrier: { reason: "new key" } },
  { version: "1.10.0", rollout: {} },
  { version: "1.11.0" },
  { version: "1.12.0", rollout: { start_epoch: 0, duration_minutes: 60 } },
];
const STREAM = UPDATES.reduce(
  (stream, update, i) =>
    addRelease(stream, { version: update.version, commit: String(i).repeat(64), timestamp: i }, update),
  emptyStream("stable"),
);

it.each([
  ["stops at a barrier", { version: "1.0.0+20270301.1" }, "1.9.0"],
  ["counts a pre-release as lower", { version: "1.9.0-rc1" }, "1.9.0"],
  ["skips a withdrawn version, and waits for a rollout", { version: "1.9.1" }, "1.10.0"],
  ["takes its turn in a rollout", { version: "1.9.1", wariness: 0 }, "1.12.0"],
  ["never goes back", { version: "2.0.0" }, "until a higher version"],
  ["takes no other flavor", { version: "1.0.0", architecture: "other" }, "--flavor"],
])("a machine whose version is not in the stream %s", (_, machine, want) => {
  const running = { commit: "f".repeat(64), architecture: "x86_64", nodeId: "", wariness: 1, ...machine };
  const { graph, problem } = checkGraph({ nodes: [], edges: [] }, STREAM, running, 60);
  const choice = chooseUpdate(graph, running, { denied: [], allowDowngrade: false });
  expect(choice.kind === "update" ? choice.target.version : problem).toContain(want);
});

it("counts an id as open from the release that takes its fix back until the release that restores it", () => {
  const changes = [{}, { fixes: ["CVE-1"] }, { reopens: ["CVE-1"] }, {}, { fixes: ["CVE-1"] }];
  const releases = STREAM.releases.map((release, i) => ({ ...release, ...changes[i] }));
  const listStates = (listed: typeof releases) =>
    listed.map(
      ({ commit }) =>
        cveState(fixesOf({ ...STREAM, releases: listed }, { commit, architecture: "x86_64" }), "CVE-1").state,
    );
  expect(listStates(releases.slice(0, 4))).toEqual(["open", "fixed", "open", "open"]);
  expect(listStates(releases)).toEqual(["open", "fixed", "open", "open", "fixed"]);
});
