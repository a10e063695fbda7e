import { readFileSync, writeFileSync } from "node:fs";
import type { Socket } from "node:net";
import { create } from "@bufbuild/protobuf";
import { KV, type PutRequest, PutResponseSchema } from "@keelson/proto";
import { replaceCertificate, TestCa, tempDir } from "@keelson/testkit";
import { RETIRE, TlsFiles, TlsListener } from "@keelson/tls";
import { silentLogger } from "@keelson/types";
import { expect, it } from "vitest";
import { Channel, implement, RpcServer } from "../src/index.ts";
import { text, utf8 } from "./helpers.ts";

it("a connection ends without failed calls when its certificate is no longer trusted", async () => {
  await using dir = await tempDir("retire");
  const [old, next] = [new TestCa(dir.path, "old"), new TestCa(dir.path, "next")];
  const certificate = old.issue("server", { hosts: ["127.0.0.1"] });
  const caFile = dir.join("ca.crt");
  writeFileSync(caFile, readFileSync(old.caFile));
  const sockets: Socket[] = [];
  const [started, released] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  const put = async ({ key }: PutRequest) => {
    if (text(key) === "slow") {
      started.resolve();
      await released.promise;
    }
    return create(PutResponseSchema);
  };
  const files = new TlsFiles("server", certificate, {}, silentLogger);
  const listening = { files, protocols: ["h2"], endpoint: "client", logger: silentLogger } as const;
  const remember = (accept: (socket: Socket) => void) => (socket: Socket) => {
    sockets.push(socket);
    accept(socket);
  };
  const tls = (accept: (socket: Socket) => void) => new TlsListener(listening, remember(accept));
  await using server = new RpcServer({ services: [implement(KV, { put })], tls });
  const { url } = await server.listen("https://127.0.0.1:0");
  using channel = new Channel(new URL(url).host, { tls: { caFile } });

  // The server ends it.
  const slow = channel.unary(KV.method.put, { key: utf8("slow") });
  await started.promise;
  sockets[0]?.emit(RETIRE);
  await Promise.all(Array.from({ length: 20 }, () => channel.unary(KV.method.put, { key: utf8("k") })));
  expect(sockets).toHaveLength(2);
  released.resolve();
  await slow;

  // The client ends it.
  replaceCertificate(certificate, next.issue("server", { hosts: ["127.0.0.1"] }, "renewed"));
  writeFileSync(caFile, readFileSync(next.caFile));
  while (sockets.length === 2) await channel.unary(KV.method.put, { key: utf8("k") });
});
