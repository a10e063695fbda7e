import { JOURNAL_TEXT_MAX, type JournalEntry, type JournalQuery } from "@keelson/unit";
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

/** Returns a follower of one machine, and a function that writes numbered lines there, seven at a time. */
async function follow() {
  const stored: JournalEntry[] = [];
  const searchJournal = async (_: string, { lines, sinceMs = 0, untilMs = Number.POSITIVE_INFINITY }: JournalQuery) => {
    const found = stored.filter(({ atMs }) => atMs >= sinceMs && atMs <= untilMs);
    return { nowMs: 0, entries: found.slice(Math.max(0, found.length - lines)) };
  };
  const client = { machines: async () => [{ id: "m1" }], searchJournal } as unknown as FleetClient;
  const journal = new ClusterJournal(client, { units: ["web@1.service"], lines: 0 }, "m1");
  await journal.next();
  const write = (count: number) => {
    for (let i = 0; i < count; i++) {
      const atMs = 1 + Math.floor(stored.length / 7);
      stored.push({ atMs, unit: "web@1.service", source: "m1", isManager: false, text: String(stored.length) });
    }
  };
  return { journal, stored, write };
}

it("follows a burst of more lines than one answer holds, and shows each line once", async () => {
  const { journal, stored, write } = await follow();
  const shown: string[] = [];
  for (const count of [3, 25_000, JOURNAL_LINES_MAX, 2, 0]) {
    write(count);
    const { entries, errors } = await journal.next();
    expect(errors.size).toBe(0);
    shown.push(...entries.map(({ text }) => text));
  }
  expect(shown.join()).toBe(stored.map(({ text }) => text).join());
});

it("skips to the present if it cannot catch up, and says so", async () => {
  const { journal, stored, write } = await follow();
  write(150_000);
  const { entries, errors } = await journal.next();
  expect(entries.at(-1)).toBe(stored.at(-1));
  expect(errors.get("m1")?.message).toContain("of which the last are shown");
  expect((await journal.next()).entries).toEqual([]);
});
