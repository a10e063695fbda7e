// A year of work in one run, on a real etcd and fleetd with the embedded unit manager. soak-machines has systemd, containers and HAProxy.
import { writeFile } from "node:fs/promises";
import { makeSpecs, ProcessProvider, programsOfRepository } from "@keelson/cluster";
import { EtcdClient } from "@keelson/etcd-client";
import { FleetClient } from "@keelson/fleet/client";
import { ServicesClient } from "@keelson/services/client";
import { type Definition, serviceName } from "@keelson/services/definition";
import { scaled, tempDir } from "@keelson/testkit";
import { assert } from "@keelson/types";
import { expect, it } from "vitest";
import { destroyServices, formatHeapProbe, MIB, numberNames, PATIENTLY, runJobs, SoakTable } from "../harness/soak.ts";
import { waitFor } from "../harness/wait.ts";

const ROUNDS = 10;
/** The work of one round. */
const [RUNS, DEPLOYS, PROJECTS] = [2_000, 100, 50];
const [JOBS, SERVICES] = [numberNames("job", 40), numberNames("app", 20)];

function defineService(project: string, name: string, version: number): Definition {
  const files = [{ name: "config", entries: [{ path: "files/config", data: btoa(`color=${version % 3}`) }] }];
  return {
    name: serviceName(project, name),
    options: [{ section: "Service", name: "ExecStart", value: `/bin/sleep ${1_000_000 + version}` }],
    runtime: {
      project,
      isContainer: false,
      isGlobal: false,
      network: "host",
      ports: [],
      drainMs: 0,
      files,
      secrets: ["token"],
    },
    settings: { replicas: 1, hosts: [], listeners: [], aliases: [], allowFrom: [], timeoutMs: 300_000 },
    after: [],
    places: {},
  };
}

function defineJob(project: string, name: string): Definition {
  const service = defineService(project, name, 0);
  const options = [
    { section: "Service", name: "Type", value: "oneshot" },
    { section: "Service", name: "ExecStart", value: "/bin/true" },
  ];
  return { ...service, options, runtime: { ...service.runtime, isJob: true, files: [], secrets: [] } };
}

async function deploy(client: ServicesClient, services: Definition[]): Promise<void> {
  await client.deploy({ services });
  for (const { name } of services) {
    const ended = await waitFor(
      `the deploy of ${name}`,
      async () => {
        const service = await client.service(name);
        return service?.phase === "deploying" ? undefined : service;
      },
      PATIENTLY,
    );
    expect([ended.phase, ended.failure]).toEqual(["deployed", undefined]);
  }
}

async function runRound(client: ServicesClient, round: number): Promise<void> {
  const previews = numberNames(`preview${round}x`, PROJECTS).flatMap((project) => [
    defineService(project, "web", 0),
    defineJob(project, "migrate"),
  ]);
  await deploy(client, previews);
  await destroyServices(
    client,
    previews.map(({ name }) => name),
  );
  const deployVersions = async () => {
    for (let i = 0; i < DEPLOYS / SERVICES.length; i++)
      await deploy(
        client,
        SERVICES.map((name) => defineService("default", name, round * DEPLOYS + i)),
      );
  };
  await Promise.all([deployVersions(), runJobs(client, JOBS, RUNS / JOBS.length)]);
}

it("nothing keeps growing during 20,000 job runs, 1,000 deploys and 500 projects", {
  timeout: scaled(5_400_000),
}, async () => {
  await using work = await tempDir("soak");
  await writeFile(work.join("probe.cjs"), formatHeapProbe(work.path));
  const programs = await programsOfRepository();
  const addProbe = (argv: readonly string[]) => argv.toSpliced(1, 0, `--require=${work.join("probe.cjs")}`);
  await using provider = new ProcessProvider({
    programs: { ...programs, etcd: addProbe(programs.etcd), fleetd: addProbe(programs.fleetd) },
  });
  const [machine] = await provider.start(makeSpecs("soak", 1));
  assert(machine !== undefined, "one machine has started");
  const client = new ServicesClient(new FleetClient({ endpoint: machine.fleetUrl, timeoutMs: 120_000 }));
  await using etcd = new EtcdClient({ endpoints: [machine.etcdUrl] });
  await waitFor("fleetd", () => client.setSecret("token", Buffer.from("secret")), PATIENTLY);
  await deploy(
    client,
    JOBS.map((name) => defineJob("default", name)),
  );

  const { pids } = machine;
  const table = new SoakTable(machine);
  for (let round = 1; round <= ROUNDS; round++) {
    await runRound(client, round);
    table.add("job runs", round * RUNS);
    table.add("deploys", round * DEPLOYS);
    table.add("projects", round * PROJECTS);
    const { kvs } = await etcd.getAll({ prefix: "/" });
    // The number of keys for the last 1,000 events depends on the speed of the host.
    const lasting = kvs.filter(({ keyText }) => !keyText.includes("/events/"));
    // The name of a destroyed service stays with its project for 90 days, which this test cannot wait for.
    const names = lasting.filter(({ keyText }) => keyText.includes("/owner/")).length;
    table.add("etcd: names, except previews", names - 2 * round * PROJECTS, 0);
    table.add("etcd: other keys, without events", lasting.length - names, 60);
    table.add("etcd: current values, MiB", kvs.reduce((sum, { text }) => sum + text.length, 0) / MIB, 0.1);
    // Between two compactions the history grows by 32 MiB.
    table.add("etcd: database, MiB", (await etcd.cluster.status(machine.etcdUrl)).dbSize / MIB, 40);
    await table.measure("etcd: disk, MiB", "du -sk etcd", 48, 1_024);
    for (const [i, name] of ["unit manager", "etcd", "fleetd"].entries()) {
      await table.measureHeap(name, String(pids[i]), work.path, name === "etcd" ? 16 : 1.5);
      await table.measureProcess(name, String(pids[i]), 96);
    }
    await table.measure("files of units and journals", "find units | wc -l", 100);
    await table.measure("state of the agent, KiB", "wc -c <units/run/fleet/services.json", 8, 1_024);
    const addresses = (await client.services()).map(({ address }) => address);
    table.add("service addresses", new Set(addresses).size, 0);
    process.stdout.write(`${table.format()}\n`);
    expect(machine.pids, "no daemon has restarted").toEqual(pids);
  }
  expect(table.findGrowing()).toEqual([]);
});
