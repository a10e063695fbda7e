import { readFileSync } from "node:fs";
import { get as getPlainly } from "node:http";
import { get as getSecurely } from "node:https";
import { Etcd } from "@keelson/etcd";
import { freePort, type TempDir, TestCa, type TestCertificate, tempDir } from "@keelson/testkit";
import { afterAll, beforeAll, expect, it } from "vitest";

let dir: TempDir;
let ca: TestCa;
let server: TestCertificate;
beforeAll(async () => {
  dir = await tempDir("listen");
  ca = new TestCa(dir.path);
  server = ca.issue("server", { hosts: ["127.0.0.1"] });
});
afterAll(() => dir[Symbol.asyncDispose]());

/** The status of a page, by http or https. */
function status(url: string): Promise<number | undefined> {
  const get = url.startsWith("https:") ? getSecurely : getPlainly;
  return new Promise((resolve, reject) => {
    get(url, { ca: readFileSync(ca.caFile), agent: false }, (response) => {
      response.resume();
      resolve(response.statusCode);
    }).on("error", reject);
  });
}

it("clients, peers and probes reach a member on one port each by http and https", async () => {
  const both = async () => {
    const port = await freePort();
    return [`http://127.0.0.1:${port}`, `https://127.0.0.1:${port}`];
  };
  const [clients, peers, metrics] = [await both(), await both(), await both()];
  await using etcd = await Etcd.start({
    inMemory: true,
    listenClientUrls: clients,
    listenPeerUrls: peers,
    listenMetricsUrls: metrics,
    clientTls: server,
    peerTls: server,
  });
  expect([etcd.clientUrls, etcd.peerUrls]).toEqual([clients, peers]);
  const pages = [...clients, ...peers].map((url) => `${url}/version`).concat(metrics.map((url) => `${url}/health`));
  expect(await Promise.all(pages.map(status))).toEqual(pages.map(() => 200));
});
