import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { machineArguments, probeAcceleration, type QemuMachine } from "@keelson/cluster/qemu";
import { type RunResult, run } from "@keelson/host/command";
import { scaled, type TempDir, tempDir } from "@keelson/testkit";
import { ClusterFixture } from "./fixture.ts";
import { Lan } from "./lan.ts";
import { prepareLanMachine } from "./lan-machine.ts";
import { TestRegistry, webImage } from "./registry.ts";
import { type Published, Releases, type Variant } from "./releases.ts";
import type { Timeline } from "./timeline.ts";
import { UpdateServerProcess } from "./update-server.ts";

/** Time for one machine to do something on an emulated CPU that it shares with others. */
export const PATIENCE_MS = 300_000;

/** Machines that only know names: those of the registry, the update server and the etcd members. Each has a user `core` of its own. */
export class NamedCluster extends ClusterFixture<QemuMachine> {
  readonly lan: Lan;
  readonly #key: string;
  readonly #releases: Releases;
  readonly #variant: Variant;

  private constructor(
    parts: AsyncDisposableStack,
    timeline: Timeline,
    own: { machines: readonly QemuMachine[]; lan: Lan; releases: Releases; variant: Variant; key: string },
  ) {
    super({ parts, timeline, commandMs: 30_000 });
    for (const machine of own.machines) this.byName.set(machine.name, machine);
    this.lan = own.lan;
    this.#releases = own.releases;
    this.#variant = own.variant;
    this.#key = own.key;
  }

  static async start(count: number, timeline: Timeline): Promise<NamedCluster> {
    await using parts = new AsyncDisposableStack();
    const variant = { kernelArguments: kernelArguments() };
    const registry = parts.use(await TestRegistry.start());
    await registry.push("web:1", webImage("hello from a container"));
    const releases = parts.use(await Releases.create());
    const { image } = await releases.publishWithImage("1.0.0", variant);
    const acceleration = await probeAcceleration("qemu-system-x86_64", join(image, "vmlinuz"));
    const server = parts.use(await UpdateServerProcess.start(releases.root));
    const names = Array.from({ length: count }, (_, i) => `m${i + 1}`);
    const lan = parts.use(await Lan.create(names, { updates: server.port, registry: registry.port }));
    const work: TempDir = parts.use(await tempDir("lan-machines"));
    await run(["ssh-keygen", "-q", "-N", "", "-t", "ed25519", "-f", work.join("key")]);
    const key = (await readFile(work.join("key.pub"), "utf8")).trim();
    const machines: QemuMachine[] = [];
    for (const name of names) {
      const onEvent = (what: string, detail?: string) =>
        timeline.add(name, detail === undefined ? what : `${what}: ${detail}`);
      const config = configOf(name, names, lan, key);
      const options = { name, lan, image, directory: work.join(name), acceleration, config, onEvent };
      const machine = await prepareLanMachine(options);
      parts.defer(() => machine.kill());
      machines.push(machine);
    }
    const own = { machines, lan, releases, variant, key: work.join("key") };
    const cluster = new NamedCluster(parts.move(), timeline, own);
    try {
      await Promise.all(machines.map((machine) => machine.boot()));
      for (const machine of machines) await cluster.eventually(machine, "etcd serves", "etcdctl endpoint health");
    } catch (error) {
      await cluster.keepEvidence("named-cluster");
      await cluster[Symbol.asyncDispose]();
      throw error;
    }
    return cluster;
  }

  async publish(version: string, variant: Variant = {}): Promise<Published> {
    return await this.#releases.publish(version, { ...this.#variant, ...variant });
  }

  /** Runs a script on a machine and returns its output. Waits until it succeeds, also over a reboot. */
  async eventually(machine: QemuMachine, what: string, script: string, timeoutMs = PATIENCE_MS): Promise<string> {
    return (await this.eventuallyOn(machine.name, script, timeoutMs, what)).trim();
  }

  /** Runs a command over SSH, from another machine of the network. */
  async ssh(machine: string, command: string, user = "core"): Promise<RunResult> {
    const options = ["StrictHostKeyChecking=no", "UserKnownHostsFile=/dev/null", "ConnectTimeout=30", "BatchMode=yes"];
    const { address } = this.lan.cardOf(machine);
    const login = ["ssh", "-i", this.#key, ...options.flatMap((one) => ["-o", one]), `${user}@${address}`, command];
    const argv = ["nsenter", `--net=/run/netns/${this.lan.namespace}`, ...login] as const;
    return await run([argv[0], ...argv.slice(1)], { check: false, timeoutMs: scaled(60_000) });
  }

  protected override async collect(directory: string): Promise<void> {
    await writeFile(join(directory, "dnsmasq.log"), this.lan.output());
    await super.collect(directory);
  }
}

/** Returns kernel arguments that make emulated machines faster, for the image. */
export function kernelArguments(): string {
  const own = new Set(["console=ttyS0", "panic=-1", "quiet"]);
  return machineArguments({ acceleration: "tcg", cpus: 1, memoryMiB: 768 })
    .filter((word) => !own.has(word))
    .join(" ");
}

/** Returns the Butane file of a machine, see docs/guides/configure.md. */
function configOf(name: string, all: readonly string[], lan: Lan, key: string): string {
  const url = (machine: string, port: number) => `http://${lan.nameOf(machine)}:${port}`;
  const etcd = {
    ETCD_INITIAL_CLUSTER: all.map((machine) => `${machine}=${url(machine, 2380)}`).join(","),
    ETCD_INITIAL_ADVERTISE_PEER_URLS: url(name, 2380),
    ETCD_LISTEN_PEER_URLS: "http://0.0.0.0:2380",
    ETCD_LISTEN_CLIENT_URLS: "http://0.0.0.0:2379",
    ETCD_ADVERTISE_CLIENT_URLS: url(name, 2379),
  };
  const fleet = {
    FLEET_LISTEN: "unix:///run/fleet.sock,http://0.0.0.0:49153",
    FLEET_ADVERTISE_URL: url(name, 49153),
  };
  const update = {
    UPDATED_CINCINNATI_BASE_URL: `http://${lan.serviceOf("updates")}`,
    UPDATED_AGENT_TIMING_STEADY_INTERVAL_SECS: 10,
    UPDATED_AGENT_TIMING_RETRY_MIN_SECS: 5,
    UPDATED_UPDATES_VERIFY: "sample",
    UPDATED_HEALTH_DEADLINE_SECS: 250,
  };
  const files = Object.entries({ etcd, fleet, update }).map(([file, values]) => {
    const lines = Object.entries(values).map(([variable, value]) => `          ${variable}=${value}\n`);
    return `    - path: /etc/keelson/${file}.env\n      contents:\n        inline: |\n${lines.join("")}`;
  });
  return `variant: fcos
version: 1.5.0
passwd:
  users:
    - name: core
      uid: 500
      ssh_authorized_keys:
        - ${key}
    - name: root
      ssh_authorized_keys:
        - ${key}
storage:
  files:
${files.join("")}    - path: /home/core/note
      user: { name: core }
      contents: { inline: "kept\\n" }
  links:
    - path: /etc/localtime
      target: ../usr/share/zoneinfo/Europe/Berlin
      overwrite: true
`;
}
