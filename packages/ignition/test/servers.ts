import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer, type IncomingMessage, type RequestListener, type Server } from "node:http";
import { createServer as createTlsServer } from "node:https";
import type { AddressInfo } from "node:net";
import { gzipSync } from "node:zlib";
import { TestCa, tempDir } from "@keelson/testkit";

const CONFIG = JSON.stringify({ ignition: { version: "3.0.0" }, storage: { files: [{ path: "/served" }] } });
const configThat = (ignition: object) => JSON.stringify({ ignition: { version: "3.0.0", ...ignition } });

/** Fails the first two requests for each path. */
const requests = new Map<string, number>();

function content(name: string, origin: string, cas: readonly string[]): string | Buffer | undefined {
  const merge = [{ source: `${origin}/late/config` }];
  const texts: Readonly<Record<string, string>> = {
    text: "served text\n",
    config: CONFIG,
    hurried: configThat({ timeouts: { httpResponseHeaders: 1, httpTotal: 1 }, config: { merge } }),
    patient: configThat({ config: { merge } }),
    ca: cas[0] ?? "",
    cas: cas.join("\n"),
  };
  const [, plain, gz] = /^(\w+)(\.gz)?$/.exec(name) ?? [];
  const text = texts[plain ?? ""];
  return text === undefined || gz === undefined ? text : gzipSync(text);
}

/** Returns the status for a request, by the first part of its path. */
const CHECKS: Readonly<Record<string, (request: IncomingMessage) => number>> = {
  open: () => 200,
  /** The headers of the configuration and those that Ignition sends by itself. */
  guarded: ({ headers }) =>
    headers["x-key"] === "secret" &&
    headers["accept-encoding"] === "identity" &&
    headers["user-agent"]?.startsWith("Ignition/") === true
      ? 200
      : 400,
  moved: () => 302,
  target: ({ headers }) => (headers["x-key"] === undefined ? 200 : 400),
  own: ({ headers }) => (headers["user-agent"] === "mine" && headers.accept === "text/plain" ? 200 : 400),
  busy: ({ url = "" }) => {
    const count = (requests.get(url) ?? 0) + 1;
    requests.set(url, count);
    return count > 2 ? 200 : 500;
  },
  late: () => 200,
};

const LATE_MS = 1_500;

/** Servers of the tests, by the names that stand for their addresses in configurations. */
export async function startServers(): Promise<AsyncDisposable & { readonly fill: (text: string) => string }> {
  const dir = await tempDir("ignition-servers");
  const certificates = ["one", "two"].map((name) => {
    const testCa = new TestCa(dir.path, name);
    const { certFile, keyFile } = testCa.issue(`server-${name}`, { hosts: ["127.0.0.1"] });
    return { cert: readFileSync(certFile), key: readFileSync(keyFile), ca: readFileSync(testCa.caFile, "utf8") };
  });
  const cas = certificates.map(({ ca }) => ca);
  const listener: RequestListener = (request, response) => {
    const [, kind = "", name = ""] = (request.url ?? "").split("/");
    const status = CHECKS[kind]?.(request) ?? 404;
    const body = content(name, `http://${request.headers.host}`, cas);
    const answer = () => {
      if (status === 302) response.writeHead(302, { location: `/target/${name}` }).end();
      else response.writeHead(body === undefined ? 404 : status).end(status === 200 ? body : "");
    };
    if (kind === "late") setTimeout(answer, LATE_MS);
    else answer();
  };
  /** Has its own answers for `$behind`. */
  const proxy: RequestListener = (request, response) =>
    void response
      .writeHead(URL.parse(request.url ?? "")?.hostname === "127.0.0.2" ? 200 : 502)
      .end(CONFIG.replace("served", "proxied"));
  const closing = createServer().on("connection", (socket) => void socket.destroy());
  const servers: readonly (readonly [name: string, server: Server, host?: string])[] = [
    ["$server", createServer(listener)],
    ["$tls-one", createTlsServer(certificates[0] ?? {}, listener)],
    ["$tls-two", createTlsServer(certificates[1] ?? {}, listener)],
    ["$proxy", createServer(proxy)],
    // Only a proxy has something for it; asked directly, it has nothing.
    ["$behind", createServer((_, response) => void response.writeHead(404).end()), "127.0.0.2"],
    ["$closing", closing],
  ];
  const names = new Map(cas.map((ca, i) => [`$ca-${i + 1}`, `data:,${encodeURIComponent(ca)}`]));
  for (const [name, server, host = "127.0.0.1"] of servers) {
    await once(server.listen(0, host), "listening");
    const scheme = name.startsWith("$tls") ? "https" : "http";
    names.set(name, `${scheme}://${host}:${(server.address() as AddressInfo).port}`);
  }
  return {
    fill: (text) => [...names].reduce((all, [name, value]) => all.replaceAll(name, value), text),
    async [Symbol.asyncDispose]() {
      for (const [, server] of servers) {
        server.closeAllConnections();
        await new Promise((resolve) => void server.close(resolve));
      }
      await dir[Symbol.asyncDispose]();
    },
  };
}
