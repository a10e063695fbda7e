import { once } from "node:events";
import { writeFile } from "node:fs/promises";
import { createServer } from "node:http";
import { createServer as createHttp2Server } from "node:http2";
import type { AddressInfo } from "node:net";
import { tempDir } from "@keelson/testkit";
import { formatErrorChain } from "@keelson/types";
import { expect, it } from "vitest";
import { kubeletCheck } from "./kubelet.ts";

const HEALTHY = { isNode: true, unit: "enabled", state: "running", upMs: 20_000, healthz: 200, runtime: "0" };

it.each<[Partial<typeof HEALTHY>, string | RegExp]>([
  [{}, /^passed/],
  [{ isNode: false }, /^skipped/],
  [{ unit: "disabled", state: "dead" }, /^skipped/],
  [{ state: "dead" }, "failed: kubelet.service is not running (dead)"],
  [{ state: "auto-restart" }, "failed: kubelet.service is not running (auto-restart)"],
  [{ upMs: 1_000 }, "failed: kubelet.service has only just been started"],
  [{ healthz: 500 }, /^failed: GET .* is answered with 500/],
  [{ runtime: "14" }, "does not report its status: gRPC status 14"],
  [{ runtime: "" }, /does not report its status: .*ENOENT/],
])("the check of a kubelet with %j is %s", async (changes, want) => {
  const { isNode, unit, state, upMs, healthz, runtime } = { ...HEALTHY, ...changes };
  await using dir = await tempDir("kubelet");
  const [configPath, runtimeSocket] = [dir.join("config.yaml"), dir.join("cri.sock")];
  if (isNode) await writeFile(configPath, "");
  await using kubelet = createServer((_, response) => response.writeHead(healthz).end());
  await once(kubelet.listen(0, "127.0.0.1"), "listening");
  await using cri = createHttp2Server((_, response) => {
    response.addTrailers({ "grpc-status": runtime });
    response.end(Buffer.alloc(5));
  });
  await once(cri.listen(runtime === "" ? dir.join("other.sock") : runtimeSocket), "listening");
  const url = `http://127.0.0.1:${(kubelet.address() as AddressInfo).port}/healthz`;
  const startedUs = process.hrtime.bigint() / 1_000n - BigInt(upMs * 1_000);
  const shown = `UnitFileState=${unit}\nSubState=${state}\nActiveEnterTimestampMonotonic=${startedUs}\n`;
  const looked = kubeletCheck({ url, runtimeSocket, configPath }, async () => shown).look(new AbortController().signal);
  expect(await looked.then(({ outcome, detail }) => `${outcome}: ${detail}`, formatErrorChain)).toMatch(want);
});
