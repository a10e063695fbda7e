import { Etcd } from "@keelson/etcd";
import { expect, it } from "vitest";
import { EtcdClient, type EtcdError, toBytes } from "../src/index.ts";
import { startOurs } from "./ours.ts";
import { startUpstream, upstream } from "./upstream.ts";

/** Returns the error code with which a call was refused. */
async function refusal(call: Promise<unknown>): Promise<string> {
  return call.then(
    () => "",
    (error: EtcdError) => error.code,
  );
}

it.each([
  ["upstream", startUpstream],
  ["keelson", startOurs],
])("users, roles and tokens that are renewed: %s", async (name, start) => {
  if (name === "upstream" && !upstream.ok) return;
  await using cluster = await start(1);
  const { endpoints } = cluster;
  const as = (user: string, password = "pw") => new EtcdClient({ endpoints, credentials: { user, password } });
  await using anybody = new EtcdClient({ endpoints });
  await using root = as("root"); // may connect before the user exists
  await using user = as("u");
  const { auth } = root;
  expect(await refusal(auth.enable())).toBe("ERR_ROOT_USER_NOT_EXIST");
  await auth.userAdd("root", "pw");
  await auth.userAdd("u", "pw");
  await auth.userGrantRole("root", "root").catch(async () => {
    await auth.roleAdd("root");
    await auth.userGrantRole("root", "root");
  });
  await auth.roleAdd("r");
  await auth.roleGrantPermission("r", "readwrite", { prefix: "u/" });
  await auth.userGrantRole("u", "r");
  await user.put("u/1", "before");
  await auth.enable();
  expect(await auth.status()).toMatchObject({ enabled: true });
  expect([await auth.userList(), await auth.userRoles("u")]).toEqual([["root", "u"], ["r"]]);
  const [permission] = await auth.rolePermissions("r");
  expect(permission).toMatchObject({ access: "readwrite", key: toBytes("u/"), rangeEnd: toBytes("u0") });

  await user.put("u/1", "v");
  expect(await refusal(user.put("other", "v"))).toBe("ERR_PERMISSION_DENIED");
  expect(await refusal(anybody.get("u/1"))).toBe("ERR_USER_EMPTY");
  expect(await refusal(as("u", "wrong").get("u/1"))).toBe("ERR_AUTH_FAILED");
  const first = user.watch({ prefix: "u/" });
  await first.created;
  expect(await refusal(user.watch({ prefix: "o" }).created)).toBe("ERR_PERMISSION_DENIED");

  // Logs in again, because the old token is no longer valid.
  await auth.userDelete("u");
  await auth.userAdd("u", "pw");
  await auth.userGrantRole("u", "r");
  const second = user.watch({ prefix: "u/" });
  await second.created;
  await user.put("u/2", "v");
  await using lease = await user.lease.grant(60);
  expect(await user.lease.keepAliveOnce(lease.id)).toBe(60);
  for (const watch of [first, second]) {
    expect((await watch.next()).value?.events.map((e: { kv: { keyText: string } }) => e.kv.keyText)).toEqual(["u/2"]);
  }
  await auth.disable();
  expect(await refusal(anybody.put("other", "v"))).toBe("");
});

it("calls to one member log in again when their token is no longer valid", async () => {
  await using etcd = await Etcd.start({ inMemory: true });
  const [endpoint = ""] = etcd.clientUrls;
  const credentials = { user: "root", password: "pw" };
  await using admin = new EtcdClient({ endpoints: endpoint, credentials });
  await using client = new EtcdClient({ endpoints: endpoint, credentials });
  await admin.auth.userAdd("root", "pw");
  await admin.auth.roleAdd("root");
  await admin.auth.userGrantRole("root", "root");
  await admin.auth.enable();
  const lease = await admin.lease.grant(60);
  const firstBlob = async () => {
    for await (const { blob } of client.cluster.snapshot(endpoint)) return blob.length > 0;
    return false;
  };
  const calls = {
    health: async () => (await client.cluster.health(endpoint)).healthy,
    status: async () => (await client.cluster.status(endpoint)).endpoint === endpoint,
    keepAliveOnce: async () => (await client.lease.keepAliveOnce(lease.id)) === 60,
    snapshot: firstBlob,
  };
  await client.login();
  const worked: string[] = [];
  for (const [name, call] of Object.entries(calls)) {
    // This ends all logins of the user.
    await admin.auth.userChangePassword("root", "pw");
    if (await call()) worked.push(name);
  }
  expect(worked).toEqual(Object.keys(calls));
});
