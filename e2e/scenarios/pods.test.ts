import { makeSpecs, waitFor } from "@keelson/cluster";
import { createQemuProvider, type QemuMachine, type QemuProvider } from "@keelson/cluster/qemu";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { whyNot } from "../harness/kinds.ts";
import { TestRegistry, webImage, whyNoRegistry } from "../harness/registry.ts";

const WEB_PORT = 8080;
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
    provider = await createQemuProvider({ services: { registry: registry.port }, ports: [WEB_PORT] });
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
    const { exitCode, stdout, stderr } = await machine.exec(command, { timeoutMs: 120_000 });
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
