import { once } from "node:events";
import { type AddressInfo, createServer, type Socket } from "node:net";
import { expect, it } from "vitest";
import { probePort } from "../src/agent/port-probe.ts";

async function listen(respond: (socket: Socket) => void) {
  const server = createServer((socket) => socket.on("error", () => {}).once("data", () => respond(socket)));
  await once(server.listen(0, "127.0.0.1"), "listening");
  return Object.assign(server, { port: (server.address() as AddressInfo).port });
}

it.each([
  ["HTTP/1.0 200 OK\nContent-Type: text/plain\n\nok", undefined],
  ["HTTP/1.1 200 OK\r\nContent-Type: text/plain\n\nok", undefined],
  ["HTTP/1.1 103 Early Hints\r\n\r\nHTTP/1.1 302\r\n\r\n", undefined],
  ["HTTP/1.0 503 Busy\n\n", "GET /up answers 503"],
  ["SSH-2.0-OpenSSH\r\n", expect.stringMatching(/^GET \/up answers with invalid HTTP \(Expected HTTP/)],
  ["", "GET /up gets no response, because the replica closes the connection"],
])("checks a replica that sends %j", async (response, problem) => {
  await using server = await listen((socket) => socket.end(response));
  expect(await probePort("127.0.0.1", server.port, "/up", 30_000)).toEqual(problem);
});

it("tells a silent replica from a closed port", async () => {
  const server = await listen(() => {});
  const probe = (path?: string, timeoutMs = 30_000) => probePort("127.0.0.1", server.port, path, timeoutMs);
  expect(await probe()).toBeUndefined();
  await expect.poll(() => probe("/up", 100)).toBe("GET /up gets no response within 100ms");
  server.close();
  expect(await probe()).toBe(`nothing listens on port ${server.port}`);
});
