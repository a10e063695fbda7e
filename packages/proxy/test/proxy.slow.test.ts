import { once } from "node:events";
import { rename, writeFile } from "node:fs/promises";
import { connect as connectHttp2 } from "node:http2";
import { type AddressInfo, connect, type Socket } from "node:net";
import { text } from "node:stream/consumers";
import { connect as connectTls } from "node:tls";
import { run } from "@keelson/host/command";
import { debianTree, tempDir } from "@keelson/testkit";
import fc from "fast-check";
import { afterAll, afterEach, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { haproxyFiles, haproxyState } from "../src/core/haproxy-state.ts";
import { CAPACITY } from "../src/core/limits.ts";
import { nameFiles } from "../src/core/names.ts";
import { tables } from "../src/core/testing.ts";
import { Haproxy } from "../src/haproxy.ts";
import { SCRIPT_FILES } from "../src/lua/scripts.ts";
import { describeDegradation } from "./degradation.ts";
import { describeHaproxyHolds, describeHolds } from "./holds.ts";
import { describeHostRules } from "./host-rules.ts";
import { embeddedLab, haproxyLab, inTree, KEYS, type Lab, type LabMachine, selfSigned } from "./lab.ts";
import { describeLocalHop } from "./local-hop.ts";
import { describeOverload } from "./overload.ts";
import { ADDRESS, answers, ask, send, serviceOn, startReplica, tableOn } from "./traffic.ts";

/** Starts replica 1 on the first machine and replica 2 on the second. */
async function deploy([m1, m2]: Lab) {
  const [a, b] = [await startReplica(m1, "a"), await startReplica(m2, "b")];
  for (const machine of [m2, m1]) await machine.proxy.apply(tableOn(machine, [a, b]), KEYS);
  await expect.poll(() => answers(m2)).toEqual(["a", "b"]);
  return { m1, m2, a, b };
}

function useLab(open: (parts: AsyncDisposableStack) => Promise<Lab>): () => Lab {
  const parts = new AsyncDisposableStack();
  let lab: Lab;
  beforeAll(async () => void (lab = await open(parts)));
  afterEach(({ task }) => {
    if (task.result?.state === "fail")
      for (const { readLog } of lab) process.stdout.write(`${readLog?.().slice(-3_000) ?? ""}\n`);
  });
  afterAll(() => parts.disposeAsync());
  return () => lab;
}

/** What every implementation of the port `Proxy` does. */
function proxyContract(lab: () => Lab): void {
  describeHolds(lab);
  describeDegradation(lab);

  it("balances over the machines, and replaces a client's X-Forwarded-For", async () => {
    const { m1, b } = await deploy(lab());
    expect(
      await answers(m1, { method: "POST", headers: { host: "Shop.Example.:80", "x-forwarded-for": "192.0.2.1" } }),
    ).toEqual(["a", "b"]);
    expect(b.seen.at(-1)?.headers).toMatchObject({ "x-forwarded-for": "127.0.0.1", "x-forwarded-proto": "http" });
  });

  it("counts the requests of a draining replica, and serves callers with an old table elsewhere", async () => {
    const { m1, m2, a, b } = await deploy(lab());
    await m1.proxy.apply(tableOn(m1, [a, b]), KEYS);
    const slow = [ask(m1, { path: "/slow" }), ask(m1, { path: "/slow" })];
    await expect.poll(() => [a.held.length, b.held.length]).toEqual([1, 1]);
    await m2.proxy.apply(tableOn(m2, [a]), KEYS);
    expect(await answers(m1, { method: "POST" })).toEqual(["a"]);
    expect(await m2.proxy.sessions("web", 2, ["h0", "all"])).toBe(1);
    for (const response of [...a.held, ...b.held]) response.end("late");
    expect(await Promise.all(slow)).toEqual(["late", "late"]);
    await expect.poll(() => m2.proxy.sessions("web", 2, ["h0", "all"])).toBe(0);
  });

  it("loses no POST to a replica that has crashed, without a new table", async () => {
    const { m1, b } = await deploy(lab());
    b.stop();
    expect(await answers(m1, { method: "POST" })).toEqual(["a"]);
  });

  it("repeats a GET that a replica drops, but never a POST", async () => {
    const { m1, a, b } = await deploy(lab());
    expect(await answers(m1, { path: "/crash-b" })).toEqual(["a"]);
    expect(await answers(m1, { method: "POST", path: "/crash-b" })).toContain("502");
    expect([...a.seen, ...b.seen].filter(({ method }) => method === "POST")).toHaveLength(8);
  });

  it.each([
    ["/crash", "502", 2],
    ["/status-502", "502", 1],
    ["/status-503", "503", 1],
  ])("answers GET %s with %s after it has reached %i replicas", async (path, status, count) => {
    const { m1, m2, a, b } = await deploy(lab());
    const all = [a, b, await startReplica(m1, "c")];
    await m1.proxy.apply(tableOn(m1, all), KEYS);
    // In the second round, m2 passes its requests on.
    for (const known of [all, [a]]) {
      await m2.proxy.apply(tableOn(m2, known), KEYS);
      // Fills the connection pools, also those of retries.
      await answers(m1, { path: "/crash-b" });
      expect(await answers(m1, { path })).toEqual([status]);
      expect(all.flatMap(({ seen }) => seen.splice(0)).filter(({ url }) => url === path)).toHaveLength(8 * count);
    }
  });

  it("retries a GET on several machines that refuse the connection", async () => {
    const { m1, m2, a, b } = await deploy(lab());
    const gone = { ...b, machine: { ...m2, peer: { ...m2.peer, port: 1 } } };
    await m1.proxy.apply(tableOn(m1, [a, gone, gone]), KEYS);
    expect(await answers(m1)).toEqual(["a"]);
  });

  it.each(["GET", "POST"])("ends a %s when its client leaves, and does not retry it", async (method) => {
    const { m1, a, b } = await deploy(lab());
    const leave = new AbortController();
    const sent = [1, 2].map(() => ask(m1, { method, path: "/slow", signal: leave.signal }));
    const closed = () => [...a.held, ...b.held].map((response) => response.closed);
    await expect.poll(closed).toEqual([false, false]);
    leave.abort();
    await Promise.all(sent);
    await expect.poll(closed).toEqual([true, true]);
  });

  it("ends a request that two machines pass to each other", async () => {
    const { m1, m2, a, b } = await deploy(lab());
    await m1.proxy.apply(tableOn(m1, [undefined, b]), KEYS);
    await m2.proxy.apply(tableOn(m2, [a]), KEYS);
    expect(await ask(m1, { method: "POST" })).toMatch(/^50[23]$/);
  });

  it("routes by the longest prefix of whole segments, and by wildcards", async () => {
    const { m1, a } = await deploy(lab());
    const api = serviceOn(m1, [await startReplica(m1, "api")], "my_api-h0", "240.1.2.0");
    const hosts = [
      { host: "shop.example", prefix: "", service: "web" },
      { host: "shop.example", prefix: "/api", service: api.name },
      { host: "*.example", prefix: "", service: api.name },
    ];
    for (const count of [1, 3])
      await m1.proxy.apply(
        { ...tableOn(m1, [a], { hosts: hosts.slice(0, count) }), services: [serviceOn(m1, [a]), api] },
        KEYS,
      );
    const at = (host: string, path: string) => ask(m1, { path, headers: { host } });
    expect(
      await Promise.all(["/api", "/api/x", "/api?x", "/apix", "/"].map((path) => at("shop.example", path))),
    ).toEqual(["api", "api", "api", "a", "a"]);
    expect(await Promise.all(["x.example", "x.y.example", "example"].map((host) => at(host, "/")))).toEqual([
      "api",
      "404",
      "404",
    ]);
  });

  it("fails /.fleet/ready on a cordoned machine, and serves on", async () => {
    const { m1, a } = await deploy(lab());
    expect(await ask(m1, { path: "/.fleet/ready" })).toBe("");
    await m1.proxy.apply(tableOn(m1, [a], { isReady: false }), KEYS);
    expect([await ask(m1, { path: "/.fleet/ready" }), await ask(m1)]).toEqual(["503", "a"]);
  });
}

describe("the embedded proxy", () => {
  const lab = useLab(embeddedLab);
  proxyContract(lab);

  it("refuses a service that inherits an access list, because it cannot enforce one", async () => {
    const { m1, a } = await deploy(lab());
    const closed = { host: "shop.example", prefix: "", service: "other", allowedClients: ["192.0.2.1"] };
    const askWith = async (lifts?: ["allowedClients"]) => {
      const hosts = [closed, { host: "shop.example", prefix: "/api", service: "web", lifts }];
      await m1.proxy.apply(tableOn(m1, [a], { hosts }), KEYS);
      return await ask(m1, { path: "/api" });
    };
    expect([await askWith(), await askWith(["allowedClients"])]).toEqual(["501", "a"]);
  });
});

for (const suite of ["bookworm", "trixie"] as const) {
  const tree =
    process.getuid?.() === 0
      ? await debianTree(["base-files", "dnsmasq-base", "haproxy", "nftables"], suite)
      : ({ ok: false, reason: "network namespaces need root" } as const);
  if (!tree.ok) process.stdout.write(`skipped: HAProxy of ${suite}: ${tree.reason}\n`);
  const root = tree.ok ? tree.dir : "";

  describe.skipIf(!tree.ok)(`HAProxy of ${suite}`, () => {
    const lab = useLab((parts) => haproxyLab(parts, root));
    const reloads = async ({ options }: LabMachine) =>
      /master +(\d+)/.exec(await text(connect(`${options?.directory}/master.sock`).end("show proc\n")))?.[1];

    it("accepts the files of every valid table, as dnsmasq does", async () => {
      await using directory = await tempDir("proxy");
      const { pem } = selfSigned("any.example");
      const property = fc.asyncProperty(tables, fc.boolean(), async (table, hasTls) => {
        const certificates = Object.fromEntries(
          hasTls ? (table.ingress?.hosts ?? []).map(({ host }) => [host, pem]) : [],
        );
        const state = haproxyState(
          table,
          { ...KEYS, certificates },
          { directory: directory.path, threads: 1, hasIpv6: true, takenPorts: [] },
        );
        for (const [name, content] of [...SCRIPT_FILES, ...haproxyFiles(state), ...nameFiles(table, directory.path)])
          await writeFile(directory.join(name), content);
        await run(inTree(root, directory.path, "haproxy", "-c", "-dW", "-f", directory.join("haproxy.cfg")));
      });
      await fc.assert(property, { numRuns: 40, endOnFailure: true });
      await run(inTree(root, directory.path, "dnsmasq", "--test", `--conf-file=${directory.join("dnsmasq.conf")}`));
    });

    proxyContract(lab);
    describeHaproxyHolds(lab);
    describeHostRules(lab);
    describeLocalHop(lab);
    describeOverload(lab);

    it("carries HTTP, any TCP port, and the names of replicas, for the projects that may call", async () => {
      const { m1, b } = await deploy(lab());
      const table = { ...tableOn(m1, [undefined, b]), subnets: { "10.9.0.0/24": "blog" } };
      await m1.proxy.apply(table, KEYS);
      const call = (from?: string) =>
        Promise.all(
          [
            m1.connect(8080, ADDRESS, from),
            m1.connect(b.port, ADDRESS, from),
            m1.connect(b.port, "240.1.1.2", from),
          ].map((socket) => send(socket)),
        );
      expect(await call()).toEqual(["b", "b", "b"]);
      expect(await call("10.9.0.1")).toEqual(["closed", "closed", "closed"]);
      await m1.proxy.apply(
        { ...table, services: table.services.map((service) => ({ ...service, callers: ["blog"] })) },
        KEYS,
      );
      expect(await call("10.9.0.1")).toEqual(["b", "b", "b"]);
    });

    it("carries a call to another machine only if the caller shares a network with the service", async () => {
      const { m1, b } = await deploy(lab());
      const services = [{ ...serviceOn(m1, [undefined, b]), callers: [], networks: [{ name: "shop_back" }] }];
      const callWith = async (...groups: { networks: string[]; addresses: string[] }[]) => {
        const separated = {
          subnets: { "10.9.0.0/24": "shop" },
          groups: groups.map((one) => ({ ...one, project: "shop" })),
        };
        await m1.proxy.apply({ ...tableOn(m1, [undefined, b]), services, ...separated }, KEYS);
        const sockets = [m1.connect(8080, ADDRESS, "10.9.0.1"), m1.connect(b.port, "240.1.1.2", "10.9.0.1")];
        return await Promise.all(sockets.map((socket) => send(socket)));
      };
      const [caller, other] = [{ addresses: ["10.9.0.1"] }, { addresses: ["10.9.0.9"] }];
      const [front, back] = [{ networks: ["shop_front"] }, { networks: ["shop_back"] }];
      expect(await callWith({ ...caller, ...back }, { ...other, ...front })).toEqual(["b", "b"]);
      expect(await callWith({ ...caller, ...front }, { ...other, ...back })).toEqual(["closed", "closed"]);
      expect(await callWith({ ...other, ...back })).toEqual(["closed", "closed"]);
    });

    it("delivers what a TCP client has sent before it closed its half of the connection", async () => {
      const { m1, b } = await deploy(lab());
      await m1.proxy.apply(tableOn(m1, [undefined, b]), KEYS);
      for (const address of [ADDRESS, "240.1.1.2"])
        (await m1.connect(b.port, address)).end("GET /last-words HTTP/1.0\r\n\r\n").resume();
      await expect.poll(() => b.seen.filter(({ url }) => url === "/last-words").length).toBe(2);
    });

    it("takes an unhealthy replica out and in again by itself", async () => {
      const { m1, b } = await deploy(lab());
      b.state.healthStatus = 500;
      await expect.poll(() => answers(m1)).toEqual(["a"]);
      b.state.healthStatus = 200;
      await expect.poll(() => answers(m1)).toEqual(["a", "b"]);
    });

    it("tolerates as many failed checks as the service allows", async () => {
      const { m1, a } = await deploy(lab());
      const healthCheck = { intervalMs: 100, timeoutMs: 20_000, retries: 12 };
      await m1.proxy.apply({ ...tableOn(m1, [a]), services: [{ ...serviceOn(m1, [a]), healthCheck }] }, KEYS);
      a.state.checks = 0;
      await expect.poll(() => a.state.checks).toBeGreaterThan(2);
      Object.assign(a.state, { healthStatus: 500, checks: 0 });
      await expect.poll(() => ask(m1, { method: "POST" })).toBe("503");
      expect(a.state.checks).toBeGreaterThanOrEqual(12);
    });

    it("does not wait for a long check interval after a refused connection", async () => {
      const { m1, a } = await deploy(lab());
      const healthCheck = { intervalMs: 300_000, timeoutMs: 5_000, retries: 3 };
      // The new worker makes its first check at once.
      a.state.checks = 0;
      await m1.proxy.apply({ ...tableOn(m1, [a]), services: [{ ...serviceOn(m1, [a]), healthCheck }] }, KEYS);
      await expect.poll(() => a.state.checks).toBeGreaterThan(0);
      a.stop();
      await expect.poll(() => ask(m1, { method: "POST" })).toBe("503");
      await startReplica(m1, "restarted", a.port);
      await expect.poll(() => ask(m1)).toBe("restarted");
    });

    it("reloads neither for other replicas nor for another fleetd", async () => {
      const before = await reloads((await deploy(lab())).m1);
      const { m1, a, b } = await deploy(lab());
      if (m1.options !== undefined) await new Haproxy(m1.options).apply(tableOn(m1, [a, b]), KEYS);
      expect(await reloads(m1)).toBe(before);
    });

    it("keeps upgraded and idle connections through a reload, and counts them", async () => {
      const { m1, m2, a, b } = await deploy(lab());
      await m1.proxy.apply(tableOn(m1, [a]), KEYS);
      const [socket, idle] = [await m1.connect(80), await m1.connect(8080, ADDRESS)];
      const exchange = async (to: Socket, data: string) => to.write(data) && String(await once(to, "data"));
      const post = "POST / HTTP/1.1\r\nHost: shop.example\r\nContent-Length: 0\r\n\r\n";
      expect(
        await exchange(socket, "GET / HTTP/1.1\r\nHost: shop.example\r\nConnection: upgrade\r\nUpgrade: echo\r\n\r\n"),
      ).toContain(" 101 ");
      expect(await exchange(idle, post)).toMatch(/a$/);
      const listeners = [
        { port: 2525, service: "web", target: b.port },
        { port: 2526, service: "web", target: 8080 },
      ];
      await m2.proxy.apply(tableOn(m2, [undefined, b]), KEYS);
      for (const first of [a, undefined]) await m1.proxy.apply(tableOn(m1, [first, b], { listeners }), KEYS);
      expect([await send(m1.connect(2525)), await send(m1.connect(2526))]).toEqual(["b", "b"]);
      expect(await exchange(socket, "ping")).toBe("ping");
      expect(await exchange(idle, post)).toMatch(/b$/);
      expect(await m1.proxy.sessions("web", 1, ["h0"])).toBe(1);
      for (const each of [socket, idle]) each.destroy();
    });

    it("reports a port that is taken, and binds it once it is free", async () => {
      const { m1, a } = await deploy(lab());
      const other = await m1.listen(2000);
      const apply = async () =>
        (await m1.proxy.apply(tableOn(m1, [a], { listeners: [{ port: 2000, service: "web", target: 8080 }] }), KEYS))
          .takenPorts;
      expect([await apply(), await ask(m1)]).toEqual([[2000], "a"]);
      other.close();
      expect([await apply(), await apply(), await send(m1.connect(2000))]).toEqual([[], [], "a"]);
    });

    it("keeps its own ports while the master does not answer, as during a reload by hand", async () => {
      const { m1, a, b } = await deploy(lab());
      const directory = m1.options?.directory ?? "";
      const [socket, hidden] = [`${directory}/master.sock`, `${directory}/hidden.sock`];
      await rename(socket, hidden);
      const proxy = new Haproxy({ ...m1.options, directory, start: () => rename(hidden, socket) });
      expect((await proxy.apply(tableOn(m1, [a, b]), KEYS)).takenPorts).toEqual([]);
    });

    it("serves HTTP/2 over TLS, redirects to it, and answers ACME's challenges", async () => {
      const { m1, a } = await deploy(lab());
      const { pem, certificate: ca } = selfSigned("shop.example");
      const thumbprint = "t".repeat(43);
      await m1.proxy.apply(tableOn(m1, [a], { thumbprint, trusted: ["10.9.0.0/24"] }), {
        ...KEYS,
        certificates: { "shop.example": pem },
      });
      const socket = await m1.connect(443);
      const session = connectHttp2("https://shop.example", {
        createConnection: () => connectTls({ socket, ca, servername: "shop.example", ALPNProtocols: ["h2"] }),
      });
      expect(await text(session.request({ ":path": "/x" }))).toBe("a");
      session.close();
      expect(a.seen.at(-1)).toMatchObject({ url: "/x", headers: { "x-forwarded-proto": "https" } });
      expect(await ask(m1, { path: "/.well-known/acme-challenge/token" })).toBe(`token.${thumbprint}`);
      const headers = { host: "shop.example", "x-forwarded-proto": "https", "x-forwarded-for": "192.0.2.1" };
      expect([await ask(m1, { headers }), await send(m1.connect(80, "10.9.0.1"), { headers })]).toEqual(["308", "a"]);
      expect(a.seen.at(-1)?.headers["x-forwarded-for"]).toBe("192.0.2.1, 10.9.0.1");
    });

    it("keeps the last connections of the ingress from a service that hangs", async () => {
      const { m1, a } = await deploy(lab());
      const api = serviceOn(m1, [await startReplica(m1, "api")], "api", "240.1.2.0");
      const hosts = ["web", "api"].map((service) => ({ host: `${service}.example`, prefix: "", service }));
      await m1.proxy.apply({ ...tableOn(m1, [a], { hosts }), services: [serviceOn(m1, [a]), api] }, KEYS);
      const sockets = await Promise.all(Array.from({ length: CAPACITY.ingress - 100 }, () => m1.connect(80)));
      onTestFinished(() => {
        for (const socket of sockets) socket.resetAndDestroy();
      });
      const refused: string[] = [];
      for (let i = 0; i < 120; i++)
        void ask(m1, { method: "POST", path: "/slow", headers: { host: "web.example" } }).then((status) =>
          refused.push(status),
        );
      await expect.poll(() => a.held.length + refused.length).toBe(120);
      expect([...new Set(refused), await ask(m1, { headers: { host: "api.example" } })]).toEqual(["503", "api"]);
    });

    it.each([80, 2526])("describes the client on port %i, whatever the client claims", async (port) => {
      const { m1, a } = await deploy(lab());
      const listeners = [{ port: 2526, service: "web", target: 8080 }];
      await m1.proxy.apply(tableOn(m1, [a], { listeners, proxyProtocol: ["10.9.0.0/24"] }), KEYS);
      const host = port === 80 ? "shop.example" : `shop.example:${port}`;
      const claims = ["X-Forwarded-For", "X_Forwarded_For", "X-Forwarded_Host", "X_Real_IP", "Forwarded", "Proxy"];
      const headers = { host, api_key: "kept", ...Object.fromEntries(claims.map((name) => [name, "claimed"])) };
      expect(await send(m1.connect(port), { headers })).toBe("a");
      expect(a.seen.at(-1)?.rawHeaders.join()).not.toContain("claimed");
      expect(a.seen.at(-1)?.headers).toMatchObject({
        api_key: "kept",
        "x-forwarded-for": "127.0.0.1",
        "x-forwarded-host": host,
        "x-forwarded-port": String(port),
      });
      const sendProxied = async (address: string) => {
        const socket = await m1.connect(port, address);
        // In one write, or the proxy may refuse the first line and close the connection before the request is sent.
        socket.write("PROXY TCP4 192.0.2.7 192.0.2.1 1234 80\r\nGET / HTTP/1.0\r\nHost: shop.example\r\n\r\n");
        return (await text(socket)).split(" ")[1];
      };
      expect([await sendProxied("127.0.0.1"), await sendProxied("10.9.0.1")]).toEqual(["400", "200"]);
      expect(a.seen.at(-1)?.headers["x-forwarded-for"]).toBe("192.0.2.7");
    });

    it("passes raw UTF-8 in a URL and many headers, but no other invalid syntax", async () => {
      const { m1, a } = await deploy(lab());
      expect(await ask(m1, { path: "/cookies" })).toMatch(/^[ab]$/);
      // Unlike Node's HTTP server, this one accepts anything, so each 400 is the proxy's.
      const lenient = (await m1.listen(0)).on("connection", (socket) =>
        socket.on("error", () => {}).once("data", () => socket.end("HTTP/1.0 200 OK\r\n\r\n")),
      );
      onTestFinished(() => void lenient.close());
      await m1.proxy.apply(tableOn(m1, [{ ...a, port: (lenient.address() as AddressInfo).port }]), KEYS);
      for (const [head, status] of [
        ["GET /?q=grüße HTTP/1.1", "200"],
        ["GET http://shop.example/ HTTP/1.1", "200"],
        ["GET http://other.example/ HTTP/1.1", "400"],
        ["GET /a#b HTTP/1.1", "400"],
        ["GET / HTTP/11.1", "400"],
        ["GET / HTTP/1.1\r\nContent-Length : 0", "400"],
        ["GET / HTTP/1.1\r\nA\0b: 0", "400"],
      ]) {
        for (const socket of [await m1.connect(80), await m1.connect(8080, ADDRESS)]) {
          socket.write(`${head}\r\nHost: shop.example\r\nConnection: close\r\n\r\n`);
          expect([head, (await text(socket)).split(" ")[1]]).toEqual([head, status]);
        }
      }
    });

    it("logs client, status, host and path of a failed request, but not its query", async () => {
      const { m1 } = await deploy(lab());
      await ask(m1, { path: "/status-?token=503" });
      await expect
        .poll(() => m1.readLog?.())
        .toMatch(/client 127.0.0.1 status 503 ingress .* GET shop.example\/status-$/m);
    });

    it("adds, renews and removes certificates without a reload, and serves the first one without SNI", async () => {
      const { m1, a } = await deploy(lab());
      const counts = new Set<string | undefined>();
      for (const hosts of [["b.example"], ["a.example", "b.example", "*.c.example"], ["*.c.example"], ["b.example"]]) {
        const certificates = Object.fromEntries(hosts.map((host) => [host, selfSigned(host).pem]));
        await m1.proxy.apply(tableOn(m1, [a]), { ...KEYS, certificates });
        counts.add(await reloads(m1));
        for (const host of ["", "a.example", "b.example", "*.c.example"]) {
          const servername = host.replace("*", "any");
          const socket = connectTls({
            socket: await m1.connect(443),
            servername,
            ALPNProtocols: ["h2"],
            rejectUnauthorized: false,
          });
          await once(socket, "secureConnect");
          expect(certificates[host] ?? Object.values(certificates)[0]).toContain(
            String(socket.getPeerX509Certificate()),
          );
          expect(socket.alpnProtocol).toBe("h2");
          socket.destroy();
        }
      }
      expect(counts.size).toBe(1);
    });

    it("leaves challenges to the application while the cluster has no order for its host", async () => {
      const { m1, a } = await deploy(lab());
      const thumbprint = "t".repeat(43);
      const fetchChallenge = async (token: string, ...challengeHosts: string[]) => {
        await m1.proxy.apply(tableOn(m1, [a], { thumbprint, challengeHosts }), KEYS);
        return await ask(m1, { path: `/.well-known/acme-challenge/${token}` });
      };
      expect(await fetchChallenge("token", "shop.example")).toBe(`token.${thumbprint}`);
      expect(await fetchChallenge("token", "other.example")).toBe("a");
      expect(await fetchChallenge("fleet-self-check")).toBe(`fleet-self-check.${thumbprint}`);
    });

    it("serves other machines only with the cluster's key", async () => {
      const { m1 } = await deploy(lab());
      const call = async (pem?: string) => {
        const socket = connectTls({
          socket: await m1.connect(49154, "10.9.0.2"),
          servername: "0-0-web-h0.fleet.internal",
          ca: KEYS.trusted,
          cert: pem,
          key: pem,
        });
        // Node's HTTP client would refuse the socket if the server's part of the handshake had already arrived.
        socket.write("GET / HTTP/1.0\r\n\r\n");
        return (await text(socket).catch(() => "")).split("\r\n\r\n")[1] ?? "closed";
      };
      expect([await call(KEYS.own), await call(), await call(selfSigned("*.fleet.internal").pem)]).toEqual([
        "b",
        "closed",
        "closed",
      ]);
    });
  });
}
