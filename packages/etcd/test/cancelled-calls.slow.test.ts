import { fileURLToPath } from "node:url";
import { Channel, Status } from "@keelson/grpc";
import { KV, Lease, Watch } from "@keelson/proto";
import { freePort, startProcess } from "@keelson/testkit";
import { expect, it } from "vitest";
import { bytes, text } from "./support.ts";

const CALLS = 5_000;
const PROGRAM = fileURLToPath(new URL("./member-process.ts", import.meta.url));

it(`a watch survives ${CALLS} cancelled renewals and ${CALLS} late reads on its connection`, async () => {
  const port = await freePort();
  const options = { inMemory: true, listenClientUrls: [`http://127.0.0.1:${port}`] };
  await using member = startProcess(process.execPath, [PROGRAM, JSON.stringify(options)], { name: "etcd" });
  await member.waitForLine(/^started$/);
  using channel = new Channel(`127.0.0.1:${port}`);
  const watch = channel.bidi(Watch.method.watch);
  await watch.send({ requestUnion: { case: "createRequest", value: { key: bytes("k") } } });
  expect((await watch.next()).value?.created).toBe(true);
  const event = async (value: string) => {
    await channel.unary(KV.method.put, { key: bytes("k"), value: bytes(value) });
    return text((await watch.next()).value?.events[0]?.kv?.value);
  };

  // As Go's KeepAliveOnce renews a lease: one stream for each, cancelled after the answer.
  const { ID } = await channel.unary(Lease.method.leaseGrant, { TTL: 600n });
  const renew = async () => {
    const renewal = channel.bidi(Lease.method.leaseKeepAlive);
    await renewal.send({ ID });
    expect((await renewal.next()).value?.TTL).toBe(600n);
    renewal.cancel();
  };
  for (let i = 0; i < CALLS; i += 100) await Promise.all(Array.from({ length: 100 }, renew));
  expect(await event("after renewals")).toBe("after renewals");

  member.kill("SIGSTOP");
  const reads = Array.from({ length: CALLS }, () =>
    channel.unary(KV.method.range, { key: bytes("k") }, { timeoutMs: 1_000 }).catch((error) => error.status as Status),
  );
  const results = new Set(await Promise.all(reads));
  member.kill("SIGCONT");
  expect(results).toEqual(new Set([Status.DEADLINE_EXCEEDED]));
  expect(await event("after reads")).toBe("after reads");
});
