import { Socket } from "node:net";
import { Prng, SimClock } from "@keelson/testkit";
import { silentLogger } from "@keelson/types";
import { expect, it, vi } from "vitest";
import { choosePingMs, PeerLink } from "./peer-link.ts";

it.for([
  { electionMs: 100, closedMs: 3_500 },
  { electionMs: 1_000, closedMs: 3_500 },
  { electionMs: 5_000, closedMs: 17_500 },
  { electionMs: 50_000, closedMs: 21_000 },
])("gives up a silent peer after $closedMs ms if the election timeout is $electionMs ms", async (row) => {
  const clock = new SimClock();
  const socket = new Socket();
  vi.spyOn(socket, "write").mockReturnValue(true);
  const lost = Promise.withResolvers<number>();
  const link = new PeerLink({ id: 2n, peerUrls: ["http://peer"] }, 1n, {
    clock,
    random: new Prng(1),
    logger: silentLogger,
    pingMs: choosePingMs(row.electionMs),
    open: async () => socket,
    events: undefined,
    onUnreachable: () => lost.resolve(clock.monotonicMs()),
    onGone() {},
  });
  await clock.runAsync(30_000);
  link.close();
  expect(await lost.promise).toBe(row.closedMs);
});
