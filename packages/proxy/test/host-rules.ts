// Tests of what HAProxy does with requests before it passes them on.
import { once } from "node:events";
import { type IncomingMessage, type OutgoingHttpHeaders, request } from "node:http";
import { connect, createServer, type ServerHttp2Stream } from "node:http2";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";
import { scaled } from "@keelson/testkit";
import { describe, expect, it, onTestFinished } from "vitest";
import type { HostRule, Ingress } from "../src/core/table.ts";
import { KEYS, type Lab, type LabMachine } from "./lab.ts";
import { applyService, ask, type Replica, startReplica, tableOn } from "./traffic.ts";

/** Each password is the name of its user, followed by " pässword:of more than 16 bytes". */
const LOGINS = [
  { user: "bcrypt", hash: "$2y$05$abcdefghijklmnopqrstuuCEDOIjH35n8VT0kSffTaw4dzZFwFl1S" },
  { user: "apr1", hash: "$apr1$nc267aHX$2Pk4QC8ovc491bQtPvlQI." },
  { user: "sha1", hash: "{SHA}kl4BdiSvx+47/7osU08SV/gZiOo=" },
  {
    user: "sha512",
    hash: "$6$saltsalt$Rcvxk07awZ7aeWP7xsmYvkMT0aykuJ5xkiIrTXfRDIqNzRttFMwIvYjAJDO1HIbtQPiwky.ly3ZEZrY9DaLqA1",
  },
] as const;
const [, STAFF, OWNER] = LOGINS;
/** Has the highest permitted cost, and matches no password. */
const EXPENSIVE = { user: "expensive", hash: LOGINS[0].hash.replace("$05$", () => "$12$") };

const authorize = (user: string, password = `${user} pässword:of more than 16 bytes`) => ({
  authorization: `Basic ${Buffer.from(`${user}:${password}`).toString("base64")}`,
});

async function get(machine: LabMachine, path: string, headers: OutgoingHttpHeaders = {}, from?: string) {
  const socket = await machine.connect(80, "127.0.0.1", from);
  const outgoing = request({
    path,
    headers: { host: "shop.example", ...headers },
    createConnection: () => socket,
  }).end();
  const [response] = (await once(outgoing, "response")) as [IncomingMessage];
  return { status: response.statusCode, headers: response.headers, body: await text(response) };
}

