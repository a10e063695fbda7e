import { randomInt } from "node:crypto";
import { createServer, type Server } from "node:net";

/** Above 10080, the highest port to which `fetch` refuses to connect. */
const FIRST = 10_100;
/** Below Linux' ephemeral ports (32768 and up), which any client could take at any time. */
const LAST = 32_000;
const BLOCK = 100;

/** The ports of this process that {@link freePort} has not returned yet. */
const unused: number[] = [];

/**
 * Returns a TCP port of 127.0.0.1 on which no program listens, for a program that will. No other call returns it while this process runs, also not one
 * in another process. Prefer port 0 where the program reports its port.
 */
export async function freePort(): Promise<number> {
  for (;;) {
    const port = unused.pop();
    if (port === undefined) unused.push(...(await reserveBlock()));
    else if (await isFree(port)) return port;
  }
}

/**
 * Reserves a block of ports for this process, which listens on the first one until it ends. A port that another process has chosen, but does not use
 * yet, would otherwise look free.
 */
async function reserveBlock(): Promise<number[]> {
  for (;;) {
    const first = FIRST + BLOCK * randomInt((LAST - FIRST) / BLOCK);
    const guard = await listen(first);
    if (guard === undefined) continue;
    guard.unref();
    return Array.from({ length: BLOCK - 1 }, (_, i) => first + 1 + i);
  }
}

async function isFree(port: number): Promise<boolean> {
  const server = await listen(port);
  if (server === undefined) return false;
  await new Promise((resolve) => server.close(resolve));
  return true;
}

/** Returns undefined when the port is in use. */
function listen(port: number): Promise<Server | undefined> {
  return new Promise((resolve, reject) => {
    const server = createServer((socket) => socket.destroy());
    server.once("error", (error: NodeJS.ErrnoException) => {
      if (error.code === "EADDRINUSE") resolve(undefined);
      else reject(error);
    });
    server.listen(port, "127.0.0.1", () => resolve(server));
  });
}
