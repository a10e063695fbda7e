import { once } from "node:events";
import { readFileSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import { freePort, runProcess, scaled, startProcess, TestCa, tempDir, upstreamPackage } from "@keelson/testkit";
import { expect, it } from "vitest";
import { HttpClient } from "../src/http/index.ts";
import { probeTcp } from "../src/tcp.ts";

const microsocks = await upstreamPackage("microsocks", "bookworm", { hasLibraries: true });
const problem = microsocks.ok ? (process.getuid?.() === 0 ? undefined : "they need root") : microsocks.reason;
if (problem !== undefined) process.stdout.write(`skipping the tests with a SOCKS proxy: ${problem}\n`);

/** Returns the arguments of unshare(1) for a command that sees other names in /etc/hosts. */
const withHosts = (path: string, command: readonly string[]) => [
  "--mount",
  "sh",
  "-c",
  `mount --bind ${path} /etc/hosts && exec "$@"`,
  "sh",
  ...command,
];

async function startProxy(hosts: string, ...login: readonly string[]) {
  if (!microsocks.ok) throw new Error(microsocks.reason);
  const port = await freePort();
  const command = [microsocks.binary("microsocks"), "-i", "127.0.0.1", "-p", `${port}`, ...login];
  const process = startProcess("unshare", withHosts(hosts, command), { name: "microsocks" });
  await expect.poll(() => probeTcp(`http://127.0.0.1:${port}`, 1_000)).toBe("open");
  return { port, [Symbol.asyncDispose]: () => process[Symbol.asyncDispose]() };
}

async function startServer(dir: string) {
  const ca = new TestCa(dir);
  const { certFile, keyFile } = ca.issue("server", { hosts: ["client.test", "proxy.test", "127.0.0.2"] });
  const tls = { cert: readFileSync(certFile), key: readFileSync(keyFile) };
  const server = createServer(tls, (_, response) => response.end("served")).listen(0, "127.0.0.2");
  await once(server, "listening");
  return {
    ca: ca.caFile,
    port: (server.address() as AddressInfo).port,
    async [Symbol.asyncDispose]() {
      server.closeAllConnections();
      await new Promise((resolve) => server.close(resolve));
    },
  };
}

it.skipIf(problem !== undefined)(
  "connects through a SOCKS proxy, which looks up the names",
  async () => {
    await using dir = await tempDir("socks");
    const [client, remote] = [dir.join("client"), dir.join("proxy")];
    await writeFile(client, "127.0.0.1 localhost\n127.0.0.2 client.test\n");
    await writeFile(remote, "127.0.0.1 localhost\n127.0.0.2 proxy.test\n");
    await using server = await startServer(dir.path);
    await using proxy = await startProxy(remote);
    const get = `import { HttpClient, readBody } from "${import.meta.dirname}/../src/http/index.ts";
      import { readFileSync } from "node:fs";
      using client = new HttpClient({ ca: readFileSync("${server.ca}") });
      const answers = [1, 2].map(async () => await readBody(await client.send({ url: new URL(process.argv[1]) }), 100));
      console.log(String((await Promise.all(answers))[1]));`;
    const ask = async (scheme: string, host: string) => {
      const url = `https://${host}:${server.port}/`;
      const env = { ...process.env, https_proxy: `${scheme}://127.0.0.1:${proxy.port}`, no_proxy: "" };
      const commands = [
        [process.execPath, "--no-warnings", "--input-type=module", "-e", get, url],
        ["curl", "-s", "--cacert", server.ca, url],
      ];
      const results = commands.map((command) => runProcess("unshare", withHosts(client, command), { env }));
      return (await Promise.all(results)).map(({ stdout }) => stdout.trim());
    };
    expect(await ask("socks5h", "proxy.test")).toEqual(["served", "served"]);
    expect(await ask("socks5h", "client.test")).toEqual(["", ""]);
    expect(await ask("socks5", "client.test")).toEqual(["served", "served"]);
    expect(await ask("socks5", "127.0.0.2")).toEqual(["served", "served"]);
    // As with Go's programs: curl only knows the names of the client.
    expect(await ask("SOCKS5", "proxy.test")).toEqual(["served", ""]);
  },
  scaled(60_000),
);

it.skipIf(problem !== undefined)("logs in to a SOCKS proxy, and names it when it refuses", async () => {
  await using dir = await tempDir("socks-login");
  await using server = await startServer(dir.path);
  await using proxy = await startProxy("/etc/hosts", "-u", "ann", "-P", "p@ss:1");
  const ask = async (login: string, port = server.port) => {
    const env = { https_proxy: `socks5h://${login}127.0.0.1:${proxy.port}` };
    using client = new HttpClient({ ca: readFileSync(server.ca), env });
    return await client.send({ url: new URL(`https://127.0.0.2:${port}/`) }).then(
      ({ status }) => status,
      ({ cause }: Error) => (cause as Error).message,
    );
  };
  const at = `the proxy 127.0.0.1:${proxy.port}`;
  expect(await ask("ann:p%40ss%3A1@")).toBe(200);
  expect(await ask("ann:p%40ss%3A1@", await freePort())).toBe(`${at} cannot reach 127.0.0.2: connection refused`);
  expect(await ask("ann:wrong@")).toBe(`${at} refuses the login`);
  expect(await ask("")).toBe(`${at} wants another login`);
});

it("gives up a SOCKS proxy that does not answer, and refuses unknown kinds of proxies", async () => {
  const silent = (await import("node:net")).createServer(() => {}).listen(0, "127.0.0.1");
  await once(silent, "listening");
  const env = { http_proxy: `socks5://127.0.0.1:${(silent.address() as AddressInfo).port}` };
  const url = new URL("http://127.0.0.2:1/");
  using client = new HttpClient({ env, idleMs: 50 });
  await expect(client.send({ url })).rejects.toThrow("did not answer within 50 ms");
  using patient = new HttpClient({ env });
  const stop = new AbortController();
  const answer = patient.send({ url, signal: stop.signal });
  const reason = new Error("stopped");
  silent.once("connection", () => stop.abort(reason));
  await expect(answer).rejects.toBe(reason);
  silent.close();
  using unknown = new HttpClient({ env: { http_proxy: "socks4://ann:secret@127.0.0.1:1" } });
  await expect(unknown.send({ url })).rejects.toThrow("http_proxy has an unusable proxy (socks4://): known are ");
});
