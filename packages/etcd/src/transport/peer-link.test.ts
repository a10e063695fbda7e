import { Socket } from "node:net";
import { Prng, SimClock } from "@keelson/testkit";
import { silentLogger } from "@keelson/types";
import { expect, it, vi } from "vitest";
import { encodeFrame, FRAME } from "./frames.ts";
import { PeerLink } from "./peer-link.ts";

const TICK_MS = 250;

/** Returns a link to a peer that accepts the connection and then sends nothing. */
async function silentPeer() {
  const clock = new SimClock();
  const socket = new Socket();
  const write = vi.spyOn(socket, "write").mockReturnValue(true);
  const link = new PeerLink({ id: 2n, peerUrls: ["http://peer"] }, 1n, {
    clock,
    random: new Prng(1),
    logger: silentLogger,
    open: async () => socket,
    events: undefined,
    onUnreachable() {},
    onGone() {},
  });
  await clock.runAsync(1);
  /** Ticks until `isDone`, and returns the time since the first tick. */
  const tickUntil = (electionMs: number, isDone: () => boolean) => {
    for (let ms = 0; ms < 60_000; ms += TICK_MS) {
      link.tick(TICK_MS, electionMs);
      if (isDone()) return ms;
    }
    return undefined;
  };
  return { link, socket, write, tickUntil };
}

it.for([
  { electionMs: 100, closedMs: 5_250 },
  { electionMs: 1_250, closedMs: 5_250 },
  { electionMs: 3_000, closedMs: 12_250 },
  { electionMs: 50_000, closedMs: 20_250 },
])("gives up a silent peer after $closedMs ms if the election timeout is $electionMs ms", async (row) => {
  const { socket, tickUntil } = await silentPeer();
  expect(tickUntil(row.electionMs, () => socket.destroyed)).toBe(row.closedMs);
});

it("reports a paused peer as disconnected, and continues on the same connection when it answers", async () => {
  const { link, socket, tickUntil } = await silentPeer();
  expect(tickUntil(1_250, () => link.connectedForMs === undefined)).toBe(1_500);
  socket.emit("data", encodeFrame(FRAME.pong));
  expect(link.connectedForMs).toBeDefined();
  expect(socket.destroyed).toBe(false);
});

it("pings every 2.5 s, which is often enough for members of earlier releases", async () => {
  const { write, tickUntil } = await silentPeer();
  expect(tickUntil(50_000, () => write.mock.calls.length === 5)).toBe(10_000);
});
