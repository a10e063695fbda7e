import { networkInterfaces } from "node:os";
import { expect, it } from "vitest";
import { listenOn } from "../src/commands/port-forward.ts";

const hasIpv6 = Object.values(networkInterfaces()).some((list) => list?.some(({ address }) => address === "::1"));

it("refuses localhost if another program has the port on IPv6", async ({ skip }) => {
  skip(!hasIpv6, "this host has no IPv6");
  using parts = new DisposableStack();
  const port = await listenOn(parts, "::1", 0, () => {});
  await expect(listenOn(parts, "localhost", port, () => {})).rejects.toMatchObject({ code: "EADDRINUSE" });
});
