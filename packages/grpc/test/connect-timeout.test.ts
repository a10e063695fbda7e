import { once } from "node:events";
import { type AddressInfo, createServer, type Socket } from "node:net";
import { KV } from "@keelson/proto";
import { scaled } from "@keelson/testkit";
import { expect, it, onTestFinished } from "vitest";
import { Channel, RpcServer } from "../src/index.ts";
import { echoServices, utf8 } from "./helpers.ts";

it("connects again if a server has fallen silent during the handshake", async () => {
  const silent = createServer().listen(0, "127.0.0.1");
  await once(silent, "listening");
  const target = `127.0.0.1:${(silent.address() as AddressInfo).port}`;
  using channel = new Channel(target, { connectTimeoutMs: 1_000 });
  const put = () => channel.unary(KV.method.put, { key: utf8("k") });
  const waiting = put().catch((error: unknown) => error);
  const [socket] = (await once(silent, "connection")) as [Socket];
  onTestFinished(() => void socket.destroy());
  silent.close();

  await using server = new RpcServer({ services: echoServices() });
  await server.listen(`http://${target}`);
  await expect.poll(() => channel.connect(100), { timeout: scaled(15_000) }).toBe(true);
  expect((await put()).prevKv?.key).toEqual(utf8("k"));
  expect(await waiting).toMatchObject({ notSent: true });
});