export function describeHostRules(lab: () => Lab): void {
  /** Runs a replica on the second machine, and gives the first one some rules. */
  async function deploy(rules: readonly Partial<HostRule>[], ingress: Partial<Ingress> = {}) {
    const [m1, m2] = lab();
    const replica = await startReplica(m2, "a");
    await applyService([m2, m1], [replica]);
    await expect.poll(() => ask(m1)).toBe("a");
    const hosts = rules.map((rule) => ({ host: "shop.example", prefix: "", service: "web", ...rule }));
    await m1.proxy.apply(tableOn(m1, [replica], { hosts, ...ingress }), KEYS);
    const statusOf = async (...args: [path: string, headers?: OutgoingHttpHeaders, from?: string]) =>
      (await get(m1, ...args)).status;
    return { m1, replica, statusOf };
  }

  describe("rules of the ingress", () => {
    it("redirects with the rest of the path and the query", async () => {
      const redirect = { to: "https://shop.example/n%20ew", status: 301 };
      const { m1 } = await deploy([{}, { prefix: "/old", redirect }, { host: "*.shop.example", redirect }]);
      expect(await get(m1, "/old/a?b=%2F")).toMatchObject({
        status: 301,
        headers: { location: `${redirect.to}/a?b=%2F` },
      });
      expect((await get(m1, "/old")).headers.location).toBe(redirect.to);
      expect((await get(m1, "/x", { host: "www.shop.example" })).headers.location).toBe(`${redirect.to}/x`);
      expect((await get(m1, "/older")).body).toBe("a");
    });

    it("strips the longest prefix, and tells the application", async () => {
      const { m1, replica } = await deploy([{ stripPrefixes: ["/api/v1", "/api"] }]);
      for (const path of ["/api", "/api/?q", "/api/v1/users?q", "/apiary"]) await get(m1, path);
      const seen = replica.seen.slice(-4);
      expect(seen.map(({ url, headers }) => [url, headers["x-forwarded-prefix"]])).toEqual([
        ["/", "/api"],
        ["/?q", "/api"],
        ["/users?q", "/api/v1"],
        ["/apiary", undefined],
      ]);
    });

    it("checks passwords in each format of htpasswd, for each rule alone", async () => {
      const { m1, statusOf } = await deploy([
        { logins: LOGINS },
        { host: "other.example", logins: LOGINS.slice(0, 1) },
      ]);
      expect(await get(m1, "/")).toMatchObject({
        status: 401,
        headers: { "www-authenticate": 'Basic realm="Restricted"' },
      });
      for (const { user } of LOGINS)
        expect(
          [
            await statusOf("/", authorize(user)),
            await statusOf("/", authorize(user, "wrong")),
            await statusOf("/", authorize(user)),
          ],
          `for ${user}`,
        ).toEqual([200, 401, 200]);
      expect(await statusOf("/", { ...authorize("apr1"), host: "other.example" })).toBe(401);
    });

    it("slows down a client that guesses, but not one that is logged in", async () => {
      const { statusOf } = await deploy([{ logins: LOGINS }]);
      expect(await statusOf("/", authorize("bcrypt"), "127.0.0.8")).toBe(200);
      let guess = 0;
      await expect
        .poll(() => statusOf("/", authorize("bcrypt", String(guess++)), "127.0.0.8"), { interval: 1 })
        .toBe(429);
      expect([await statusOf("/", authorize("bcrypt"), "127.0.0.8"), await statusOf("/", authorize("apr1"))]).toEqual([
        200, 200,
      ]);
    });

    it("stops hashing when many clients guess, but serves those that are logged in", async () => {
      const { statusOf } = await deploy([{ logins: [...LOGINS, EXPENSIVE] }]);
      expect(await statusOf("/", authorize("bcrypt"))).toBe(200);
      // Each address guesses only once, so the limit per client does not apply.
      const statuses = await Promise.all(
        Array.from({ length: 100 }, (_, i) => statusOf("/", authorize(EXPENSIVE.user), `127.0.1.${i + 1}`)),
      );
      expect(new Set(statuses)).toEqual(new Set([401, 429]));
      expect(statuses.filter((status) => status === 401).length).toBeLessThan(25);
      expect(await statusOf("/", authorize("bcrypt"))).toBe(200);
      await expect.poll(() => statusOf("/", authorize("apr1")), { timeout: scaled(30_000) }).toBe(200);
    });

    it("admits only listed clients, and believes only a trusted load balancer", async () => {
      const { statusOf } = await deploy([{ allowedClients: ["127.0.0.2", "192.0.2.0/24", "2001:db8::/32"] }], {
        trusted: ["127.0.0.3"],
      });
      const via = (from: string, clients?: string) =>
        statusOf("/", clients === undefined ? {} : { "x-forwarded-for": clients }, from);
      expect([
        await via("127.0.0.2"),
        await via("127.0.0.3", "192.0.2.1"),
        await via("127.0.0.3", "2001:db8::1"),
      ]).toEqual([200, 200, 200]);
      expect([
        await via("127.0.0.1", "192.0.2.1"),
        await via("127.0.0.3"),
        await via("127.0.0.3", "192.0.2.1, 198.51.100.1"),
      ]).toEqual([403, 403, 403]);
    });

    it("finds the client behind several trusted proxies, and names it in X-Real-IP", async () => {
      const { replica, statusOf } = await deploy([{}, { prefix: "/admin", allowedClients: ["10.0.0.0/8", "::/0"] }], {
        trusted: ["127.0.0.3", "10.9.0.0/24"],
      });
      const cases: [lines: string[], client: string, status: number][] = [
        [["198.51.100.7, 10.9.0.5"], "198.51.100.7", 403],
        [["10.0.0.1", "198.51.100.7,10.9.0.6", "10.9.0.5"], "198.51.100.7", 403],
        [["198.51.100.7, 10.0.0.1:4711, 10.9.0.5:80"], "10.0.0.1", 200],
        [["[2001:db8::1]:4711, 10.9.0.5"], "2001:db8::1", 200],
        [["10.9.0.6, 10.9.0.5"], "10.9.0.6", 200],
        [["10.0.0.1, unknown, 10.9.0.5"], "0.0.0.0", 403],
        [["198.51.100.7,, 10.9.0.5"], "0.0.0.0", 403],
        [[`198.51.100.7${", 10.9.0.5".repeat(12)}`], "0.0.0.0", 403],
      ];
      for (const [lines, client, status] of cases) {
        const headers = { "x-forwarded-for": lines, "x-real-ip": "10.0.0.99" };
        await statusOf("/", headers, "127.0.0.3");
        const seen = replica.seen.at(-1)?.headers["x-real-ip"];
        expect([lines, seen, await statusOf("/admin", headers, "127.0.0.3")]).toEqual([lines, client, status]);
      }
      expect(await statusOf("/admin", { "x-forwarded-for": '10.0.0.1:", 198.51.100.7' }, "127.0.0.3")).toBe(400);
      await statusOf("/", { "x-real-ip": "198.51.100.7" }, "127.0.0.3");
      expect(replica.seen.at(-1)?.headers["x-real-ip"]).toBe("198.51.100.7");
    });

    it("restricts a path however it is spelled", async () => {
      const { statusOf } = await deploy([
        {},
        { prefix: "/admin", allowedClients: ["192.0.2.1"] },
        { prefix: "/admin/hook", lifts: ["allowedClients"] },
      ]);
      for (const path of [
        "/admin",
        "/ADMIN/x",
        "//admin",
        "/%61dmin",
        "/admin.php",
        "/;a/admin",
        "/%5cadmin",
        "/admin%2fhook",
        "/%61dmin/HOOK",
        "/%2561dmin",
        "/;a%2fb/admin",
        "/%3ba%5cb/admin",
        "//host/admin",
        "/%20ad%09min",
        "/adm%C4%B1n",
      ])
        expect(await statusOf(path), `for ${path}`).toBe(403);
      for (const path of [
        "/x/../admin",
        "/admin/hook/%2e%2e/x",
        "/admin/hook/..;/x",
        "/./admin",
        "/%00/admin",
        "/x/%252e%252e/admin",
        "/%C0%AFadmin",
        "/%u0061dmin",
      ])
        expect(await statusOf(path), `for ${path}`).toBe(400);
      expect(await statusOf("/a;%252f\\".repeat(1_000))).toBe(400);
      expect(await statusOf("/a%20b".repeat(1_000))).toBe(200);
      for (const path of ["/", "/admin/hook/x", "/a..b", "/x?../admin", "/100%25", "/a%20b;c=d/e%2Ff"])
        expect(await statusOf(path), `for ${path}`).toBe(200);
    });

    it("applies the nearest list of each kind, across services and from a wildcard", async () => {
      const { statusOf } = await deploy([
        { host: "*.example", allowedClients: ["127.0.0.2"], logins: [STAFF], service: "other" },
        { prefix: "/admin", logins: [OWNER] },
        { prefix: "/docs" },
        { prefix: "/hook", lifts: ["logins"] },
        { host: "open.example" },
      ]);
      const visit = async (path: string) => [
        await statusOf(path, {}, "127.0.0.2"),
        await statusOf(path, authorize(STAFF.user), "127.0.0.2"),
        await statusOf(path, authorize(OWNER.user), "127.0.0.2"),
        await statusOf(path, authorize(OWNER.user)),
      ];
      expect(await visit("/admin")).toEqual([401, 401, 200, 403]);
      expect(await visit("/docs")).toEqual([401, 200, 401, 403]);
      expect(await visit("/hook")).toEqual([200, 200, 200, 403]);
      expect(await statusOf("/", { host: "open.example" })).toBe(200);
    });

    it("adds the list of a similar path, unless the path has a rule of its own", async () => {
      const [both] = LOGINS;
      const { statusOf } = await deploy([
        { logins: [OWNER, both] },
        { prefix: "/api", logins: [STAFF, both] },
        { prefix: "/api-docs" },
      ]);
      const visit = (path: string) =>
        Promise.all([OWNER, STAFF, both].map(({ user }) => statusOf(path, authorize(user))));
      expect(await visit("/api/")).toEqual([401, 200, 200]);
      expect(await visit("/api-keys/")).toEqual([401, 401, 200]);
      expect(await visit("/api-docs/")).toEqual([200, 401, 200]);
    });

    it("restricts the path that the application gets, but not by the paths of another service", async () => {
      const closed = { allowedClients: ["192.0.2.1"] };
      const { statusOf } = await deploy([
        { stripPrefixes: ["/v1"] },
        { prefix: "/admin", ...closed },
        { prefix: "/admin/hook", lifts: ["allowedClients"] },
        { prefix: "/app", service: "other", ...closed },
        { host: "other.example", service: "other", ...closed },
        { host: "other.example", prefix: "/api", lifts: ["allowedClients"], stripPrefixes: ["/api"] },
      ]);
      for (const path of ["/v1/admin/", "/v1//ADMIN", "/v1/admin.php", "/v1//x/admin", "/%761/admin", "/%61pp"])
        expect(await statusOf(path), `for ${path}`).toBe(403);
      for (const path of ["/v1", "/v1/admin/hook", "/v1/app", "/apples"])
        expect(await statusOf(path), `for ${path}`).toBe(200);
      expect(await statusOf("/api/users", { host: "other.example" })).toBe(200);
    });

    it("keeps a request within the prefix of its service, even on a host without lists", async () => {
      const { statusOf } = await deploy([
        { prefix: "/api" },
        { host: "shared.example", service: "other" },
        { host: "shared.example", prefix: "/api" },
        { host: "whole.example" },
        { host: "whole.example", prefix: "/api" },
      ]);
      for (const path of ["/api/../x", "/api/..", "/api/%2e%2E/x", "/api/..%2fx", "/api/..;/x", "/api/a\\..\\..\\x"]) {
        expect(await statusOf(path), `for ${path}`).toBe(400);
        expect(await statusOf(path, { host: "shared.example" }), `for ${path}`).toBe(400);
        expect(await statusOf(path, { host: "whole.example" }), `for ${path}`).toBe(200);
      }
      for (const path of ["/api/a..b", "/api/...", "/api/x?../y"])
        expect(await statusOf(path), `for ${path}`).toBe(200);
    });

    it("refuses a target or a host that an application could read as a restricted one", async () => {
      const { statusOf } = await deploy([{}, { host: "admin.example", allowedClients: [] }]);
      for (const host of ["admin.example:80,shop.example", "shop.example:80@admin.example"])
        expect(await statusOf("/", { host }), `for ${host}`).toBe(400);
      for (const target of ["*/../admin", "admin/x/shop.example"])
        expect(await statusOf(target), `for ${target}`).toBe(400);
    });

    it("shows a maintenance page as it is, except to exempt clients", async () => {
      const page = `<h1>%[src] "$HOME" ü</h1>\n${"x".repeat(11_900)}`;
      const { m1, statusOf } = await deploy([{}], { maintenance: { web: { page, exempt: ["127.0.0.2"] } } });
      expect(await get(m1, "/")).toMatchObject({ status: 503, body: page, headers: { "retry-after": "60" } });
      expect(await statusOf("/", {}, "127.0.0.2")).toBe(200);
    });

    it("logs each request without its query", async () => {
      const { m1 } = await deploy([{}], { hasAccessLog: true });
      await get(m1, "/cart?token=secret", { "user-agent": "A b" });
      await expect
        .poll(m1.readLog ?? String)
        .toMatch(
          /access: client=127.0.0.1 method=GET url=shop.example\/cart status=200 bytes=\d+ ms=\d+ route=web-h0 state=-- agent=A_b/,
        );
    });

    it("keeps a client with its replica for as long as that gets traffic", async () => {
      const [m1, m2] = lab();
      const replicas = [await startReplica(m1, "a"), await startReplica(m2, "b"), await startReplica(m2, "c")];
      await applyService([m2, m1], replicas, { isSticky: true });
      const visit = async (cookie: string, method = "GET") => {
        const found = new Set<string>();
        for (let i = 0; i < 6; i++) found.add(await ask(m1, { method, headers: { host: "shop.example", cookie } }));
        return [...found].sort().join();
      };
      await expect.poll(() => visit("fleet-web=p1")).toBe("a,b,c");
      expect((await get(m1, "/")).headers["set-cookie"]).toEqual([
        expect.stringMatching(/^fleet-web=r\d; Path=\/; HttpOnly$/),
      ]);
      expect([
        await visit("fleet-web=r1"),
        await visit("fleet-web=r2", "POST"),
        await visit("x=1; fleet-web=r3"),
      ]).toEqual(["a", "b", "c"]);
      expect((await get(m1, "/", { cookie: "fleet-web=r3" })).headers["set-cookie"]).toBeUndefined();
      await applyService([m2, m1], replicas.slice(0, 1), { isSticky: true });
      expect(await get(m1, "/", { cookie: "fleet-web=r3" })).toMatchObject({
        body: "a",
        headers: { "set-cookie": [expect.stringContaining("=r1;")] },
      });
    });

    it("carries a stream in both directions, and its trailers, to a replica that speaks only HTTP/2", async () => {
      const [m1, m2] = lab();
      const http2 = createServer().on("stream", (stream: ServerHttp2Stream) => {
        stream.respond({ "content-type": "application/grpc" }, { waitForTrailers: true });
        stream.on("wantTrailers", () => stream.sendTrailers({ "grpc-status": "0" })).pipe(stream);
      });
      const server = (await m2.listen(0)).on("connection", (socket) =>
        http2.emit(
          "connection",
          socket.on("error", () => {}),
        ),
      );
      onTestFinished(() => void server.close());
      await applyService([m2, m1], [{ machine: m2, port: (server.address() as AddressInfo).port } as Replica], {
        isGrpc: true,
        healthPath: undefined,
      });
      const socket = await m1.connect(80);
      const session = connect("http://shop.example", { createConnection: () => socket });
      onTestFinished(() => session.destroy());
      const stream = session.request({ ":method": "POST", te: "trailers", "content-type": "application/grpc" });
      for (const message of ["one", "two"]) {
        stream.write(message);
        expect(String(await once(stream, "data"))).toBe(message);
      }
      expect((await once(stream.end(), "trailers"))[0]).toMatchObject({ "grpc-status": "0" });
    });
  });
}
