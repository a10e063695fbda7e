import { expect, it } from "vitest";
import { isDifferent } from "./deployed-settings.ts";

it.for([
  ["unchanged", "created", false, false],
  ["revision", "environment changed", true, true],
  ["revision", "deployed again", false, false],
  ["settings", "started", true, false],
  ["settings", "Host= changed, started", true, true],
  ["settings", "Host= changed", false, true],
] as const)("tells whether %s (%s, stopped: %s) is a difference: %s", ([kind, cause, isStopped, expected]) => {
  const change = { name: "shop-web", kind, cause, generation: 1, revision: 1, notes: [] };
  expect(isDifferent(change, isStopped)).toBe(expected);
});
