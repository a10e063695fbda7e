// A pull passes over servers that misbehave. Real servers are tested in packages/services/test/images.slow.test.ts.
import type { ServerResponse } from "node:http";
import { parseReference } from "@keelson/oci";
import { scaled } from "@keelson/testkit";
import { expect, it } from "vitest";
import { pullFromAnySource } from "../src/cluster/pull.ts";
import { PROGRESS_HEADER } from "../src/cluster/sources.ts";
import { RegistryClient, RegistryConfig, thisPlatform } from "../src/index.ts";
import { ordinaryImage } from "./harness/make-image.ts";
import { startRegistry, type TestRegistry } from "./harness/registry.ts";

const image = ordinaryImage();
const layer = image.blobs.get(image.layers[0] ?? "") ?? new Uint8Array();

/** Reads the first layer, and returns the host that delivered it. */
async function pull(registry: TestRegistry, server: TestRegistry, config?: RegistryConfig): Promise<string> {
  using client = new RegistryClient({ retry: { retries: 0 }, config });
  const reference = parseReference(`${registry.host}/app@${image.manifest}`);
  const options = { servers: [`http://${server.host}`], isUpdate: false, pace: { windowMs: 1_500, bytesMin: 1 << 20 } };
  const { host } = await pullFromAnySource({ ...options, client, reference }, async (from) => {
    const { manifest } = await from.client.resolve(from.reference, from.endpoint, thisPlatform());
    for (const blob of manifest.layers.slice(0, 1)) await from.client.readSmall(from.endpoint, blob);
    return new URL(from.endpoint.origin);
  });
  return host;
}

/** Sends the layer within two seconds. */
function trickle(response: ServerResponse, part = 0): void {
  const size = Math.ceil(layer.length / 20);
  response.write(layer.subarray(part * size, (part + 1) * size));
  if (part === 19) response.end();
  else setTimeout(trickle, 100, response, part + 1);
}

async function startServer(path: string, answer: (response: ServerResponse) => unknown): Promise<TestRegistry> {
  const server = await startRegistry({ image });
  server.misbehave = ({ url = "" }, response) => {
    if (url.includes(path)) answer(response);
    return url.includes(path);
  };
  return server;
}

it.concurrent.each<[string, string, (response: ServerResponse) => unknown]>([
  ["hangs", "/", () => {}],
  ["hangs within a layer", "/blobs/", (response) => response.write(layer.subarray(0, 9))],
  ["is slow", "/blobs/", trickle],
  ["sends a corrupt layer", "/blobs/", (response) => response.end(Buffer.alloc(layer.length))],
  ["sends another manifest", "/manifests/", (response) => response.end(ordinaryImage("v2").manifestBytes)],
  ["has no image store", "/", (response) => response.writeHead(404).end('{"error":{"code":404,"message":""}}')],
  ["never finishes its download", "/", (response) => response.writeHead(429, { [PROGRESS_HEADER]: 7 }).end()],
])("uses the registry when a server %s", { timeout: scaled(30_000) }, async (_, path, answer) => {
  await using registry = await startRegistry({ image });
  await using server = await startServer(path, answer);
  expect(await pull(registry, server)).toBe(registry.host);
  expect(server.seen).not.toEqual([]);
});

it.concurrent("waits for a server whose download makes progress", { timeout: scaled(30_000) }, async () => {
  await using registry = await startRegistry({ image });
  await using server: TestRegistry = await startServer("/", (response) => {
    if (server.seen.length === 20) server.misbehave = undefined;
    response.writeHead(429, { [PROGRESS_HEADER]: server.seen.length << 20 }).end();
  });
  expect(await pull(registry, server)).toBe(server.host);
});

it.concurrent("returns to a slow server when the registry fails", { timeout: scaled(30_000) }, async () => {
  await using registry = await startRegistry();
  await using server = await startServer("/blobs/", trickle);
  expect(await pull(registry, server)).toBe(server.host);
});

it("does not take the image of a blocked registry from a server", async () => {
  await using registry = await startRegistry();
  await using server = await startRegistry({ image });
  const config = new RegistryConfig({ registries: [{ prefix: registry.host, blocked: true }] });
  await expect(pull(registry, server, config)).rejects.toThrow("the configuration blocks");
});
