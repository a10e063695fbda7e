// Processor time of a member for a request with mutual TLS, next to Debian's etcd-server 3.5. Ours checks roles, as in a cluster with mTLS:
//   npm run bench -- tls
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { EtcdClient } from "@keelson/etcd-client";
import { type Figure, freePort, saveFigures, startProcess, tempDir, upstreamEtcdServer } from "@keelson/testkit";
import * as trust from "@keelson/trust";
import { ROOT } from "../harness/tools.ts";

const REQUESTS = 20_000;
const ROUNDS = 3;
const CONNECTIONS = 5;
const CLIENTS = 50;
/** Length of a clock tick in /proc. */
const TICK_US = 10_000;
const VALUE = "x".repeat(256);
const CALLS = {
  put: (client: EtcdClient) => client.put("key", VALUE),
  range: (client: EtcdClient) => client.get("key"),
};

await using parts = new AsyncDisposableStack();
const dir = parts.use(await tempDir("bench-tls"));
const [caFile, pem] = [dir.join(trust.FILES.caBundle), dir.join(trust.FILES.machine)];
const [key, own] = [trust.newPrivateKey(), trust.newPrivateKey()];
const ca = { id: trust.keyIdOf(key), key, certificate: trust.caCertificate("bench", key, Date.now()) };
const server = { name: "m1", role: "server", hosts: ["127.0.0.1"], nowMs: Date.now() } as const;
writeFileSync(caFile, ca.certificate);
writeFileSync(pem, new trust.CertificateSigner().issue(ca, own, server).certificate + own);
writeFileSync(dir.join(trust.FILES.revoked), "");

/** Starts a member. Returns a function that measures its microseconds for a call. */
async function start(name: string, program: string, flags: readonly string[]) {
  const [port, peerPort] = [await freePort(), await freePort()];
  const [url, peer] = [`https://127.0.0.1:${port}`, `http://127.0.0.1:${peerPort}`];
  const urls = ["--listen-client-urls", url, "--advertise-client-urls", url, "--listen-peer-urls", peer];
  const member = parts.use(startProcess(program, ["--data-dir", dir.join(name), ...urls, ...flags]));
  await member.waitForPort(port);
  const options = { endpoints: [url], tls: { caFile, certFile: pem, keyFile: pem } };
  const clients = Array.from({ length: CONNECTIONS }, () => parts.use(new EtcdClient(options)));
  const ticks = () => {
    const fields = readFileSync(`/proc/${member.pid}/stat`, "utf8").replace(/.*\) /, "").split(" ");
    return Number(fields[11]) + Number(fields[12]);
  };
  return async (call: (client: EtcdClient) => Promise<unknown>) => {
    const before = ticks();
    const loop = async (client: EtcdClient) => {
      for (let i = 0; i < REQUESTS / CLIENTS; i++) await call(client);
    };
    await Promise.all(clients.flatMap((client) => Array.from({ length: CLIENTS / CONNECTIONS }, () => loop(client))));
    return ((ticks() - before) * TICK_US) / REQUESTS;
  };
}

const upstream = await upstreamEtcdServer("3.5");
const files = ["--cert-file", pem, "--key-file", pem, "--trusted-ca-file", caFile, "--client-cert-auth"];
const ours = await start("ours", join(ROOT, "bin/etcd"), ["--trust-directory", dir.path]);
const theirs = upstream.ok ? await start("theirs", upstream.binary("etcd"), files) : undefined;
const figures: Figure[] = [];
for (const [name, call] of Object.entries(CALLS)) {
  const rounds: (number | undefined)[][] = [];
  // The first round is the warm-up.
  for (let round = 0; round <= ROUNDS; round++) rounds.push([await ours(call), await theirs?.(call)]);
  const median = (side: number) =>
    Math.round(
      rounds
        .slice(1)
        .map((round) => round[side] ?? 0)
        .sort((a, b) => a - b)[ROUNDS >> 1] ?? 0,
    );
  const other = upstream.ok
    ? { upstream: { name: "etcd 3.5", value: median(1) }, note: "less is better" }
    : { note: upstream.reason };
  figures.push({ part: "tls", what: `${name} with mutual TLS: CPU`, unit: "µs each", value: median(0), ...other });
}
saveFigures(figures);
