// The controller of certificates against pebble, the test CA of Let's Encrypt. packages/proxy tests how HAProxy answers the challenges.

import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { readFile, writeFile } from "node:fs/promises";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import type { Write } from "@keelson/coordination";
import { MemoryEtcd, MemoryStore } from "@keelson/coordination/testing";
import { Registry, RegistryWriter } from "@keelson/fleet";
import { Loops } from "@keelson/fleet/internal";
import { SystemClock, SystemRandom } from "@keelson/log/system";
import type { Term } from "@keelson/service-records";
import { Contents, Keyring, newKey } from "@keelson/service-records";
import { ServiceView } from "@keelson/service-records/core";
import type { AcmeSettings } from "@keelson/service-records/schemas";
import { freePort, type ProcessHandle, startProcess, TestCa, tempDir, upstreamPackage } from "@keelson/testkit";
import { silentLogger as logger } from "@keelson/types";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { DEFAULT_RETENTION } from "../src/backups/core/retention.ts";
import { setIngress } from "../src/handlers/ingress.ts";
import { proposalOf } from "../src/testing/sim-services.ts";
import { TestCluster } from "../src/testing/test-cluster.ts";
import { writeService } from "../src/testing/write-service.ts";
import { AcmeClient } from "../src/traffic/certificates/acme.ts";
import { parseCertificate } from "../src/traffic/certificates/certificate.ts";
import { maintainCertificates } from "../src/traffic/certificates/controller.ts";
import { certificateEntities } from "../src/traffic/certificates/describe.ts";
import { checkChallenge } from "../src/traffic/certificates/self-check.ts";

const pebble = await upstreamPackage("pebble", "trixie");
if (!pebble.ok) process.stdout.write(`skipped: ACME: ${pebble.reason}\n`);

const HOST = "shop.example";
const HOUR_MS = 3_600_000;
const EAB_KEY = randomBytes(32).toString("base64url");

const stack = new AsyncDisposableStack();
/** The web server to which all names resolve. Without a thumbprint, it is not the cluster's. */
const web = { port: 0, thumbprint: "" };
let ca: ProcessHandle;
let acme: AcmeSettings;

const countLogged = (text: string) => ca.lines().filter((line) => line.text.includes(text)).length;

async function startPebble(): Promise<void> {
  if (!pebble.ok) return;
  const work = stack.use(await tempDir("acme"));
  const server = stack.use(
    createServer(({ url = "" }, response) => response.end(`${url.split("/").at(-1)}.${web.thumbprint}`)),
  );
  await once(server.listen(0, "127.0.0.1"), "listening");
  web.port = (server.address() as AddressInfo).port;
  const [port, dnsPort, controlPort] = [await freePort(), await freePort(), await freePort()];
  const unused = ["-http01=", "-https01=", "-tlsalpn01=", "-doh=", "-defaultIPv6="];
  const dns = stack.use(
    startProcess(pebble.binary("pebble-challtestsrv"), [
      `-dns01=127.0.0.1:${dnsPort}`,
      `-management=127.0.0.1:${controlPort}`,
      ...unused,
    ]),
  );
  const authority = new TestCa(work.path);
  const { certFile, keyFile } = authority.issue("pebble", { hosts: ["127.0.0.1"] });
  const config = {
    listenAddress: `127.0.0.1:${port}`,
    certificate: certFile,
    privateKey: keyFile,
    httpPort: web.port,
    externalAccountBindingRequired: true,
    externalAccountMACKeys: { customer: EAB_KEY },
    retryAfter: { authz: 1, order: 1 },
  };
  await writeFile(work.join("pebble.json"), JSON.stringify({ pebble: config }));
  const argv = ["-strict", "-config", work.join("pebble.json"), "-dnsserver", `127.0.0.1:${dnsPort}`];
  ca = stack.use(startProcess(pebble.binary("pebble"), argv, { env: { PEBBLE_VA_NOSLEEP: "1" }, linesMax: 100_000 }));
  await Promise.all([ca.waitForPort(port), dns.waitForPort(dnsPort)]);
  acme = {
    directory: `https://127.0.0.1:${port}/dir`,
    ca: await readFile(authority.caFile, "utf8"),
    eab: { keyId: "customer", secret: "eab" },
  };
}

