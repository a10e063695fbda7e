import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { expect, it } from "vitest";
import { hasNodeFixes } from "./urgency.ts";

it.each([
  ["v26.9.0", "v26.10.0", "/", false],
  ["v26.8.0", "v26.10.0", "/", true],
  ["v26.10.0", "v26.11.0", "/", true],
  ["v26.9.0", "v26.10.0", "/broken", true],
  ["v26.10.0", "v26.10.0", "/broken", false],
])("Node %s to %s from the mirror %s may have security fixes: %s", async (from, to, path, want) => {
  const index = ["v26.10.0", "v26.9.0", "v26.8.0"].map((version) => ({ version, security: version === "v26.9.0" }));
  await using server = createServer(({ url }, response) =>
    response.end(url === "/index.json" ? JSON.stringify(index) : "<html>"),
  );
  await once(server.listen(0, "127.0.0.1"), "listening");
  const nodeMirror = `http://127.0.0.1:${(server.address() as AddressInfo).port}${path}`;
  expect(await hasNodeFixes(from, to, { nodeMirror, signal: new AbortController().signal })).toBe(want);
});
