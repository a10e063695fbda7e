// What a server with ten services costs while it has no traffic, next to an idle member of upstream's etcd in the same minute.
//   npm run bench -- idle
import { globSync, readdirSync, readFileSync } from "node:fs";
import { setTimeout as delay } from "node:timers/promises";
import type { ContainerMachine } from "@keelson/cluster/container";
import { run } from "@keelson/host/command";
import { type Figure, freePort, notMeasured, startProcess, tempDir, upstreamEtcdServer } from "@keelson/testkit";
import { whyNot } from "../harness/kinds.ts";
import { whyNoRegistry } from "../harness/registry.ts";
import { ServiceSite } from "../harness/service-site.ts";
import { writeTenServices } from "../harness/ten-services.ts";
import { finish, say } from "./finish.ts";

const [part, what] = ["idle", "CPU time of a server with ten services"];
const NAMES = ["m1", "m2", "m3"];
const [SETTLE_S, WINDOW_S] = [90, 60];

const sum = (values: readonly number[]): number => values.reduce((total, value) => total + value, 0);
const read = (path: string): string => readFileSync(path, "utf8");

/** Starts three members with mutual TLS between them, and returns their process ids. */
async function startUpstream(parts: AsyncDisposableStack, etcd: string): Promise<number[]> {
  const work = parts.use(await tempDir("idle"));
  const [key, certificate] = [work.join("key"), work.join("crt")];
  const request = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=peer".split(" ");
  await run(["openssl", ...request, "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", key, "-out", certificate]);
  const members = await Promise.all(
    NAMES.map(async (name) => ({
      name,
      client: `http://127.0.0.1:${await freePort()}`,
      peer: `https://127.0.0.1:${await freePort()}`,
    })),
  );
  return members.map(({ name, client, peer }) => {
    const flags = [
      [`--name=${name}`, `--data-dir=${work.join(name)}`],
      [`--listen-client-urls=${client}`, `--advertise-client-urls=${client}`],
      [`--listen-peer-urls=${peer}`, `--initial-advertise-peer-urls=${peer}`],
      [`--initial-cluster=${members.map((one) => `${one.name}=${one.peer}`).join()}`],
      [`--peer-cert-file=${certificate}`, `--peer-trusted-ca-file=${certificate}`, `--peer-key-file=${key}`],
      ["--peer-client-cert-auth"],
    ];
    return parts.use(startProcess(etcd, flags.flat())).pid;
  });
}

const readProcessMs = (pid: number): number =>
  sum(globSync(`/proc/${pid}/task/*/schedstat`).map((path) => Number.parseInt(read(path), 10) / 1e6));

/** The names of slices contain backslashes, which a glob would misread. */
const findBelow = (directory: string, pattern: RegExp): string[] =>
  readdirSync(directory, { recursive: true, encoding: "utf8" })
    .map((path) => `${directory}/${path}`)
    .filter((path) => pattern.test(path))
    .sort();

/** Returns the CPU time of everything on a machine except its replicas, and the number of connections that each web replica has accepted. */
function readMachine(pid: number | undefined): { cpuMs: number; accepted: number[] } {
  const root = `/proc/${pid}/root/sys/fs/cgroup`;
  const readMs = (group: string) => Number(/^usage_usec (\d+)/m.exec(read(`${group}/cpu.stat`))?.[1]) / 1_000;
  const replicas = findBelow(root, /\/ten-[^/]+\.service$/);
  const accepted = replicas
    .filter((group) => group.includes("/ten-web"))
    .map((group) => {
      const [main] = findBelow(group, /\/cgroup\.procs$/).flatMap((path) => read(path).match(/\d+/g) ?? []);
      const [names = [], values = []] = (read(`/proc/${main}/net/snmp`).match(/^Tcp:.*/gm) ?? []).map((line) =>
        line.split(" "),
      );
      return Number(values[names.indexOf("PassiveOpens")]);
    });
  return { cpuMs: readMs(root) - sum(replicas.map(readMs)), accepted };
}

async function measure({ site }: ServiceSite, members: readonly number[]): Promise<Figure[]> {
  const sample = () => {
    const machines = NAMES.map((name) => readMachine((site.machine(name) as ContainerMachine).pid));
    return {
      atMs: performance.now(),
      ownMs: sum(machines.map(({ cpuMs }) => cpuMs)),
      upstreamMs: sum(members.map(readProcessMs)),
      accepted: machines.flatMap(({ accepted }) => accepted),
    };
  };
  const cursor = "journalctl -q -o cat --cursor-file=/run/idle-cursor | wc -l";
  const countNewLines = async () =>
    sum(await Promise.all(NAMES.map(async (name) => Number(await site.on(name, cursor)))));
  await countNewLines();
  const before = sample();
  await delay(1_000 * WINDOW_S);
  const after = sample();
  const seconds = (after.atMs - before.atMs) / 1_000;
  const perServer = (key: "ownMs" | "upstreamMs") => (after[key] - before[key]) / seconds / NAMES.length;
  const upstream = { name: "an idle member of etcd 3.5", value: perServer("upstreamMs") };
  const checks = Math.max(...after.accepted.map((count, i) => count - (before.accepted[i] ?? 0)));
  return [
    { part, what, unit: "ms/s", value: perServer("ownMs"), upstream, atMost: 3 * upstream.value },
    { part, what: `checks of a replica in ${WINDOW_S} s`, unit: "checks", value: checks, atMost: Math.ceil(seconds) },
    { part, what: `log of three servers in ${WINDOW_S} s`, unit: "lines", value: await countNewLines(), atMost: 0 },
  ];
}

const etcd = await upstreamEtcdServer("3.5");
const reason = whyNot("container") ?? whyNoRegistry() ?? (etcd.ok ? undefined : etcd.reason);
if (reason === undefined && etcd.ok) {
  await using parts = new AsyncDisposableStack();
  const cluster = await ServiceSite.create(parts, NAMES);
  const members = await startUpstream(parts, etcd.binary("etcd"));
  await cluster.start(NAMES);
  await writeTenServices(cluster);
  await cluster.site.sh("fleetctl deploy ten-*.container");
  say(`waiting ${SETTLE_S} s for the cluster to come to rest`);
  await delay(1_000 * SETTLE_S);
  finish(await measure(cluster, members));
} else finish([notMeasured(part, what, "ms/s", reason ?? "")]);
