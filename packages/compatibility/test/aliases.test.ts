// Deprecated forms, of which gen/ checks only the names.
import { once } from "node:events";
import { connect } from "node:tls";
import { Etcd, endpointTls } from "@keelson/etcd";
import { tempDir } from "@keelson/testkit";
import { silentLogger } from "@keelson/types";
import { expect, it } from "vitest";

it("EndpointTls.call returns options with which tls.connect verifies a member", async () => {
  await using dir = await tempDir("call");
  await using etcd = await Etcd.start({ dataDir: dir.path, clientTls: "auto" });
  const [certFile, keyFile] = ["cert", "key"].map((name) => dir.join(`fixtures/client/${name}.pem`)) as [
    string,
    string,
  ];
  const settings = { certFile, keyFile, trustedCaFile: certFile };
  const tls = endpointTls({
    endpoint: "peer",
    settings,
    policy: {},
    listenUrls: [],
    dataDir: undefined,
    logger: silentLogger,
  });
  const socket = connect({ ...tls?.call(), host: "127.0.0.1", port: Number(new URL(etcd.clientUrls[0] ?? "").port) });
  await once(socket, "secureConnect");
  expect(socket.authorized).toBe(true);
  socket.destroy();
});
