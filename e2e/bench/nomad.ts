import { writeFile } from "node:fs/promises";
import { eventually, freePort, startProcess, tempDir } from "@keelson/testkit";
import { forEachParallel } from "@keelson/types";

/** A cluster of three machines whose services are `sleep`. */
export interface Scheduler {
  /** Resolves when all are submitted. */
  deploy(names: readonly string[]): Promise<void>;
  /** Returns the machine of each service that runs. */
  running(): Promise<string[]>;
  /** Cuts the power of a machine that does not lead, and returns it. */
  killFollower(): Promise<string>;
}

/** Starts three agents of Nomad, each server and client, on loopback. They ask neither for updates, nor cloud metadata, Consul, Vault or Docker. */
export async function startNomad(parts: AsyncDisposableStack, program: string): Promise<Scheduler> {
  const directory = parts.use(await tempDir("nomad"));
  const members = await Array.fromAsync(["m1", "m2", "m3"], async (name) => ({
    name,
    ports: { http: await freePort(), rpc: await freePort(), serf: await freePort() },
  }));
  const agents = await Array.fromAsync(members, async ({ name, ports }) => {
    const config = {
      name,
      ports,
      data_dir: directory.join(name),
      bind_addr: "127.0.0.1",
      advertise: { http: "127.0.0.1", rpc: "127.0.0.1", serf: "127.0.0.1" },
      log_level: "error",
      disable_update_check: true,
      consul: { auto_advertise: false, server_auto_join: false, client_auto_join: false },
      server: {
        enabled: true,
        bootstrap_expect: 3,
        server_join: { retry_interval: "1s", retry_join: members.map((one) => `127.0.0.1:${one.ports.serf}`) },
      },
      client: {
        enabled: true,
        network_interface: "lo",
        options: {
          "fingerprint.denylist": "env_aws,env_gce,env_azure,env_digitalocean,consul,vault",
          "driver.allowlist": "raw_exec",
          "driver.raw_exec.enable": "1",
        },
      },
    };
    await writeFile(directory.join(`${name}.json`), JSON.stringify(config));
    // Its tasks and mounts end with it.
    const child = startProcess("unshare", [
      "--pid",
      "--kill-child",
      "--mount-proc",
      program,
      "agent",
      `-config=${directory.join(`${name}.json`)}`,
    ]);
    parts.defer(async () => {
      child.kill("SIGKILL");
      await child.waitForExit(120_000);
    });
    return { name, ports, child };
  });
  let [asked] = agents;
  const call = async <T>(path: string, body?: object): Promise<T> => {
    const response = await fetch(
      `http://127.0.0.1:${asked?.ports.http}/v1/${path}`,
      body && { method: "POST", body: JSON.stringify(body) },
    );
    if (!response.ok) throw new Error(await response.text());
    return (await response.json()) as T;
  };
  await eventually(
    async () =>
      (await call<{ Status: string }[]>("nodes").catch(() => [])).filter(({ Status }) => Status === "ready").length ===
      3,
    { timeoutMs: 120_000 },
  );
  const Tasks = [
    {
      Name: "sleep",
      Driver: "raw_exec",
      Config: { command: "/bin/sleep", args: ["infinity"] },
      Resources: { CPU: 1, MemoryMB: 32 },
    },
  ];
  await call("operator/scheduler/configuration", { SchedulerAlgorithm: "spread" });
  return {
    deploy: (names) =>
      forEachParallel(names, 8, async (ID) => {
        await call("jobs", {
          Job: { ID, TaskGroups: [{ Name: "sleep", EphemeralDisk: { SizeMB: 101 }, Tasks }] },
        });
      }),
    running: async () =>
      (await call<{ ClientStatus: string; NodeName: string }[]>("allocations?task_states=false")).flatMap((one) =>
        one.ClientStatus === "running" ? one.NodeName : [],
      ),
    async killFollower() {
      const leader = await call<string>("status/leader");
      asked = agents.find(({ ports }) => leader.endsWith(`:${ports.rpc}`));
      const victim = agents.find((agent) => agent !== asked);
      victim?.child.kill("SIGKILL");
      return victim?.name ?? "";
    },
  };
}
