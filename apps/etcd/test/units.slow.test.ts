import { writeFile } from "node:fs/promises";
import { freePort, runProcess, scaled, startProcess, TestCa, tempDir, upstreamEtcdServer } from "@keelson/testkit";
import { expect, it } from "vitest";
import { SWALLOWED } from "../src/flags.ts";
import { KNOWN } from "../src/parse-flags.ts";
import { MAIN } from "./support.ts";

for (const version of ["3.4", "3.5"] as const) {
  const upstream = await upstreamEtcdServer(version);
  if (!upstream.ok) process.stderr.write(`skipped: ${upstream.reason}\n`);
  it.runIf(upstream.ok)(`knows every flag of upstream's etcd ${version}`, async () => {
    if (!upstream.ok) return;
    const { stdout, stderr } = await runProcess(upstream.binary("etcd"), ["--help"], { env: upstream.env });
    const flags = Array.from(`${stdout}${stderr}`.matchAll(/^ {2}--([a-z0-9-]+)/gm), ([, flag = ""]) => flag);
    expect(flags.length).toBeGreaterThan(70);
    expect(flags.filter((flag) => !Object.hasOwn(KNOWN, flag) && !SWALLOWED.has(flag))).toEqual([]);
  });
}

/** Paths and ports that the settings of a deployment tool refer to. */
interface Place {
  readonly client: string;
  readonly peer: string;
  readonly metrics: string;
  readonly data: string;
  readonly cert: string;
  readonly key: string;
  readonly ca: string;
}

interface Launch {
  readonly args?: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
  readonly file?: string;
}

/** The settings that common deployment tools start etcd with. */
const LAUNCHES: Readonly<Record<string, (at: Place) => Launch>> = {
  "kubeadm 1.33": (at) => ({
    args: [
      `--advertise-client-urls=https://${at.client}`,
      `--cert-file=${at.cert}`,
      "--client-cert-auth=true",
      `--data-dir=${at.data}`,
      "--experimental-initial-corrupt-check=true",
      "--experimental-watch-progress-notify-interval=5s",
      `--initial-advertise-peer-urls=https://${at.peer}`,
      `--initial-cluster=cp=https://${at.peer}`,
      `--key-file=${at.key}`,
      `--listen-client-urls=https://${at.client}`,
      `--listen-metrics-urls=http://${at.metrics}`,
      `--listen-peer-urls=https://${at.peer}`,
      "--name=cp",
      `--peer-cert-file=${at.cert}`,
      "--peer-client-cert-auth=true",
      `--peer-key-file=${at.key}`,
      `--peer-trusted-ca-file=${at.ca}`,
      "--snapshot-count=10000",
      `--trusted-ca-file=${at.ca}`,
    ],
  }),
  "an environment file with Python's spelling of true, and a comma at the end of the cluster": (at) => ({
    env: {
      ETCD_DATA_DIR: at.data,
      ETCD_NAME: "etcd1",
      ETCD_PROXY: "off",
      ETCD_ENABLE_V2: "True",
      ETCD_METRICS: "basic",
      ETCD_ELECTION_TIMEOUT: "5000",
      ETCD_HEARTBEAT_INTERVAL: "250",
      ETCD_AUTO_COMPACTION_RETENTION: "8",
      ETCD_EXPERIMENTAL_INITIAL_CORRUPT_CHECK: "True",
      ETCD_INITIAL_CLUSTER: `etcd1=http://${at.peer},`,
      ETCD_INITIAL_CLUSTER_STATE: "new",
      ETCD_INITIAL_ADVERTISE_PEER_URLS: `http://${at.peer}`,
      ETCD_LISTEN_PEER_URLS: `http://${at.peer}`,
      ETCD_LISTEN_CLIENT_URLS: `http://${at.client}`,
      ETCD_ADVERTISE_CLIENT_URLS: `http://${at.client}`,
      // Kubernetes sets it for a service named etcd.
      ETCD_PORT: "tcp://10.0.0.1:2379",
    },
  }),
  "a unit of the time of etcd 3.4": (at) => ({
    args: [
      `-name old -data-dir ${at.data} --force --debug --logger=capnslog --log-output=stderr`,
      "--log-package-levels=etcdserver=DEBUG --proxy=off --discovery-fallback=proxy --v2-deprecation=not-yet",
      "--max-snapshots=5 --max-wals=0x5 --quota-backend-bytes=0x200000000",
      `-listen-client-urls http://${at.client} -advertise-client-urls http://${at.client}`,
      `-listen-peer-urls http://${at.peer} -initial-advertise-peer-urls http://${at.peer}`,
    ].flatMap((line) => line.split(" ")),
  }),
  "a configuration file from upstream's sample of etcd 3.5": (at) => ({
    file: [
      "name:",
      `data-dir: ${at.data}`,
      "wal-dir:",
      "quota-backend-bytes: 0x200000000",
      `listen-peer-urls: http://${at.peer}`,
      `listen-client-urls: http://${at.client}`,
      `initial-advertise-peer-urls: http://${at.peer}`,
      `advertise-client-urls: http://${at.client}`,
      "discovery-fallback: 'proxy'",
      "initial-cluster:",
      "proxy: 'off'",
      "proxy-failure-wait: 5000",
      "client-transport-security:",
      "peer-transport-security:",
      "  cert-file:",
      "  allowed-cn:",
      "log-outputs: [stderr]",
      'auto-compaction-retention: "1"',
      "auto-compaction-retention: '2'",
    ].join("\r\n"),
  }),
};

it.each(Object.entries(LAUNCHES))(
  "starts with the settings of %s",
  { timeout: scaled(90_000) },
  async (_title, launch) => {
    await using dir = await tempDir("units");
    const ca = new TestCa(dir.path);
    const { certFile: cert, keyFile: key } = ca.issue("etcd", { hosts: ["127.0.0.1"] });
    const address = async () => `127.0.0.1:${await freePort()}`;
    const [client, peer, metrics] = [await address(), await address(), await address()];
    const {
      args = [],
      env = {},
      file,
    } = launch({ client, peer, metrics, data: dir.join("data"), cert, key, ca: ca.caFile });
    const config = dir.join("etcd.yml");
    if (file !== undefined) await writeFile(config, file);
    // Tools that supervise etcd pass only their own variables: no PATH, no HOME.
    await using etcd = startProcess(
      process.execPath,
      [MAIN, ...args, ...(file === undefined ? [] : ["--config-file", config])],
      { name: "etcd", env, cwd: dir.path },
    );
    await etcd.waitForLine(/ready to serve client requests/, 60_000);
    etcd.kill("SIGTERM");
    expect(await etcd.waitForExit()).toMatchObject({ code: 0 });
  },
);

it("starts the gateway with flags before its subcommand, and uses all of several --endpoints", async () => {
  const [first, second] = [`127.0.0.1:${await freePort()}`, `127.0.0.1:${await freePort()}`];
  const flags = [
    `--endpoints=${first}`,
    "start",
    "--endpoints",
    second,
    "--listen-addr",
    `127.0.0.1:${await freePort()}`,
  ];
  await using gateway = startProcess(process.execPath, [MAIN, "gateway", ...flags], { name: "gateway" });
  const { input } = await gateway.waitForLine(/ready to proxy client requests/, 60_000);
  expect(input).toContain(`"endpoints":["${first}","${second}"]`);
  gateway.kill("SIGTERM");
  expect(await gateway.waitForExit()).toMatchObject({ code: 0 });
});
