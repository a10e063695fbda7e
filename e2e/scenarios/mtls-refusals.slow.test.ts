import { X509Certificate } from "node:crypto";
import { once } from "node:events";
import { writeFile } from "node:fs/promises";
import { connect } from "node:net";
import { callPath } from "@keelson/admin-client/paths";
import { EtcdClient } from "@keelson/etcd-client";
import * as trust from "@keelson/trust";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { keepEvidenceOfFailures } from "../harness/evidence.ts";
import { Containers } from "../harness/hypervisors.ts";
import { whyNot, whyNotFull } from "../harness/kinds.ts";
import { statusOf } from "../harness/mtls-clients.ts";
import { AS_NOBODY } from "../harness/mtls-listeners.ts";
import { MtlsSite } from "../harness/mtls-site.ts";
import { startRelay } from "../harness/relay.ts";

const reason = whyNot("container");
if (reason !== undefined) process.stdout.write(`skipped: refusals of a cluster with mTLS: ${reason}\n`);

const SERVERS = ["m1", "m2"];
const [GUESSES, IDLE] = whyNotFull() === undefined ? [10_000, 10_000] : [200, 2_500];
/** What the clients of a flood send: nothing, or the start of a handshake, of one that is too long, or of plain HTTP. */
const STARTS = [
  "",
  "",
  "",
  "\x16\x03\x01\x02\x00\x01",
  "\x16\x03\x01\xff\xff".padEnd(200, "x"),
  "GET / HTTP/1.1\r\nHo",
];

