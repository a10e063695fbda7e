import { expect, it } from "vitest";
import { updateLoadersInTurn } from "./loaders.ts";

it.each([
  ["updates only the ESP that was started, and asks for a reboot", [], false, ["started"], true],
  ["updates the other ESP once the new files have booted", ["started"], false, ["other"], false],
  ["waits for the reboot if the agent starts again before it", ["started"], true, [], false],
  ["keeps the last working loader if the firmware has passed over the new one", ["other"], false, [], false],
])("%s", async (_, current: string[], isUntested, want, needsReboot) => {
  const updated: string[] = [];
  const result = await updateLoadersInTurn({
    esps: ["started", "other"],
    isUntested,
    hasOwnLoaders: async (esp) => current.includes(esp),
    updateLoaders: async (esp) => updated.push(esp) > 0,
  });
  expect({ updated, result }).toEqual({ updated: want, result: needsReboot });
});
