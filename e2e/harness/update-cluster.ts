import { randomBytes } from "node:crypto";
import { join } from "node:path";
import { type Machine, makeSpecs, serviceAddress } from "@keelson/cluster";
import {
  followUpdates,
  probeAcceleration,
  type QemuMachine,
  QemuProvider,
  type QemuProviderOptions,
} from "@keelson/cluster/qemu";
import { EtcdClient } from "@keelson/etcd-client";
import { EtcdStore, Semaphore } from "@keelson/locksmith";
import { hostSlowness, scaled } from "@keelson/testkit";
import { TestCluster } from "./cluster.ts";
import { Releases } from "./releases.ts";
import type { Timeline } from "./timeline.ts";
import { UpdateServerProcess } from "./update-server.ts";
import { waitFor } from "./wait.ts";

export interface UpdateClusterOptions {
  readonly machines: number;
  readonly firmware?: QemuProviderOptions["firmware"];
  readonly disk?: QemuProviderOptions["disk"];
  readonly recordDisk?: boolean;
  readonly random?: () => number;
  readonly timeline: Timeline;
  /** Further settings of `updated` (see `updated --help`). */
  readonly settings?: Readonly<Record<string, string>>;
}

/** Fields of `osctl update status -o json` that scenarios check. */
export interface UpdateStatus {
  readonly state: string;
  readonly note: string | null;
  readonly booted: { readonly version: string; readonly onTrial: boolean };
  readonly last: { readonly text: string } | null;
  readonly denied: readonly { readonly version: string; readonly reason: string }[];
  readonly lastCheck: { readonly error: string | null };
}

/** VMs that run version 1.0.0 and follow an update server on this host. */
export class UpdateCluster implements AsyncDisposable {
  readonly cluster: TestCluster;
  readonly provider: QemuProvider;
  readonly machines: readonly QemuMachine[];
  readonly releases: Releases;
  readonly server: UpdateServerProcess;
  readonly timeline: Timeline;
  readonly #parts: AsyncDisposableStack;

  private constructor(
    parts: AsyncDisposableStack,
    own: Pick<UpdateCluster, "cluster" | "provider" | "machines" | "releases" | "server" | "timeline">,
  ) {
    this.#parts = parts;
    this.cluster = own.cluster;
    this.provider = own.provider;
    this.machines = own.machines;
    this.releases = own.releases;
    this.server = own.server;
    this.timeline = own.timeline;
  }

  /** Builds and publishes 1.0.0, starts the update server and the machines, and waits until every fleetd lists all of them. */
  static async start(options: UpdateClusterOptions): Promise<UpdateCluster> {
    const { timeline } = options;
    await using parts = new AsyncDisposableStack();
    const releases = parts.use(await Releases.create());
    const first = await releases.publishWithImage("1.0.0");
    timeline.add("harness", `published 1.0.0 (${first.seconds.toFixed(1)} s)`);
    const server = parts.use(await UpdateServerProcess.start(releases.root));
    const services = { updates: server.port };
    const acceleration = await probeAcceleration("qemu-system-x86_64", join(first.image, "vmlinuz"));
    const config = followUpdates({
      server: serviceAddress(services, "updates"),
      acceleration,
      settings: { UPDATED_HEALTH_DEADLINE_SECS: "150", ...options.settings },
    });
    const provider = parts.use(
      new QemuProvider({
        hostSlowness: hostSlowness(),
        image: first.image,
        firmware: options.firmware ?? "direct",
        acceleration,
        ...(options.disk === undefined ? {} : { disk: options.disk }),
        ...(options.recordDisk === undefined ? {} : { recordDisk: options.recordDisk }),
        ...(options.random === undefined ? {} : { random: options.random }),
        config,
        services,
        onEvent: ({ machine, what, detail }) =>
          timeline.add(machine, detail === undefined ? what : `${what}: ${detail}`),
      }),
    );
    const machines = await provider.start(makeSpecs(`update-${randomBytes(3).toString("hex")}`, options.machines));
    const cluster = await TestCluster.of("qemu", provider, machines);
    timeline.add("harness", `${options.machines} machines run 1.0.0`);
    return new UpdateCluster(parts.move(), { cluster, provider, machines, releases, server, timeline });
  }

  /** Returns the status of the update agent by `osctl`, or undefined while the machine cannot be reached. */
  status(machine: Machine): Promise<UpdateStatus | undefined> {
    return readStatus(machine, "osctl update status -o json", 30_000 * this.provider.slowness);
  }

  /**
   * Waits until `want` accepts the status. Reads the agent's status file, because starting `osctl` on an emulated machine would delay the
   * agent.
   */
  async waitForStatus(
    machine: Machine,
    what: string,
    want: (status: UpdateStatus) => boolean,
    timeoutMs: number,
  ): Promise<UpdateStatus> {
    return await waitFor(
      `${machine.spec.name}: ${what}`,
      async () => {
        const status = await readStatus(machine, "cat /run/keelson/update-status.json", 20_000);
        return status !== undefined && want(status) ? status : undefined;
      },
      // Even this command starts about ten processes, which slow down the update of an emulated machine.
      { timeoutMs, everyMs: 400 * this.provider.slowness },
    );
  }

  /** Returns the version that a machine runs, from its os-release; undefined while it cannot be reached. */
  async version(machine: Machine): Promise<string | undefined> {
    const result = await machine
      .exec(". /usr/lib/os-release && echo $IMAGE_VERSION", { timeoutMs: scaled(10_000) })
      .catch(() => undefined);
    return result?.exitCode === 0 ? result.stdout.trim() : undefined;
  }

  /** Returns the names of the machines that hold the reboot lock. */
  async lockHolders(): Promise<string[]> {
    await using client = new EtcdClient({ endpoints: this.machines.map((m) => m.etcdUrl), requestTimeoutMs: 10_000 });
    const { holders } = await new Semaphore({ store: new EtcdStore(client) }).status();
    return holders.map((h) => this.machines.find((m) => m.spec.machineId === h.id)?.spec.name ?? h.id);
  }

  /** Copies the logs of a failed scenario; see {@link TestCluster.keepEvidence}. */
  async keepEvidence(name: string): Promise<void> {
    await this.cluster.keepEvidence(name);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#parts.disposeAsync();
  }
}

async function readStatus(machine: Machine, command: string, timeoutMs: number): Promise<UpdateStatus | undefined> {
  const result = await machine.exec(command, { timeoutMs: scaled(timeoutMs) }).catch(() => undefined);
  return result?.exitCode === 0 ? (JSON.parse(result.stdout) as UpdateStatus) : undefined;
}
