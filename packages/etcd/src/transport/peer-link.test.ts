import { Socket } from "node:net";
import { Prng, SimClock } from "@keelson/testkit";
import { silentLogger } from "@keelson/types";
import { expect, it, onTestFinished, vi } from "vitest";
import { PeerLink } from "./peer-link.ts";

it("keeps its connection after a stall of its own, but drops a peer that stays silent", async () => {
  const [clock, socket] = [new SimClock(), new Socket()];
  vi.spyOn(socket, "write").mockReturnValue(true);
  let stalledMs = 0;
  const link = new PeerLink({ id: 2n, peerUrls: ["http://127.0.0.1:1"] }, 1n, {
    clock: {
      monotonicMs: () => clock.monotonicMs() + stalledMs,
      wallMs: () => clock.wallMs() + stalledMs,
      after: (ms, fn) => clock.after(ms, fn),
      every: (ms, fn) => clock.every(ms, fn),
    },
    random: new Prng(1),
    logger: silentLogger,
    open: async () => socket,
    events: undefined,
    onUnreachable() {},
    onGone() {},
  });
  onTestFinished(() => link.close());
  await clock.settle();
  stalledMs = 20_000;
  await clock.runAsync(1_000);
  expect(socket.destroyed).toBe(false);
  await clock.runAsync(4_000);
  expect(socket.destroyed).toBe(true);
});