/** Starts a controller with an ACME account, on a store in memory. */
async function startCluster() {
  const [clock, stop] = [new SystemClock(), new AbortController()];
  onTestFinished(() => stop.abort());
  const state = { aheadMs: 0, refusals: 0, refusesWrite: (_value: string) => false };
  clock.wallMs = () => Date.now() + state.aheadMs;
  const store = new MemoryStore(new MemoryEtcd(clock));
  const registry = new Registry({ store, clock, random: new SystemRandom(), logger });
  void registry.run(stop.signal);
  await registry.loaded(stop.signal);
  const [view, writer, identity] = [new ServiceView(registry), new RegistryWriter(registry), await newKey()];
  const shared = { view, writer, identity, machineId: "m1" };
  const keyring = new Keyring({ ...shared, isHolder: true, membership: () => undefined, saveIdentity: async () => {} });
  const contents = new Contents({ ...shared, store, keyring });
  const parts = { ...shared, registry, keyring, contents, clock, logger, loops: new Loops(clock, logger) };
  const commit: Term["commit"] = async (conditions, writes) => {
    if (writes.some((one) => one.type === "put" && state.refusesWrite(one.value))) {
      state.refusals++;
      throw new Error("etcdserver: mvcc: database space exceeded");
    }
    const { isCommitted } = await store.commit(conditions, writes);
    await registry.sync();
    return isCommitted;
  };
  const write = (one: Write) => commit([], [one]);
  await write(view.put("secret", "eab", { content: await contents.add(`${EAB_KEY}\n`), updatedMs: 0 }));
  await write(view.put("holder", "m1", { recipient: identity.recipient, version: "0.5.0" }));
  await setIngress(parts, { acme });
  const check = (_host: string, thumbprint: string) => checkChallenge(`127.0.0.1:${web.port}`, thumbprint);
  void maintainCertificates(parts, { signal: stop.signal, commit }, check);
  await expect.poll(() => view.single("acme-account")).toBeDefined();
  const { thumbprint = "", content = "" } = view.single("acme-account") ?? {};
  web.thumbprint = thumbprint;
  const proxy = { recipient: identity.recipient, isEmbedded: false, isAnnounced: true, thumbprint };
  await write({ type: "put", key: view.keys.state("proxy", "m1"), value: JSON.stringify(proxy) });
  const deploy = (certificate?: string) => {
    const proposal = proposalOf({ version: 1, hosts: [{ host: HOST, prefix: "" }], certificate });
    const planned = new TestCluster();
    planned.deploy(proposal);
    return write(writeService(view, planned.read()));
  };
  const record = () => view.get("certificate", HOST);
  /** Waits for a certificate other than `previous`, and returns its content. */
  const awaitIssued = async (previous = "") => {
    await expect.poll(() => record()?.issued?.content ?? previous).not.toBe(previous);
    return record()?.issued?.content ?? "";
  };
  const client = stack.use(new AcmeClient(acme, { key: String(await contents.read(content)) }, stop.signal));
  return { parts, state, thumbprint, client, write, deploy, record, awaitIssued };
}

describe.skipIf(!pebble.ok)("certificates from pebble, which requires an external account", () => {
  beforeAll(startPebble);
  afterAll(() => stack.disposeAsync());

  it("orders one certificate, at whichever step etcd refuses writes", async () => {
    const { state, deploy, record, awaitIssued } = await startCluster();
    const before = countLogged("Issued certificate");
    for (const field of ["order", "url", "issued"]) {
      Object.assign(state, {
        refusals: 0,
        refusesWrite: (value: string) => value.includes(`"${field}":`) || value.includes('"error":'),
      });
      await deploy();
      await expect.poll(() => state.refusals).toBeGreaterThanOrEqual(4);
    }
    state.refusesWrite = () => false;
    await awaitIssued();
    expect([countLogged("Issued certificate") - before, record()?.order]).toEqual([1, undefined]);
  });

  it("orders nothing while the cluster is a copy", async () => {
    const { parts, write, deploy, record, awaitIssued } = await startCluster();
    const [key, state] = [
      { keyId: "", file: "" },
      { backup: {}, offSite: {} },
    ];
    const settings = { createdMs: 0, key, locations: [], retention: DEFAULT_RETENTION, state };
    await write(parts.view.putSingle("backup", { ...settings, isCopy: true }));
    await deploy();
    await expect(setIngress(parts, { renew: [HOST] })).rejects.toThrow("backup resume");
    // The round that removes this record would have begun the order first.
    await write(parts.view.put("certificate", "unused.example", {}));
    await expect.poll(() => parts.view.get("certificate", "unused.example")).toBeUndefined();
    expect(record()).toBeUndefined();
    await write(parts.view.putSingle("backup", settings));
    await awaitIssued();
  });

  it("asks the CA again after a failed validation only when the host routes to the cluster", async () => {
    const { state, thumbprint, deploy, record, awaitIssued } = await startCluster();
    web.thumbprint = "";
    await deploy();
    await expect.poll(() => record()?.error?.validation?.count).toBe(1);
    const orders = countLogged("Added order");
    state.aheadMs += HOUR_MS;
    await expect.poll(() => record()?.error?.message).toMatch(/another server answers.*--renew shop.example/);
    expect([orders > 0, countLogged("Added order")]).toEqual([true, orders]);
    web.thumbprint = thumbprint;
    state.aheadMs += HOUR_MS;
    await awaitIssued();
  });

  it("renews on request and on the CA's advice, and sends a new contact address", async () => {
    const { parts, state, client, deploy, record, awaitIssued } = await startCluster();
    await deploy();
    const first = await awaitIssued();
    await expect(setIngress(parts, { renew: ["other.example"] })).rejects.toThrow("does not order");
    await setIngress(parts, { renew: [HOST] });
    const second = await awaitIssued(first);
    state.aheadMs += 7 * HOUR_MS;
    await expect.poll(() => record()?.issued?.advisedMs).toBeGreaterThan(parts.clock.wallMs());

    const account = await client.logIn();
    await setIngress(parts, { acme: { ...acme, email: "new@shop.example" } });
    await expect.poll(async () => (await client.post(account)).json["contact"]).toEqual(["mailto:new@shop.example"]);

    const { leaf } = parseCertificate(String(await parts.contents.read(second)));
    await client.post(String((await client.get(acme.directory)).json["revokeCert"]), {
      certificate: leaf.raw.toString("base64url"),
    });
    state.aheadMs += 7 * HOUR_MS;
    await awaitIssued(second);
  });

  it("reports when the certificate in a secret expires", async () => {
    const { parts, write, deploy } = await startCluster();
    await using work = await tempDir("acme");
    const { certFile, keyFile } = new TestCa(work.path).issue("own", { hosts: [HOST] });
    const pem = (await readFile(certFile, "utf8")) + (await readFile(keyFile, "utf8"));
    await write(parts.view.put("secret", "tls", { content: await parts.contents.add(pem), updatedMs: 0 }));
    await deploy("tls");
    await expect
      .poll(() => certificateEntities(parts.view))
      .toMatchObject([{ host: HOST, untilMs: parseCertificate(pem).leaf.validToDate.getTime() }]);
  });
});
