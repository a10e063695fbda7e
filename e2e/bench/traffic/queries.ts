// Each database runs on m1. Its clients are containers of the same image, on m1 and on m2.
import { waitFor } from "@keelson/cluster";
import { run } from "@keelson/host/command";
import type { Figure } from "@keelson/testkit";
import type { ServiceSite } from "../../harness/service-site.ts";
import { measureInTurns, median } from "../turns.ts";
import { findContainer, formatHaproxy, PROXY_TLS, startHaproxy } from "./machines.ts";
import { openPodman, type StartContainer } from "./podman.ts";

const ROUNDS = 5;
const PGBENCH = "env PGPASSWORD=secret PGDATABASE=postgres /usr/lib/postgresql/17/bin/pgbench -U postgres";
const REDIS = "redis-benchmark -q -t get";

const DATABASES = [
  {
    name: "db",
    image: "shop/db:17",
    port: 5432,
    setup: `${PGBENCH} -iq`,
    loads: {
      "pgbench -S, 1 client": `${PGBENCH} -nS -T1 -c1`,
      "pgbench -S, 8 clients": `${PGBENCH} -nS -T1 -c8`,
      "pgbench -S, new connections": `${PGBENCH} -nS -T1 -c1 -C`,
    },
  },
  {
    name: "cache",
    image: "redis:7",
    port: 6379,
    setup: "redis-benchmark -q -t set -n 100",
    loads: {
      "redis GET, 1 client": `${REDIS} -n 8000 -c 1`,
      "redis GET, 8 clients": `${REDIS} -n 30000 -c 8`,
      "redis GET, new connections": `${REDIS} -n 1000 -c 1 -k 0`,
    },
  },
] as const;
type Database = (typeof DATABASES)[number];

/** Runs a client in a container, with the address of its database, and returns its output. */
type Client = (command: string) => Promise<string>;

const enter = (pid: string, command: string, host: string) =>
  `nsenter --target=${pid} --net --mount --root ${command} -h ${host}`;

async function deploy(cluster: ServiceSite, { name, image }: Database): Promise<void> {
  const format = async (machine: string, line: string) =>
    `[Container]\nImage=registry.example/${image}\n${line}\n[X-Fleet]\nBackup=false\nMachineID=${await cluster.machineId(machine)}\n`;
  const files = {
    [`${name}.container`]: await format("m1", "Environment=POSTGRES_PASSWORD=secret"),
    [`${name}-m1.container`]: await format("m1", "Exec=sleep infinity"),
    [`${name}-m2.container`]: await format("m2", "Exec=sleep infinity"),
  };
  await cluster.write(files);
  await cluster.site.sh(`fleetctl deploy ${Object.keys(files).join(" ")}`);
}

function connectFrom({ site }: ServiceSite, machine: string, { name }: Database, host: string = name): Client {
  const processes = `/sys/fs/cgroup$(systemctl show -P ControlGroup ${name}-${machine}@1)/cgroup.procs`;
  const pid = `$(for pid in $(cat "${processes}"); do if grep -qsx sleep /proc/$pid/comm; then echo $pid; fi; done)`;
  return (command) => site.on(machine, enter(pid, command, host));
}

async function connectInPodman(start: StartContainer, { name, image }: Database): Promise<Client> {
  await start(image, [`--name=${name}`, "--env=POSTGRES_PASSWORD=secret"]);
  const pid = await start(image, [], ["sleep", "infinity"]);
  return async (command) => (await run(["sh", "-c", enter(pid, command, name)], { timeoutMs: 120_000 })).stdout;
}

/** Both proxies verify each other and resume their TLS sessions, as ours do. */
async function connectByHand(cluster: ServiceSite, database: Database): Promise<Client> {
  const { name, port } = database;
  const sides = {
    m2: `bind :${port}\n server m1 ${cluster.containers.addressOf("m1")}:${port} ${PROXY_TLS}`,
    m1: `bind :${port} ${PROXY_TLS}\n server own ${await findContainer(cluster, "m1", name)}:${port}`,
  };
  for (const [machine, lines] of Object.entries(sides))
    await startHaproxy(cluster, machine, formatHaproxy("tcp", lines));
  return connectFrom(cluster, "m2", database, "host.containers.internal");
}

function readRate(output: string): number {
  const rate = /(?<=^tps = )[\d.]+|[\d.]+(?= requests per second)/m.exec(output)?.[0];
  if (rate === undefined) throw new Error(`the client has printed no rate: ${output}`);
  return Number(rate);
}

async function compare(database: Database, where: string, peer: string, sides: readonly Client[]): Promise<Figure[]> {
  for (const client of sides)
    await waitFor(database.name, () => client(database.setup).then(() => true), { timeoutMs: 120_000, everyMs: 500 });
  return await Array.fromAsync(Object.entries(database.loads), async ([what, command]) => {
    const rates = await measureInTurns(sides, ROUNDS, async (client) => readRate(await client(command)));
    const [value, theirs = 0] = rates.map(median);
    return { part: "traffic", what: `${where}: ${what}`, unit: "1/s", value, upstream: { name: peer, value: theirs } };
  });
}

/** Measures PostgreSQL and Redis by their service names. */
export async function measureQueries(cluster: ServiceSite): Promise<Figure[]> {
  await using parts = new AsyncDisposableStack();
  const startContainer = await openPodman(parts, cluster, "podman");
  const [local, remote]: [Figure[], Figure[]] = [[], []];
  for (const database of DATABASES) {
    const [inPodman] = await Promise.all([connectInPodman(startContainer, database), deploy(cluster, database)]);
    const near = [connectFrom(cluster, "m1", database), inPodman];
    const far = [connectFrom(cluster, "m2", database), await connectByHand(cluster, database)];
    local.push(...(await compare(database, "one machine", "Podman on a bridge", near)));
    remote.push(...(await compare(database, "two machines", "two plain HAProxies", far)));
  }
  return [...local, ...remote];
}
