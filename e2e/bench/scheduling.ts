// Services beside Nomad's, on three machines that are processes of this host, with the default timeouts of both. Nomad needs root, and 12 GB of memory.
//   npm run bench -- scheduling
import { setTimeout as delay } from "node:timers/promises";
import { condaProgram, notMeasured } from "@keelson/testkit";
import { finish } from "./finish.ts";
import { startFleet } from "./fleet.ts";
import { type Scheduler, startNomad } from "./nomad.ts";

const part = "scheduling";

/** Returns the seconds until new services run, or with `isLosing` until they run again after the loss of a machine. */
async function measure(
  start: (parts: AsyncDisposableStack) => Promise<Scheduler>,
  count: number,
  isLosing: boolean,
): Promise<number> {
  await using parts = new AsyncDisposableStack();
  const scheduler = await start(parts);
  const allRun = async (lost?: string) => {
    const endMs = performance.now() + 600_000;
    while ((await scheduler.running()).filter((machine) => machine !== lost).length < count) {
      if (performance.now() > endMs) throw new Error("the services do not run");
      await delay(200);
    }
  };
  let startMs = performance.now();
  await scheduler.deploy(Array.from({ length: count }, (_, i) => `s${i}`));
  await allRun();
  if (isLosing) {
    // Both then count their deploys as complete.
    await delay(15_000);
    startMs = performance.now();
    await allRun(await scheduler.killFollower());
  }
  return (performance.now() - startMs) / 1_000;
}

const nomad = await condaProgram("nomad");
if (nomad.ok && process.getuid?.() === 0) {
  const cases = [
    ["200 services, from deploy to running", 200, false, 1 / 4],
    ["a lost machine with 10 services is replaced", 30, true, 1 / 4],
  ] as const;
  finish(
    await Array.fromAsync(cases, async ([what, count, isLosing, share]) => {
      const value = await measure(startFleet, count, isLosing);
      const theirs = await measure((parts) => startNomad(parts, `${nomad.bin}/nomad`), count, isLosing);
      return { part, what, unit: "s", value, upstream: { name: "Nomad", value: theirs }, atMost: share * theirs };
    }),
  );
} else finish([notMeasured(part, "services beside Nomad", "s", nomad.ok ? "Nomad needs root" : nomad.reason)]);
