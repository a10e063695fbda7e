import { mkdtemp, readdir, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { whyNotBuild } from "@keelson/image-builder";
import { scaled } from "@keelson/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import {
  type ContainerMachine,
  type ContainerProvider,
  createContainerProvider,
  whyNotContainer,
} from "../src/container/index.ts";
import { makeSpecs, waitFor } from "../src/index.ts";
import { fleetCall, machinesInFleet } from "./contract/fleet-call.ts";

const problem = whyNotContainer() ?? whyNotBuild();
if (problem !== undefined) process.stdout.write(`machines as containers are not tested: ${problem}\n`);

const WAIT = { timeoutMs: 60_000 };

describe.skipIf(problem !== undefined)("machines as containers", () => {
  let provider: ContainerProvider;
  let machines: readonly ContainerMachine[];
  const machine = (i: number) => {
    const found = machines[i];
    if (found === undefined) throw new Error(`no machine ${i}`);
    return found;
  };
  /** Reports whether machine `from` can connect to `to` on the network between machines. */
  const reaches = async (from: number, to: number) =>
    (await machine(from).exec(`timeout 2 bash -c '</dev/tcp/10.77.0.${to + 11}/2380'`)).exitCode === 0;

  beforeAll(async () => {
    provider = await createContainerProvider();
    const startedMs = performance.now();
    machines = await provider.start(makeSpecs("contract", 2));
    process.stdout.write(`container: 2 machines run after ${Math.round(performance.now() - startedMs)} ms\n`);
    await waitFor("etcd on both", async () => (await reaches(0, 1)) && (await reaches(1, 0)), WAIT);
  }, scaled(600_000));

  afterAll(async () => {
    const pids = provider.pids;
    await provider[Symbol.asyncDispose]();
    for (const pid of pids) expect(() => process.kill(pid, 0)).toThrow(/ESRCH/);
    const left = await readdir("/run/netns").catch(() => []);
    expect(left.filter((name) => name.startsWith(`keelson-${process.pid}-`))).toEqual([]);
  });

  it("have the specified name and machine id", async () => {
    const { spec } = machine(0);
    const result = await machine(0).exec("hostname; cat /etc/machine-id; exit 3");
    expect(result).toEqual({ exitCode: 3, stdout: `${spec.name}\n${spec.machineId}\n`, stderr: "" });
  });

  it("cannot reach each other across a partition, while the host reaches both", async () => {
    await provider.partition([["m1"], ["m2"]]);
    expect(await reaches(0, 1)).toBe(false);
    for (const m of machines) await fetch(`${m.etcdUrl}/version`, { signal: AbortSignal.timeout(30_000) });
    await provider.heal();
    await waitFor("m2 from m1", () => reaches(0, 1), WAIT);
  });

  it("run no commands while paused", async () => {
    await machine(1).exec("nohup sh -c 'while sleep 0.05; do date +%s%N >/tmp/beat; done' >/dev/null 2>&1 &");
    await waitFor("a beat", async () => (await machine(1).exec("cat /tmp/beat")).exitCode === 0, WAIT);
    await machine(1).pause();
    expect(machine(1).state).toBe("paused");
    await expect(machine(1).exec("true")).rejects.toThrow(/it is paused, not running/);
    await machine(1).resume();
    expect((await machine(1).exec("true")).exitCode).toBe(0);
  });

  it("restart killed services, but not stopped ones", async () => {
    const pid = async () => (await machine(0).exec("systemctl show -P MainPID etcd")).stdout.trim();
    const before = await pid();
    await machine(0).killService("etcd");
    await waitFor("another etcd", async () => !["0", before].includes(await pid()), WAIT);
    await machine(0).stopService("fleetd");
    expect((await machine(0).exec("systemctl is-active fleetd")).stdout.trim()).toBe("inactive");
    await machine(0).startService("fleetd");
    expect((await machine(0).exec("systemctl is-active fleetd")).stdout.trim()).toBe("active");
  });

  it("refuse a unit with the name of their own etcd, which runs on, and tell units their address", async () => {
    await waitFor("both machines", async () => (await machinesInFleet(machine(0))).length === 2, WAIT);
    const options = [{ section: "Service", name: "ExecStart", value: "/bin/sleep infinity" }];
    await fleetCall(machine(0), "PUT", "/units/etcd.service", { desiredState: "launched", options });
    const refusal = async () => {
      const path = "/state?unitName=etcd.service";
      const { states = [] } = await fleetCall<{ states?: { problem?: string }[] }>(machine(0), "GET", path);
      return states[0]?.problem;
    };
    expect(await waitFor("the refusal", refusal, WAIT)).toContain("(/usr/lib/systemd/system/etcd.service)");
    await fleetCall(machine(0), "DELETE", "/units/etcd.service");
    await waitFor("its end", async () => (await refusal()) === undefined, WAIT);
    for (const one of machines) expect((await one.exec("systemctl is-active etcd")).stdout).toBe("active\n");
    const address = await machine(0).exec('. /etc/environment; echo "$COREOS_PRIVATE_IPV4"');
    expect(address.stdout).toBe("10.77.0.11\n");
  });

  it("reboot out of a trial if the unit for its deadline fails", async () => {
    const before = await machine(1).bootId();
    await machine(
      1,
    ).exec(`mkdir -p /run/keelson /run/systemd/system/keelson-trial-deadline.service.d && touch /run/keelson/trial &&
      printf '[Service]\\nExecStartPre=/bin/false\\n' >/run/systemd/system/keelson-trial-deadline.service.d/fail.conf &&
      systemctl daemon-reload && systemctl start --no-block keelson-trial-deadline`);
    await waitFor("another boot", async () => (await machine(1).bootId()) !== before, WAIT);
    await waitFor("both machines", async () => (await machinesInFleet(machine(1))).length === 2, WAIT);
  });

  it("leave fleet at a shutdown only when their units have stopped, if fleetd has drain_on_stop", async () => {
    const [other, drained] = [machine(0), machine(1)];
    await drained.exec(`mkdir /run/systemd/system/fleetd.service.d && cd /run/systemd/system/fleetd.service.d &&
      printf '[Service]\\nEnvironment=FLEET_DRAIN_ON_STOP=true\\n' >drain.conf && systemctl daemon-reload && systemctl restart fleetd`);
    await waitFor("both machines", async () => (await machinesInFleet(other)).length === 2, WAIT);
    // Reads the list of machines at the end of the stop. The pause gives a fleetd that does not wait the time to leave.
    const request = `exec 3<>/dev/tcp/10.77.0.11/49153; echo -e 'GET /fleet/v1/machines HTTP/1.0\\r\\n\\r' >&3`;
    const ask = `until ${request}; cat <&3 >/var/lib/machines; grep -q primaryIP /var/lib/machines; do sleep 1; done`;
    const options = [
      { section: "Service", name: "ExecStart", value: "/bin/sleep infinity" },
      { section: "Service", name: "ExecStop", value: `/bin/bash -c "sleep 2; ${ask}"` },
      { section: "Service", name: "TimeoutStopSec", value: "60" },
      { section: "X-Fleet", name: "MachineID", value: drained.spec.machineId },
    ];
    await fleetCall(other, "PUT", "/units/drained.service", { desiredState: "launched", options });
    const isActive = async () => (await drained.exec("systemctl is-active drained")).exitCode === 0;
    await waitFor("the unit", isActive, WAIT);
    await drained.exec("systemctl --no-block poweroff");
    await waitFor("the end of the machine", () => drained.state === "stopped", WAIT);
    await drained.restart();
    expect((await drained.exec("cat /var/lib/machines")).stdout).toContain(drained.spec.machineId);
    await waitFor("both machines", async () => (await machinesInFleet(other)).length === 2, WAIT);
    await fleetCall(other, "DELETE", "/units/drained.service");
  });

  it("keep their disk and lose their memory when killed", async () => {
    await machine(1).exec("echo disk >/var/lib/mark; echo memory >/run/mark");
    await machine(1).kill();
    expect(machine(1).state).toBe("stopped");
    await expect(machine(1).exec("true")).rejects.toThrow(/it is stopped, not running/);
    await machine(1).restart();
    expect((await machine(1).exec("cat /var/lib/mark; cat /run/mark")).stdout).toBe("disk\n");
  });

  it("keep logs on the host, also of killed machines", async () => {
    const log = await waitFor(
      "etcd's log",
      async () => {
        const text = await machine(0).logs("etcd");
        return text.includes("etcd[") ? text : undefined;
      },
      WAIT,
    );
    expect(log).not.toContain("fleetd[");
    await machine(0).kill();
    expect(await machine(0).logs("etcd")).toContain("etcd[");
    const evidence = await mkdtemp(join(tmpdir(), "keelson-evidence-"));
    await provider.collect(evidence);
    expect(await readFile(join(evidence, "m1/journal.log"), "utf8")).toContain("etcd[");
    expect(await readFile(join(evidence, "m1/etc/etcd.env"), "utf8")).toContain('ETCD_NAME="m1"');
    await rm(evidence, { recursive: true });
    await machine(0).restart();
  });
});
