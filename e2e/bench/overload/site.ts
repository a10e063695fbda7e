// Three Debian servers with default settings. Each runs the application twice: as a replica behind the ingress, and as a plain service behind Traefik.
import { copyFile, writeFile } from "node:fs/promises";
import { TestCa, tempDir } from "@keelson/testkit";
import type { DebianSuite } from "../../harness/debian-machine.ts";
import { type DebianServers, SERVERS } from "../../harness/debian-servers.ts";
import { buildImage, must } from "../../harness/registry.ts";
import { HOST } from "./client.ts";

export const TRAEFIK_PORT = 81;
const PLAIN_PORT = 8081;

/** A server with one thread, which does not notice that a client has left. `/hold/N` blocks it for N milliseconds, and `/burn/N` uses that much CPU time. */
const APPLICATION = `const readCpuMs = () => (process.cpuUsage().user + process.cpuUsage().system) / 1000;
const never = new Int32Array(new SharedArrayBuffer(4));
process.on("SIGTERM", () => process.exit());
require("node:http").createServer((request, response) => {
  const [, kind, ms] = request.url.split("/");
  if (kind === "hold") Atomics.wait(never, 0, 0, Number(ms));
  if (kind === "burn") for (const endMs = readCpuMs() + Number(ms); readCpuMs() < endMs; );
  response.end("x".repeat(1000));
}).listen(process.argv[2]);
`;

/** Returns the file of a service that runs the application. */
export const formatService = (host: string, replicas: number, more = "", revision = 1): string =>
  `[Container]\nImage=app:1\nEnvironment=REVISION=${revision}\n[X-Fleet]\nReplicas=${replicas}\nPort=8080/http\nHealthPath=/up\nHost=${host}\n${more}\n`;

/** Returns Traefik's routes, which send some hosts to the plain services. */
export function formatRoutes(...hosts: readonly string[]): string {
  const servers = SERVERS.map((name) => ({ url: `http://10.0.0.${name.slice(1)}:${PLAIN_PORT}` }));
  const routers = Object.fromEntries(hosts.map((host, i) => [`r${i}`, { rule: `Host(\`${host}\`)`, service: "web" }]));
  return JSON.stringify({ http: { routers, services: { web: { loadBalancer: { servers } } } } });
}

/** Puts what all servers need on their shared disk. */
export async function prepareDisk({ disk }: DebianServers, traefik: string): Promise<void> {
  await using work = await tempDir("image");
  const recipe = {
    programs: [process.execPath],
    files: { "app.cjs": APPLICATION },
    command: ["/bin/node", "/app.cjs", "8080"],
  };
  await must("skopeo", ["copy", "-q", await buildImage(work, recipe), `oci-archive:${disk.join("app.tar")}:app`], "/");
  await writeFile(disk.join("app.cjs"), APPLICATION);
  await copyFile(traefik, disk.join("traefik"));
  new TestCa(disk.path).issue("shop", { hosts: [HOST] });
}

export async function deploy(servers: DebianServers, name: string, file: string): Promise<void> {
  await servers.on("m1", `cat >${name}.container <<'EOF'\n${file}EOF\nfleetctl deploy ${name}.container`);
}

/** Replaces the servers with new ones, which run the service `web` and Traefik. */
export async function startSite(servers: DebianServers, suite: DebianSuite): Promise<void> {
  await writeFile(servers.disk.join("routes.yml"), formatRoutes(HOST));
  for (const name of SERVERS) await servers.destroy(name);
  for (const name of SERVERS) {
    await servers.install(name, suite);
    await servers.on(
      name,
      `${name === "m1" ? "osctl cluster init --address 10.0.0.1 >/disk/join.token" : "osctl join /disk/join.token"}
      systemd-run -q -u plain -p LimitNOFILE=65536 /usr/lib/keelson/node /disk/app.cjs ${PLAIN_PORT}`,
    );
  }
  await servers.on("m1", "fleetctl image push --name app:1 /disk/app.tar");
  await servers.on("m1", "cat /disk/shop.crt /disk/shop.key | fleetctl secret set shop");
  await deploy(servers, "web", formatService(HOST, SERVERS.length));
}

/** Starts Traefik and its application afresh, so that no earlier overload lingers. It gets one thread, as on a server with one core. */
export async function restartTraefik(servers: DebianServers): Promise<void> {
  const options = `--entrypoints.web.address=:${TRAEFIK_PORT} --providers.file.filename=/disk/routes.yml --global.checknewversion=false`;
  await stopTraefik(servers);
  for (const name of SERVERS) {
    await servers.on(name, `systemd-run -q -u traefik -E GOMAXPROCS=1 /disk/traefik ${options}`);
    await servers.eventuallyOn(name, `curl -sf -H 'Host: ${HOST}' http://127.0.0.1:${TRAEFIK_PORT}/up`, 60_000);
  }
}

export async function stopTraefik(servers: DebianServers): Promise<void> {
  const script =
    "systemctl kill -s KILL traefik || :; systemctl stop traefik || :; systemctl reset-failed; systemctl restart plain";
  for (const name of SERVERS) await servers.on(name, script);
}
