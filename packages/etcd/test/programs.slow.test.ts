import * as grpc from "@grpc/grpc-js";
import { Etcd } from "@keelson/etcd";
import { runProcess } from "@keelson/testkit";
import { Etcd3 } from "etcd3";
import { GrpcReflection } from "grpc-js-reflection-client";
import { afterAll, beforeAll, expect, it } from "vitest";

// What others have written for etcd, against ours. One member for all; each has its own prefix.
let etcd: Etcd;
const port = () => new URL(etcd.clientUrls[0] as string).port;

beforeAll(async () => {
  etcd = await Etcd.start({ inMemory: true });
});
afterAll(() => etcd.close());

/** Runs Python with a client of Debian's; false when it is not installed. */
async function python(module: string, script: string): Promise<string | false> {
  const has = await runProcess("/usr/bin/python3", ["-c", `import ${module}`]).catch(() => undefined);
  if (has?.code !== 0) return false;
  // Its generated code is older than Debian's protobuf.
  const env = { ...process.env, PROTOCOL_BUFFERS_PYTHON_IMPLEMENTATION: "python" };
  const { stdout, stderr, code } = await runProcess("/usr/bin/python3", ["-c", script, port()], { env });
  return code === 0 ? stdout : `exit code ${code}\n${stdout}${stderr}`;
}

it("npm's etcd3 stores, watches, locks and elects", async () => {
  const all = new Etcd3({ hosts: `127.0.0.1:${port()}` });
  const client = all.namespace("npm/");
  const watcher = await client.watch().prefix("a").create();
  const seen = new Promise<string>((resolve) => watcher.on("put", (kv) => resolve(kv.value.toString())));
  await client.put("a1").value("one");
  expect(await seen).toBe("one");
  await watcher.cancel();
  expect(await client.getAll().prefix("a").strings()).toEqual({ a1: "one" });
  const done = await client.if("a1", "Value", "==", "one").then(client.put("a1").value("two")).commit();
  expect(done.succeeded).toBe(true);
  expect(await client.lock("l").do(() => client.get("a1").string())).toBe("two");
  const campaign = client.election("e").campaign("me");
  await new Promise<void>((resolve, reject) => campaign.on("elected", resolve).on("error", reject));
  expect(await client.election("e").leader()).toBe("me");
  await campaign.resign();
  const lease = client.lease(30);
  await lease.put("leased").value("x");
  await lease.revoke();
  expect(await client.get("leased").string()).toBeNull();
  all.close();
});

it("Debian's python3-etcd3gw speaks to the JSON gateway", async (context) => {
  const out = await python(
    "etcd3gw",
    `
import sys, etcd3gw
c = etcd3gw.client(host="127.0.0.1", port=int(sys.argv[1]))
events, cancel = c.watch_prefix("gw/")
print(c.put("gw/a", "one"), c.get("gw/a"))
print(next(events)["kv"]["value"])
print(c.create("gw/a", "two"), c.replace("gw/a", "one", "two"))
print([v for v, _ in c.get_prefix("gw/")])
lease = c.lease(ttl=60)
c.put("gw/leased", "x", lease)
print(lease.ttl() > 50, lease.refresh(), lease.keys(), lease.revoke())
with c.lock("l", ttl=60) as lock: print(lock.is_acquired())
print(c.delete_prefix("gw/"), c.get_prefix("gw/"), len(c.members()), c.status()["version"])
cancel()
`,
  );
  if (out === false) return context.skip("apt-get install python3-etcd3gw");
  expect(out.trim().split("\n")).toEqual([
    "True [b'one']",
    "b'one'",
    "False True",
    "[b'two']",
    "True 60 [b'gw/leased'] True",
    "True",
    "True [] 1 3.7.1",
  ]);
});

it("Debian's python3-etcd3 speaks gRPC", async (context) => {
  const out = await python(
    "etcd3",
    `
import sys, etcd3
c = etcd3.client(host="127.0.0.1", port=int(sys.argv[1]))
events, cancel = c.watch_prefix("py/")
c.put("py/a", "one")
print(c.get("py/a")[0], next(iter(events)).value)
cancel()
ok, _ = c.transaction(compare=[c.transactions.value("py/a") == "one"], success=[c.transactions.put("py/a", "two")], failure=[])
print(ok, [v for v, _ in c.get_prefix("py/")])
with c.lock("l", ttl=60) as lock: print(lock.is_acquired())
lease = c.lease(60)
c.put("py/leased", "x", lease)
print(lease.remaining_ttl > 50, lease.granted_ttl, lease.keys)
lease.revoke()
print(c.delete_prefix("py/").deleted, c.status().version)
`,
  );
  if (out === false) return context.skip("apt-get install python3-etcd3");
  expect(out.trim().split("\n")).toEqual([
    "b'one' b'one'",
    "True [b'two']",
    "True",
    "True 60 [b'py/leased']",
    "1 3.7.1",
  ]);
});

it("a reflection client discovers the services, and calls one without its schema", async () => {
  const credentials = grpc.credentials.createInsecure();
  const client = new GrpcReflection(`127.0.0.1:${port()}`, credentials);
  const services = await client.listServices();
  expect(services).toEqual(expect.arrayContaining(["etcdserverpb.KV", "v3lockpb.Lock", "grpc.health.v1.Health"]));
  const methods = await client.listMethods("etcdserverpb.KV");
  expect(methods.map((m) => m.name)).toContain("RangeStream");
  const descriptor = await client.getDescriptorBySymbol("etcdserverpb.KV");
  const loaded = descriptor.getPackageObject() as unknown as {
    etcdserverpb: { KV: grpc.ServiceClientConstructor };
  };
  using kv = Object.assign(new loaded.etcdserverpb.KV(`127.0.0.1:${port()}`, credentials), {
    [Symbol.dispose]: () => kv.close(),
  });
  const reply = await new Promise<unknown>((resolve, reject) => {
    kv["Put"]?.({ key: Buffer.from("r"), value: Buffer.from("v") }, (error: Error | null, value: unknown) =>
      error === null ? resolve(value) : reject(error),
    );
  });
  expect(reply).toHaveProperty("header");
});
