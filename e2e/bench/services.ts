// What services cost on three machines with systemd and mTLS: requests by name, a deploy in a large cluster, and memory without services.
//   npm run bench -- services
// KEELSON_EARLIER names the commit or clone whose memory is compared.
import { setTimeout as delay } from "node:timers/promises";
import { run } from "@keelson/host/command";
import { type Figure, notMeasured, upstreamPackage } from "@keelson/testkit";
import { EARLIER, earlierClone } from "../harness/earlier.ts";
import { whyNot } from "../harness/kinds.ts";
import { whyNoRegistry } from "../harness/registry.ts";
import { ServiceSite } from "../harness/service-site.ts";
import { finish, MB } from "./finish.ts";
import { formatHaproxy, inNetworkOf, PROXY_TLS, startHaproxy } from "./traffic/machines.ts";
import { measureInTurns, median } from "./turns.ts";

const part = "services";
const NAMES = ["m1", "m2", "m3"];
const ROUNDS = 15;
/** V8 gives memory back after about this time at rest. */
const IDLE_MS = 75_000;

/** Returns the private memory of a machine's processes, in MB: the mean of the machines. */
async function memoryOf({ site }: ServiceSite): Promise<number> {
  const script = "cat /proc/[0-9]*/smaps_rollup 2>/dev/null | awk '/^Pss_Anon/ { sum += $2 } END { print sum }'";
  const sizes = await Promise.all(NAMES.map((name) => site.on(name, script)));
  return (1_024 * sizes.reduce((sum, size) => sum + Number(size), 0)) / NAMES.length / MB;
}

async function idleMemory(cluster: ServiceSite): Promise<Figure> {
  const release = EARLIER ?? "ef9aa324";
  await using parts = new AsyncDisposableStack();
  const earlier = await ServiceSite.create(parts, NAMES);
  earlier.containers.earlier = await earlierClone(release);
  await Promise.all([cluster.start(NAMES), earlier.start(NAMES)]);
  await delay(IDLE_MS);
  const [value, before] = [await memoryOf(cluster), await memoryOf(earlier)];
  return {
    part,
    what: "memory of a machine without services",
    unit: "MB",
    value,
    upstream: { name: release, value: before },
    atMost: before + 5,
  };
}

/** From m1 to a server on m2 that answers at once. */
async function requests(cluster: ServiceSite): Promise<Figure[]> {
  const { site, containers } = cluster;
  const wrk = await upstreamPackage("wrk", "bookworm");
  if (!wrk.ok) return [notMeasured(part, "requests by name", "1/s", wrk.reason)];
  const unit =
    "[Service]\nLoadCredential=cfg:./server.cfg\nExecStart=/usr/sbin/haproxy -f %d/cfg\n[X-Fleet]\nPort=8080/http\n";
  await cluster.write({
    "server.cfg": formatHaproxy(
      "http",
      "bind :8080\n http-request return status 200 content-type text/plain string hello",
    ),
    "server.service": `${unit}MachineID=${await cluster.machineId("m2")}\n`,
  });
  await site.sh("fleetctl deploy server.service");
  const byHand = {
    m1: ` bind :7000\n server m2 ${containers.addressOf("m2")}:7001 ${PROXY_TLS}`,
    m2: ` bind :7001 ${PROXY_TLS}\n server own 127.0.0.1:8080`,
  };
  for (const [name, lines] of Object.entries(byHand)) await startHaproxy(cluster, name, formatHaproxy("http", lines));
  const targets = [
    `${(await cluster.status("server")).address}:8080`,
    "127.0.0.1:7000",
    `${containers.addressOf("m2")}:8080`,
  ];
  const rateOf = async (target: string, connections: number) => {
    const { stdout } = await run(
      [...inNetworkOf(cluster, "m1"), wrk.binary("wrk"), "-t1", `-c${connections}`, "-d1s", `http://${target}/`],
      { env: wrk.env },
    );
    if (/errors|Non-2xx/.test(stdout)) throw new Error(stdout);
    return Number(/Requests\/sec:\s*(\S+)/.exec(stdout)?.[1]);
  };
  const figures: Figure[] = [];
  for (const connections of [32, 1]) {
    const rates = await measureInTurns(targets, ROUNDS, (target) => rateOf(target, connections));
    const [value, ...others] = rates.map((all) => (connections === 1 ? 1_000 / median(all) : median(all)));
    const head =
      connections === 1
        ? { what: "latency by name, one connection", unit: "ms" }
        : { what: "requests by name, 32 connections", unit: "1/s" };
    for (const [i, name] of ["two HAProxies configured by hand", "a direct connection"].entries())
      figures.push({ part, ...head, value, upstream: { name, value: others[i] ?? 0 } });
  }
  await site.sh("fleetctl destroy server");
  return figures;
}

async function deploys(cluster: ServiceSite): Promise<Figure[]> {
  const { site } = cluster;
  const unit = (replicas: number, version = 0) =>
    `[Service]\nEnvironment=VERSION=${version}\nExecStart=systemd-socket-activate -l \${PORT} sleep infinity\n[X-Fleet]\nReplicas=${replicas}\nPort=auto/http\n`;
  let [count, version] = [1, 0];
  const deployWeb = async () => {
    await cluster.write({ "web.service": unit(3, version++) });
    const startMs = performance.now();
    await site.sh("fleetctl deploy web.service");
    return (performance.now() - startMs) / 1_000;
  };
  const secondsWith = async (services: number) => {
    while (count < services) {
      const names = Array.from({ length: Math.min(40, services - count) }, () => `s${count++}.service`);
      await cluster.write(Object.fromEntries(names.map((name) => [name, unit(1)])));
      await site.sh(`fleetctl --request-timeout 60 deploy ${names.join(" ")}`);
    }
    return median([await deployWeb(), await deployWeb(), await deployWeb()]);
  };
  await deployWeb();
  const [few, value] = [await secondsWith(10), await secondsWith(200)];
  return [
    {
      part,
      what: "deploy of 3 replicas, with 200 services",
      unit: "s",
      value,
      upstream: { name: "with 10 services", value: few },
      atMost: 2 * few,
    },
    { part, what: "memory of a machine with 200 services", unit: "MB", value: await memoryOf(cluster) },
  ];
}

const reason = whyNot("container") ?? whyNoRegistry();
if (reason === undefined) {
  await using parts = new AsyncDisposableStack();
  const cluster = await ServiceSite.create(parts, NAMES);
  finish([await idleMemory(cluster), ...(await requests(cluster)), ...(await deploys(cluster))]);
} else finish([notMeasured(part, "services", "", reason)]);
