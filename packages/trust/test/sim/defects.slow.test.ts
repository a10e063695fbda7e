import type { Entry } from "@keelson/coordination";
import { Prng, scaled, Trace } from "@keelson/testkit";
import { expect, it } from "vitest";
import type { TrustStore } from "../../src/agent.ts";
import { crashRun } from "../../src/testing/crashes.ts";

/** Returns what the simulator finds with a defect, in the first seed that shows it. */
async function symptomOf(breakStore: (store: TrustStore) => TrustStore): Promise<string> {
  for (let seed = 1; seed <= 20; seed++) {
    try {
      await crashRun({ rng: new Prng(seed), trace: new Trace(1) }, breakStore);
    } catch (error) {
      return String(error);
    }
  }
  return "nothing";
}

it("notices that tokens count twice, if transactions are written without their conditions", {
  timeout: scaled(600_000),
}, async () => {
  const symptom = await symptomOf((store) => ({
    ...store,
    commit: (_, writes, signal) => store.commit([], writes, signal),
  }));
  expect(symptom).toMatch(/a token has admitted two keys|two keys have the name/);
});

it("notices that revoked keys are accepted, if machines do not read of revocations", {
  timeout: scaled(600_000),
}, async () => {
  const blind = (entry: Entry) => ({ ...entry, value: entry.value.replace("revokedMs", "forgotten") });
  const symptom = await symptomOf((store) => ({
    ...store,
    async read(ranges, signal) {
      const { revision, entries } = await store.read(ranges, signal);
      return { revision, entries: entries.map(blind) };
    },
    async *watch(prefix, after, signal) {
      for await (const { revision, events } of store.watch(prefix, after, signal))
        yield {
          revision,
          events: events.map((one) => (one.type === "put" ? { ...one, entry: blind(one.entry) } : one)),
        };
    },
  }));
  expect(symptom).toMatch(/revoked key/);
});
