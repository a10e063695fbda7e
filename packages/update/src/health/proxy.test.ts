import { once } from "node:events";
import { createServer } from "node:http";
import { tempDir } from "@keelson/testkit";
import { expect, it } from "vitest";
import { proxyCheck } from "./proxy.ts";

const { signal } = new AbortController();

it.each([
  { services: [], state: "dead", upMs: 0, outcome: "skipped" },
  { services: [{}], state: "dead", upMs: 60_000, outcome: "failed" },
  { services: [{}], state: "auto-restart", upMs: 60_000, outcome: "failed" },
  { services: [{}], state: "running", upMs: 0, outcome: "failed" },
  { services: [{}], state: "running", upMs: 60_000, outcome: "passed" },
])("is $outcome for units that are $state after $upMs ms", async ({ services, state, upMs, outcome }) => {
  await using work = await tempDir("proxy-check");
  await using fleetd = createServer((_, response) => response.end(JSON.stringify({ services })));
  await once(fleetd.listen(work.join("socket")), "listening");
  const show = async () =>
    `SubState=${state}\nActiveEnterTimestampMonotonic=${Number(process.hrtime.bigint() / 1_000n) - 1_000 * upMs}\n`;
  expect(await proxyCheck(work.join("socket"), { isQuorumLost: false }, show).look(signal)).toMatchObject({ outcome });
});
