// The ingress, Traefik and Caddy serve the same nginx container on m1, with the same certificate and priority.
import { run } from "@keelson/host/command";
import { condaProgram, type Figure, notMeasured, startProcess, TestCa, upstreamPackage } from "@keelson/testkit";
import type { ServiceSite } from "../../harness/service-site.ts";
import { measureInTurns, median } from "../turns.ts";
import { findContainer, inNetworkOf } from "./machines.ts";

const part = "traffic";
const HOST = "shop.example";
const PORTS = { ours: 443, Traefik: 8443, Caddy: 8444 };
const ROUNDS = 5;
const NGINX = `pid /tmp/pid; error_log stderr; events {}
http { access_log off; keepalive_requests 1000000; server { listen 8080; return 200 "${"x".repeat(1_000)}"; } }\n`;
const MILLISECONDS: Readonly<Record<string, number>> = { us: 0.001, ms: 1, s: 1_000 };

async function deploy(cluster: ServiceSite): Promise<void> {
  new TestCa(cluster.site.work.path).issue("shop", { hosts: [HOST] });
  await cluster.write({
    "nginx.conf": NGINX,
    "page.container": `[Container]\nImage=registry.example/shop/nginx:1\nVolume=./nginx.conf:/etc/nginx/nginx.conf:ro
[X-Fleet]\nPort=8080/http\nHost=${HOST}\nCertificate=shop\nMachineID=${await cluster.machineId("m1")}\n`,
  });
  await cluster.site.sh("cat shop.crt shop.key | fleetctl secret set shop; fleetctl deploy page.container");
}

/** Neither program asks for updates or certificates. */
function configurePeers(backend: string): Record<string, string> {
  return {
    "traefik.yml": JSON.stringify({
      global: { checkNewVersion: false, sendAnonymousUsage: false },
      entryPoints: { web: { address: `:${PORTS.Traefik}` } },
      providers: { file: { filename: "routes.yml", watch: false } },
    }),
    "routes.yml": JSON.stringify({
      tls: { stores: { default: { defaultCertificate: { certFile: "shop.crt", keyFile: "shop.key" } } } },
      http: {
        routers: { shop: { rule: `Host(\`${HOST}\`)`, service: "shop", tls: {} } },
        services: { shop: { loadBalancer: { servers: [{ url: `http://${backend}` }] } } },
      },
    }),
    Caddyfile: `{\n admin off\n auto_https off\n default_sni ${HOST}\n}
:${PORTS.Caddy} {\n tls shop.crt shop.key\n reverse_proxy ${backend}\n}\n`,
  };
}

function readResult(output: string): { rate: number; p99: number } {
  const [, time, unit = "", rate] = /^\s+99%\s+([\d.]+)(\w+).*Requests\/sec:\s*(\S+)/ms.exec(output) ?? [];
  if (rate === undefined || /errors|Non-2xx/.test(output)) throw new Error(output);
  return { rate: Number(rate), p99: Number(time) * (MILLISECONDS[unit] ?? Number.NaN) };
}

/** Measures HTTPS requests for a page of 1 kB on 32 connections. */
export async function measureIngress(cluster: ServiceSite): Promise<Figure[]> {
  const [wrk, caddy] = [await upstreamPackage("wrk", "bookworm"), await upstreamPackage("caddy", "bookworm")];
  const traefik = await condaProgram("traefik");
  if (!(wrk.ok && caddy.ok && traefik.ok))
    return [wrk, caddy, traefik].flatMap((one) => (one.ok ? [] : notMeasured(part, "HTTPS", "1/s", one.reason)));
  const { site, containers } = cluster;
  await deploy(cluster);
  await cluster.write(configurePeers(`${await findContainer(cluster, "m1", "page")}:8080`));
  await using parts = new AsyncDisposableStack();
  for (const argv of [[`${traefik.bin}/traefik`], [caddy.binary("caddy"), "run"]]) {
    const options = { cwd: site.work.path, env: { PATH: process.env["PATH"], HOME: site.work.path } };
    parts.use(startProcess("nice", ["-n", "-10", ...inNetworkOf(cluster, "m1"), ...argv], options));
  }
  const urls = Object.values(PORTS).map((port) => `https://${containers.addressOf("m1")}:${port}/`);
  for (const url of urls) await site.eventually(`curl -skf --noproxy '*' -H 'Host: ${HOST}' ${url}`);
  const results = await measureInTurns(urls, ROUNDS, async (url) => {
    const argv = [wrk.binary("wrk"), "-t1", "-c32", "-d2s", "--latency", "-H", `Host: ${HOST}`, url] as const;
    return readResult((await run(argv, { env: wrk.env })).stdout);
  });
  const compare = (field: "rate" | "p99", what: string, unit: string) => {
    const [value, ...others] = results.map((all) => median(all.map((one) => one[field])));
    return ["Traefik", "Caddy"].map((name, i) => ({
      part,
      what,
      unit,
      value,
      upstream: { name, value: others[i] ?? 0 },
    }));
  };
  return [...compare("rate", "HTTPS, 32 connections", "1/s"), ...compare("p99", "HTTPS, 99th percentile", "ms")];
}
