import { once } from "node:events";
import { readFileSync } from "node:fs";
import type { Socket } from "node:net";
import { Duplex } from "node:stream";
import { createServer } from "node:tls";
import { TestCa, tempDir } from "@keelson/testkit";
import { TlsClient } from "@keelson/tls";
import { expect, it } from "vitest";
import { forward, isTrusted, type MemberPool } from "../src/gateway.ts";

const clientOf = (serverName: string, ca?: Buffer) =>
  new TlsClient({ serverName, ...(ca === undefined ? {} : { ca }) });

it("trusts a member from DNS only with a certificate for the domain, issued by the given CA", async () => {
  await using dir = await tempDir("gateway");
  const ca = new TestCa(dir.path);
  const { certFile, keyFile } = ca.issue("member", { hosts: ["example.org"] });
  const server = createServer({ cert: readFileSync(certFile), key: readFileSync(keyFile) });
  await new Promise<void>((resolve) => void server.listen(0, "127.0.0.1", resolve));
  const address = { host: "127.0.0.1", port: (server.address() as { port: number }).port };
  try {
    const trusted = readFileSync(ca.caFile);
    expect(await isTrusted(address, clientOf("example.org", trusted))).toBe(true);
    expect(await isTrusted(address, clientOf("example.com", trusted))).toBe(false);
    expect(await isTrusted(address, clientOf("example.org"))).toBe(false);
  } finally {
    server.close();
  }
});

it("delivers the end of a response to a slow client after the member has closed its connection", async () => {
  let received = "";
  const sending: (() => void)[] = [];
  const client = new Duplex({
    read: () => undefined,
    write: (chunk: Buffer, _encoding, sent) => {
      sending.push(() => {
        received += chunk.toString();
        sent();
      });
    },
  });
  const member = new Duplex({
    allowHalfOpen: false,
    read: () => undefined,
    write: (_chunk, _encoding, sent) => sent(),
  });
  await forward(client as Socket, { connect: async () => member as Socket } as unknown as MemberPool);
  member.push("the response");
  member.push(null);
  await once(member, "close");
  expect(client.destroyed).toBe(false);
  const closed = once(client, "close");
  for (const send of sending) send();
  await closed;
  expect(received).toBe("the response");
});
