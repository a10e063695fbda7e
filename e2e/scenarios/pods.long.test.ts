import { makeSpecs } from "@keelson/cluster";
import { createQemuProvider, type QemuMachine, type QemuProvider } from "@keelson/cluster/qemu";
import { CriClient, images, runtime } from "@keelson/cri/testing";
import { Channel } from "@keelson/grpc";
import { hostSlowness, scaled } from "@keelson/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { whyNot, whyNotFull } from "../harness/kinds.ts";
import { TestRegistry, webImage, whyNoRegistry } from "../harness/registry.ts";
import { waitFor } from "../harness/wait.ts";

const WEB_PORT = 8080;
const CRI_PORT = 8081;
const WAIT = { timeoutMs: 60_000, everyMs: 1_000 };

const reason = whyNot("qemu") ?? whyNoRegistry();
if (reason !== undefined) process.stdout.write(`skipped: pods on the image: ${reason}\n`);

// Needs the image's kernel: its memory controller, bridges and packet filter.
describe.skipIf(reason !== undefined)("pods on the image", () => {
  let registry: TestRegistry;
  let provider: QemuProvider;
  let machine: QemuMachine;
  let web = "";

  beforeAll(async () => {
    registry = await TestRegistry.start();
    await registry.push("web:1", webImage("hello from a container", WEB_PORT));
    provider = await createQemuProvider({
      hostSlowness: hostSlowness(),
      services: { registry: registry.port },
      ports: [WEB_PORT, CRI_PORT],
    });
    const [first] = await provider.start(makeSpecs("pods", 1));
    if (first === undefined) throw new Error("no machine");
    machine = first;
    const { host, port } = provider.serviceAddress("registry");
    web = `${host}:${port}/web:1`;
    await rkt(`fetch --insecure-options=http ${web}`);
  });
  afterAll(async () => {
    await provider?.[Symbol.asyncDispose]();
    await registry?.[Symbol.asyncDispose]();
  });

  async function sh(command: string): Promise<string> {
    const { exitCode, stdout, stderr } = await machine.exec(command, { timeoutMs: scaled(120_000) });
    if (exitCode !== 0) throw new Error(`${command}: exit ${exitCode}: ${stderr}`);
    return stdout.trim();
  }
  const rkt = (args: string) => sh(`rkt ${args}`);

  /** Waits until a pod has ended, and returns the output of `rkt status`. */
  async function ended(name: string): Promise<string> {
    return await waitFor(
      `${name} has ended`,
      async () => {
        const text = await rkt(`status ${name}`);
        return text.includes("state=exited") ? text : undefined;
      },
      WAIT,
    );
  }

  it("reports how an app ended: out of memory, with an exit code, by a signal, stopped", async () => {
    await rkt(`run --detach --pod-name=hungry --net=host ${web} --memory=16Mi --exec=/bin/busybox -- tail /dev/zero`);
    // The kernel kills only the child, and the shell ignores SIGTERM as PID 1.
    await rkt(
      `run --detach --pod-name=parent --net=host ${web} --memory=16Mi --exec=/bin/sh -- -c 'busybox tail /dev/zero; sleep 1000'`,
    );
    await rkt(`run --detach --pod-name=three --net=host ${web} --exec=/bin/sh -- -c 'exit 3'`);
    // The kernel ignores signals that PID 1 of a container sends to itself, so a child sends it to itself.
    await rkt(
      `run --detach --pod-name=ended --net=host ${web} --exec=/bin/sh -- -c "sh -c 'kill -TERM \\$\\$'; exit \\$?"`,
    );
    await rkt(
      `run --detach --pod-name=asked --net=host ${web} --exec=/bin/sh -- -c "trap 'exit 0' TERM; sleep 1000 & wait"`,
    );
    await rkt("stop asked");
    expect(await ended("hungry")).toMatch(/result=oom-kill/);
    expect(await ended("parent")).toMatch(/result=oom-kill/);
    expect(await ended("three")).toMatch(/^app-\S+=3$/m);
    expect(await ended("ended")).toMatch(/^app-\S+=143$/m);
    expect(await ended("asked")).toMatch(/^app-\S+=0$/m);
    expect(await sh("systemctl is-active etcd fleetd")).toBe("active\nactive");
  });

  it("runs the containers of a kubelet within their limits, and changes these in place", async (context) => {
    context.skip(
      whyNotFull() !== undefined,
      "it takes a minute under emulation: its group in npm run test:long has it",
    );
    const { host, port } = provider.serviceAddress("registry");
    await sh(`set -e; mkdir -p /etc/containers; printf '[[registry]]\\nlocation="${host}:${port}"\\ninsecure=true\\n' >/etc/containers/registries.conf
      systemctl start crid || { journalctl --unit crid >&2; exit 1; }
      systemd-run --socket-property=ListenStream=${CRI_PORT} /usr/lib/systemd/systemd-socket-proxyd /run/crio/crio.sock`);
    using channel = new Channel(new URL(machine.urlOf(CRI_PORT)).host);
    const client = new CriClient({ channel, image: web, readFile: (path) => sh(`cat ${path}`) });
    await client.ready();
    await client.call(images.pullImage, { image: { image: web } });
    const sysctls = { "kernel.shm_rmid_forced": "1" };
    // 2 is NODE, so that no CNI configuration is needed.
    const sandbox = await client.sandbox({ linux: { sysctls, securityContext: { namespaceOptions: { network: 2 } } } });
    // kubelet restarts a pod whose slice lacks a controller.
    const slice = `/sys/fs/cgroup$(systemctl show --property=ControlGroup --value crio-${sandbox})/..`;
    expect(await sh(`cat ${slice}/cgroup.controllers`)).toContain("cpuset cpu io memory");
    const resources = { memoryLimitInBytes: 16n << 20n, cpuQuota: 50_000n, unified: { "memory.oom.group": "1" } };
    const script = "until [ -e /dev/shm/go ]; do sleep 1; done; busybox tail /dev/zero; sleep 1000";
    const containerId = await client.run(sandbox, script, { linux: { resources } });
    await client.call(runtime.updateContainerResources, { containerId, linux: { cpuQuota: 200_000n } });
    const limits = "cd /sys/fs/cgroup; busybox cat cpu.max memory.max /proc/sys/kernel/shm_rmid_forced";
    expect(await client.exec(containerId, limits)).toBe("200000 100000\n16777216\n1");
    expect(await client.exec(containerId, "busybox cat /proc/1/attr/current /proc/self/attr/current")).toBe(
      "keelson-container (enforce)\nkeelson-container (enforce)",
    );
    const { stats } = await client.call(runtime.containerStats, { containerId });
    expect(stats?.memory?.workingSetBytes?.value).toBeGreaterThan(0);
    await sh(`: >/run/crid/${sandbox}/shm/go`);
    expect(await client.ended(containerId)).toMatchObject({ reason: "OOMKilled", exitCode: 137 });
    await client.call(runtime.removePodSandbox, { podSandboxId: sandbox });
  });

  it("forwards a port of the machine to a pod on the bridge, and removes its rules", async () => {
    // busybox httpd ignores SIGTERM as PID 1, so it is killed after a second.
    const pod = `--net=default --port=${WEB_PORT}-tcp:${WEB_PORT} ${web} --stop-timeout=1s`;
    const rules = () => sh("iptables-save -t nat | grep -v '^#' | sed 's/\\[.*//'");
    // The first pod creates the chains of the CNI plugins, which stay.
    await rkt(`run --detach --pod-name=first ${pod}`);
    await rkt("stop first && rkt rm first");
    const before = await rules();
    await rkt(`run --detach --pod-name=web ${pod}`);
    const text = await waitFor(
      "the pod answers on the machine's port",
      async () => await (await fetch(machine.urlOf(WEB_PORT))).text().catch(() => undefined),
      WAIT,
    );
    expect(text).toBe("hello from a container\n");
    expect(await rkt("exec web busybox hostname -i")).toMatch(/^172\.16\.28\.\d+$/);
    // From the pod to the host, through the masquerading of the machine.
    const { host, port } = provider.serviceAddress("registry");
    expect(await rkt(`exec web busybox wget -q -O - http://${host}:${port}/v2/`)).toBe("{}");
    await rkt("stop web && rkt rm web");
    expect(await rules()).toBe(before);
    expect(await sh("ip -brief link show type veth; ls /run/rkt/net")).toBe("");
  });
});
