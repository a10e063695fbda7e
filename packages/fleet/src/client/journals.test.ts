import { JOURNAL_TEXT_MAX } from "@keelson/unit";
import { expect, it } from "vitest";
import type { FleetClient } from "./client.ts";
import { ClusterJournal, JOURNAL_LINES_MAX } from "./journals.ts";

it.each([
  [JOURNAL_LINES_MAX, 1, "it has more than 10000, of which the last are shown"],
  [2, JOURNAL_TEXT_MAX / 2 + 1, "it has more than 32 MiB, of which the last are shown"],
  [2, JOURNAL_TEXT_MAX / 2, undefined],
])("says whether an answer of %i entries with %i characters is incomplete", async (count, length, expected) => {
  const entry = { atMs: 1, unit: "web@1.service", source: "m1", isManager: false, text: "x".repeat(length) };
  const client = {
    machines: async () => [{ id: "m1" }],
    searchJournal: async () => ({ nowMs: 2, entries: Array.from({ length: count }, () => entry) }),
  } as unknown as FleetClient;
  const journal = new ClusterJournal(client, { units: ["web@1.service"], lines: JOURNAL_LINES_MAX }, "m1");
  const { errors } = await journal.next();
  expect(errors.get("m1")?.message).toBe(expected);
});
