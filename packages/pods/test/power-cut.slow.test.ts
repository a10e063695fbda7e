// The real CNI plugins across a power cut, which empties /run and keeps /var/lib/cni, where host-local records addresses.
import { existsSync } from "node:fs";
import { mkdir, rm } from "node:fs/promises";
import { join } from "node:path";
import { run } from "@keelson/host/command";
import { type TempDir, tempDir } from "@keelson/testkit";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { parseNetworkConfig } from "../src/core/network-config.ts";
import { podLayout } from "../src/core/pod-files.ts";
import { planOf } from "../src/core/testing.ts";
import { PodStore } from "../src/service/pod-store.ts";
import { SCRIPTS } from "./harness/machine.ts";

const problem =
  process.getuid?.() !== 0
    ? "only root can create networks"
    : existsSync("/usr/lib/cni/host-local")
      ? undefined
      : "apt-get install containernetworking-plugins";
if (problem !== undefined) process.stderr.write(`skipping the tests of networks after a power cut: ${problem}\n`);

/** Network `lan` as administrators write it: the addresses are in /var/lib/cni/networks. */
const lan = (plugin: object) => {
  const ipam = { type: "host-local", subnet: "10.98.0.0/24" };
  const text = JSON.stringify({ cniVersion: "1.0.0", name: "lan", plugins: [{ ...plugin, ipam }] });
  return new Map([["lan", parseNetworkConfig(text, "lan.conflist")]]);
};
const BRIDGE = { type: "bridge", bridge: "br-lan", isGateway: true };

describe.skipIf(problem !== undefined)("after a power cut", () => {
  let work: TempDir;
  let pods: PodStore;
  beforeEach(async () => {
    work = await tempDir("power-cut");
    await mkdir(work.join("cni"));
    pods = new PodStore(work.join("rkt"));
    await pods.open();
  });
  afterEach(async () => await work[Symbol.asyncDispose]());

  /** Prepares a pod in the network, and returns its directory. */
  async function prepare(net = "lan", plugin: object = BRIDGE): Promise<string> {
    const uuid = crypto.randomUUID();
    const plan = planOf([`--net=${net}`, "one"], { uuid, networks: lan(plugin) });
    await pods.write(await pods.begin(uuid), podLayout(plan, { podDirectory: pods.path("run", uuid) }));
    await pods.move(uuid, "prepare", "run");
    return pods.path("run", uuid);
  }

  /** Boots a machine, starts the networks of pods, each in a namespace, and cuts the power. Returns the last addresses of the network. */
  async function boot(...directories: readonly string[]): Promise<string> {
    const script = `mount -t proc proc /proc; mount -t tmpfs run /run; mkdir -p /var/lib/cni; mount --bind "$T/cni" /var/lib/cni; ip link set lo up
      ip link add device0 type veth peer name device1
      for pod; do unshare --net "$S/rt-net" add "$pod" || echo failed; done; cd /var/lib/cni/networks/lan; ls 10*`;
    const argv = [
      "unshare",
      "--mount",
      "--net",
      "--pid",
      "--fork",
      "--propagation=private",
      "--",
      "sh",
      "-euc",
      script,
    ];
    const env = { ...process.env, T: work.path, S: SCRIPTS };
    const [program = "", ...words] = argv;
    return (await run([program, ...words, "boot", ...directories], { env, timeoutMs: 60_000 })).stdout.trim();
  }

  it.each([BRIDGE, { type: "host-device", device: "device0" }])(
    "a pod starts again in a network of $type",
    async (plugin) => {
      const pod = await prepare("lan", plugin);
      expect(await boot(pod)).toBe("10.98.0.2");
      expect(await boot(pod)).toBe("10.98.0.3");
      // A pod of an earlier release has no mark.
      await rm(join(pod, "net/free"));
      expect(await boot(pod)).toBe("10.98.0.4");
    },
  );

  it("a pod can have the address of one that it replaces, and of one that has not started again", async () => {
    const [first, second, third] = [
      await prepare("lan:IP=10.98.0.5"),
      await prepare("lan:IP=10.98.0.5"),
      await prepare(),
    ];
    expect(await boot(first, third)).toBe("10.98.0.5\n10.98.0.6");
    await pods.move(first.split("/").at(-1) ?? "", "run", "exited-garbage");
    expect(await boot(second)).toBe("10.98.0.5");
  });

  it("a pod starts after one that was refused an address outside of the network", async () => {
    expect(await boot(await prepare("lan:IP=10.1.1.1"), await prepare())).toMatch(/^failed\n10\.98\.0\.\d$/);
  });
});