describe.skipIf(reason !== undefined)("a cluster with mTLS refuses", () => {
  let site: MtlsSite;
  const serverOf = (name: string) => ({ host: site.hypervisor.addressOf(name), port: trust.TRUST_PORT });
  const tokenOf = async (command: string) => trust.parseToken(await site.sh(command));
  /** Asks a server for a certificate for a new key. */
  const ask = async (server: string, request: object) => {
    const key = trust.newPrivateKey();
    const own = {
      key,
      cert: trust.bareCertificate("new", key),
      signal: AbortSignal.timeout(60_000),
      connectMs: 60_000,
    };
    const response = await trust.post({
      ...own,
      server: serverOf(server),
      path: trust.CERTIFICATE_PATH,
      bodyFor: () => trust.formatReleased(request),
    });
    return trust.parseReleased(Buffer.concat(await response.toArray()).toString()) ?? {};
  };
  const linesOf = async (pattern: RegExp) =>
    (await site.machine("m2").logs("system")).split("\n").filter((line) => pattern.test(line));

  beforeAll(async () => {
    site = await MtlsSite.create(await Containers.create(SERVERS));
    await site.sh("osctl cluster create prod --servers 2 --addresses 192.168.122.11,192.168.122.12");
    await site.sh("osctl cluster render");
    await Promise.all(SERVERS.map((name) => site.boot(name)));
  });
  afterAll(async () => await site?.[Symbol.asyncDispose]());
  keepEvidenceOfFailures("mtls-refusals", () => site);

  it("a relay, which gets neither the CA nor a token", async () => {
    using relay = await startRelay(serverOf("m1"));
    expect((await site.try(`osctl cluster bootstrap ${trust.formatAddress(relay.address)}`)).stderr).toContain(
      "Nothing was sent",
    );
    await site.sh("osctl cluster bootstrap");
    const token = await tokenOf("osctl user add ann --role admin");
    await writeFile(site.work.join("ann.token"), trust.formatToken({ ...token, servers: [relay.address] }));
    expect(await site.try("osctl login ann.token", "ann")).toMatchObject({ code: 1 });
    expect(relay.seen()).toContain("hello");
    for (const secret of [token.secret, "PRIVATE KEY"]) expect(relay.seen()).not.toContain(secret);
  });

  it("a token that is used twice at once, after its end, or for another name", async () => {
    const late = await tokenOf("osctl token --for 1ms");
    const [token, named] = [await tokenOf("osctl token"), await tokenOf("osctl token --name w9")];
    const answers = await Promise.all(
      SERVERS.map((server, i) => ask(server, { name: `w${i}`, isMachine: true, token })),
    );
    expect(answers.map(({ kind }) => String(kind)).sort()).toEqual(["certificate", "refused"]);
    for (const one of [late, named])
      expect(await ask("m1", { name: "w5", isMachine: true, token: one })).toMatchObject({ kind: "refused" });
  });

  it("a role, an address and the CA's key that a worker asks for", async () => {
    const wishes = { role: "server", hosts: ["10.9.9.9"], caKeys: true };
    const answer = await ask("m2", { name: "w6", isMachine: true, token: await tokenOf("osctl token"), ...wishes });
    expect(answer).toMatchObject({ kind: "certificate", role: "worker", caKeys: [] });
    const { certificate } = answer["issued"] as { certificate: string };
    expect(new X509Certificate(certificate).checkIP("10.9.9.9")).toBeUndefined();
  });

  it("guessed tokens, and admits a known one meanwhile", async () => {
    const token = await tokenOf("osctl token");
    const guess = async () => {
      const kinds = [];
      for (let i = 0; i < GUESSES / 20; i++)
        kinds.push(
          (await ask("m2", { name: "w7", isMachine: true, token: { id: token.id, secret: trust.newSecret().secret } }))[
            "kind"
          ],
        );
      return kinds;
    };
    const startedMs = performance.now();
    const before = await linesOf(/refused a call/);
    const guesses = Promise.all(Array.from({ length: 20 }, guess));
    expect(await ask("m2", { name: "w8", isMachine: true, token })).toMatchObject({ kind: "certificate" });
    expect((await guesses).flat()).not.toContain("certificate");
    const logged = (await linesOf(/refused a call/)).length - before.length;
    // Each further minute adds two lines: its first refusal, and the number of the others.
    const minutes = Math.floor((performance.now() - startedMs) / 60_000);
    expect(logged).toBeLessThan(8 + 2 * minutes);
  });

  it("a user of a machine itself, on loopback", async () => {
    const urls = [2379, 2380, 49153].flatMap((port) =>
      ["http", "https"].map((scheme) => `${scheme}://127.0.0.1:${port}/version`),
    );
    const codes = await site.on(
      "m1",
      `for url in ${urls.join(" ")}; do ${AS_NOBODY} curl -ks -o /dev/null -w '%{http_code} ' $url || true; done`,
    );
    expect(codes).toBe("000 ".repeat(urls.length));
  });

  it("a request that is too large", async () => {
    const key = trust.newPrivateKey();
    for (const path of [trust.CERTIFICATE_PATH, callPath("hello")]) {
      const probe = { ...serverOf("m2"), method: "POST", path, body: "x".repeat(trust.REQUEST_BYTES_MAX + 1) };
      expect(await statusOf(probe, { key, cert: trust.bareCertificate("new", key) })).toBe(413);
    }
  });

  it.each([
    [2379, "etcd"],
    [2380, "etcd"],
    [49153, "fleetd"],
  ])("idle and malformed connections to port %d, and serves the others", async (port, unit) => {
    const { host } = serverOf("m2");
    await using client = new EtcdClient({ endpoints: [`https://${host}:2379`], tls: site.filesOf() });
    const measure = async () => {
      const times = [];
      for (let i = 0; i < 300; i++) {
        const startMs = performance.now();
        await client.get("key");
        times.push(performance.now() - startMs);
      }
      const script = `cd /proc/$(systemctl show -P MainPID ${unit}); ls fd | wc -l; grep VmRSS status | tr -dc 0-9`;
      const [descriptors = 0, kB = 0] = (await site.on("m2", script)).split("\n").map(Number);
      return { descriptors, MB: Math.round(kB / 1_000), p99Ms: times.sort((a, b) => b - a)[3]?.toFixed(1) };
    };
    await measure();
    const [calm, before] = [await measure(), await linesOf(/"warn"/)];
    using idle = new DisposableStack();
    const open = async (n: number) => {
      const socket = idle.adopt(connect(port, host), (one) => one.destroy());
      await once(socket.on("error", () => {}).resume(), "connect");
      socket.write(STARTS[n % STARTS.length] ?? "", "latin1");
    };
    for (let i = 0; i < IDLE; i += 100) await Promise.all(Array.from({ length: 100 }, (_, n) => open(n)));
    await site.sh(`etcdctl --endpoints https://${host}:2379 put a b; osctl services -n m2`);
    const flooded = await measure();
    site.timeline.add(unit, `before: ${JSON.stringify(calm)}; with ${IDLE} connections: ${JSON.stringify(flooded)}`);
    expect(flooded.descriptors).toBeLessThan(2_200);
    expect(flooded.MB - calm.MB).toBeLessThan(250);
    expect((await linesOf(/"warn"/)).length - before.length).toBeLessThan(20);
  });
});
