import { once } from "node:events";
import { type AddressInfo, connect, createServer } from "node:net";
import { expect, it } from "vitest";
import { countConnections } from "../src/proc-net.ts";

const hasProc = process.platform === "linux";
if (!hasProc) process.stdout.write("skipped: counting connections: only Linux has /proc/net\n");

it.skipIf(!hasProc)("counts the open connections of other hosts to a port", async () => {
  await using server = createServer((socket) => socket.resume()).listen(0, "127.0.0.1");
  await once(server, "listening");
  const { port } = server.address() as AddressInfo;
  const count = () => countConnections("/proc/self/net", [port]);
  const sockets = ["127.0.0.1", "127.0.0.2"].map((localAddress) => connect({ host: "127.0.0.1", port, localAddress }));
  try {
    await Promise.all(sockets.map((socket) => once(socket, "connect")));
    await expect.poll(count).toBe(1);
  } finally {
    for (const socket of sockets) socket.destroy();
  }
  await expect.poll(count).toBe(0);
});
