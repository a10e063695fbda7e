import { once } from "node:events";
import { createServer, type IncomingMessage } from "node:http";
import type { AddressInfo } from "node:net";
import { SystemClock, SystemRandom } from "@keelson/log/system";
import { describeReceivers, listReceiverConditions, removeReceiver, resumeReceivers } from "@keelson/notifications";
import type { Parts } from "@keelson/service-records";
import { freePort } from "@keelson/testkit";
import { expect, it, onTestFinished } from "vitest";
import { requireSettings } from "../src/backups/keys.ts";
import { isCopy } from "../src/core/copy.ts";
import { importKey } from "../src/restores/recover.ts";
import { startServer } from "./receiver-harness.ts";

async function listen(status = 200, headers = {}, body?: string) {
  const requests: IncomingMessage[] = [];
  const server = createServer((request, response) => {
    requests.push(request);
    response.writeHead(status, headers).end(body ?? request.url);
  }).listen(0, "127.0.0.1");
  await once(server, "listening");
  onTestFinished(() => void server.close());
  return { requests, url: `http://127.0.0.1:${(server.address() as AddressInfo).port}/s3cret` };
}

it("encrypts the URL and the token, and reads them after a rekey without etcd", async () => {
  const [server, { url, requests }] = [await startServer(), await listen()];
  await server.add({ type: "json", url, token: "s3cret" });
  await server.keyring.rotate(false);
  const stored = server.etcd.read([{ prefix: "/" }]).entries.map(({ value }) => value);
  expect(JSON.stringify([stored, describeReceivers(server.view)])).not.toMatch(/s3cret|127\.0/);
  server.etcd.down();
  expect(await server.call()).toBeUndefined();
  expect(requests.map((one) => [one.method, one.url, one.headers.authorization])).toEqual([
    ["POST", "/s3cret", "Bearer s3cret"],
  ]);
});

it("explains a failure without the address, and follows no redirect", async () => {
  const [server, { url, requests }] = [await startServer(), await listen(307, { Location: "/", "Retry-After": "9" })];
  await server.add({ type: "heartbeat", url });
  expect(await server.call()).toEqual({
    error: "it answers with status 307, and redirects are not followed",
    retryAfterMs: 9_000,
  });
  expect(requests.map(({ method }) => method)).toEqual(["GET"]);
  await server.add({ type: "json", url: `http://127.0.0.1:${await freePort()}/s3cret` });
  expect(await server.call()).toEqual({ error: "the connection fails with ECONNREFUSED" });
});

it.each([
  ["OK", undefined],
  ["a page ".repeat(10_000), undefined],
  ["OK (not found)", { error: "it answers that it does not know this check" }],
  ["OK (rate limited)", { error: "it ignores the ping, because it gets too many" }],
])("reads the answer to a heartbeat (%#)", async (body, failure) => {
  const server = await startServer();
  await server.add({ type: "heartbeat", url: (await listen(200, {}, body)).url });
  expect(await server.call()).toEqual(failure);
});

const RECEIVER = { type: "json", url: "http://127.0.0.1/a" } as const;

it.each([
  [{ url: "127.0.0.1/a" }, "must begin with https://"],
  [{ url: "http://127.0.0.1/a\nhttp://127.0.0.1/b" }, "no spaces"],
  [{ token: "a\r\nX: y" }, "only the token"],
  [{ token: "a", url: "http://u:p@127.0.0.1" }, "not both"],
  [{ label: "a\nb" }, "one line"],
])("stores nothing for %j", async (change, message) => {
  const server = await startServer();
  await expect(server.add({ ...RECEIVER, ...change })).rejects.toThrow(message);
  expect(server.etcd.writes).toBe(0);
});

it("starts a new ledger only for another URL", async () => {
  const server = await startServer();
  const { id } = await server.add(RECEIVER);
  expect((await server.add({ ...RECEIVER, token: "new" })).id).toBe(id);
  expect((await server.add({ ...RECEIVER, url: "http://127.0.0.1/b" })).id).not.toBe(id);
  await removeReceiver(server, "team");
  await expect(removeReceiver(server, "team")).rejects.toThrow("no receiver");
});

it("makes a cluster that was started from a snapshot a copy, and pauses its receivers", async () => {
  const complete = (server: Partial<Parts>) =>
    ({ ...server, clock: new SystemClock(), random: new SystemRandom(), membership: () => undefined }) as Parts;
  const original = await startServer();
  await original.add(RECEIVER);
  await requireSettings(complete(original));
  const keys = await original.keyring.export();
  const restored = await startServer(original.etcd);
  expect(isCopy(restored.view)).toBe(false);
  await importKey(complete(restored), keys);
  expect(isCopy(restored.view)).toBe(true);
  expect(listReceiverConditions(restored.view)).toMatchObject([{ type: "NotificationPaused", severity: "notice" }]);
  await resumeReceivers(restored);
  expect(describeReceivers(restored.view)).toMatchObject([{ state: "active" }]);
});
