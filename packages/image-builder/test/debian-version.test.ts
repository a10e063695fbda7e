import { run } from "@keelson/host/command";
import fc from "fast-check";
import { expect, it } from "vitest";
import { compareVersions } from "../src/debian-version.ts";
import { findProgram } from "../src/host.ts";

it.skipIf(findProgram("dpkg") === undefined)("orders versions as dpkg does", async () => {
  const version = fc.stringMatching(/^([01]:)?[01][01.+~aZ]{0,4}(-[019+~b]{1,3}){0,2}$/);
  const sorted = fc.sample(version, 200).toSorted(compareVersions);
  const claims = sorted
    .slice(1)
    .map((next, i) => `${sorted[i]} ${compareVersions(sorted[i] ?? "", next) === 0 ? "eq" : "lt"} ${next}\n`);
  const { stdout } = await run(
    ["sh", "-c", 'while read -r claim; do dpkg --compare-versions $claim || echo "$claim"; done'],
    { input: claims.join("") },
  );
  expect(stdout).toBe("");
});
