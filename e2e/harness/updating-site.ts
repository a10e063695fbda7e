import { appendFile, writeFile } from "node:fs/promises";
import { type Services } from "@keelson/cluster";
import { scaled } from "@keelson/testkit";
import type { StatusView } from "@keelson/update/client";
import { fileEntry, Vms } from "./hypervisors.ts";
import { whyNot } from "./kinds.ts";
import { whyNoLan } from "./lan.ts";
import { MtlsSite } from "./mtls-site.ts";
import { kernelArguments } from "./named-cluster.ts";
import { nginxImage, TestRegistry, whyNoRegistry } from "./registry.ts";
import { Releases, type Variant } from "./releases.ts";
import { webFile } from "./service-site.ts";
import { UpdateServerProcess } from "./update-server.ts";
import { waitFor } from "./wait.ts";

export const NAMES = ["m1", "m2", "m3"] as const;
const STATUS = "/run/keelson/update-status.json";

export async function whyNoUpdatingSite(): Promise<string | undefined> {
  return whyNot("qemu") ?? whyNoRegistry() ?? (await whyNoLan());
}

/** Returns a time zone in which the default maintenance window has begun less than an hour ago. */
function findNightZone(): string {
  // The zones go from Etc/GMT-12 to Etc/GMT+11, and one with a plus is behind UTC.
  const behind = ((new Date().getUTCHours() - 2 + 36) % 24) - 12;
  return `Etc/GMT${behind < 0 ? "" : "+"}${behind}`;
}

/** Three VMs of a cluster with mTLS with version 1.0.0, an update server and a registry. */
export class UpdatingSite implements AsyncDisposable {
  readonly site: MtlsSite;
  readonly vms: Vms;
  readonly registry: TestRegistry;
  /** Directory of the first version, as from `osctl build`. */
  readonly image: string;
  /** The machines that are used. */
  names: readonly string[] = NAMES;
  readonly #publish: (version: string, change: Variant) => Promise<unknown>;
  readonly #parts: AsyncDisposableStack;

  private constructor(
    parts: AsyncDisposableStack,
    own: Pick<UpdatingSite, "site" | "vms" | "registry" | "image">,
    publish: (version: string, change: Variant) => Promise<unknown>,
  ) {
    ({ site: this.site, vms: this.vms, registry: this.registry, image: this.image } = own);
    this.#parts = parts;
    this.#publish = publish;
  }

  /** @param containers the machines that are containers instead of VMs */
  static async create(
    given: Variant = {},
    services: Services = {},
    containers: readonly string[] = [],
  ): Promise<UpdatingSite> {
    await using parts = new AsyncDisposableStack();
    const variant = { ...given, kernelArguments: kernelArguments() };
    const registry = parts.use(await TestRegistry.start());
    const releases = parts.use(await Releases.create());
    const { image } = await releases.publishWithImage("1.0.0", variant);
    const server = parts.use(await UpdateServerProcess.start(releases.root));
    const vms = await Vms.create(
      NAMES,
      image,
      { ...services, updates: server.port, registry: registry.port },
      containers,
    );
    const site = parts.use(await MtlsSite.create(vms));
    const own = { site, vms, registry, image };
    return new UpdatingSite(parts.move(), own, (version, change) =>
      releases.publish(version, { ...variant, ...change }),
    );
  }

  /** Creates a site whose versions somebody else publishes. The image need not exist before the first boot. */
  static async following(image: string, services: Services): Promise<UpdatingSite> {
    await using parts = new AsyncDisposableStack();
    const registry = parts.use(await TestRegistry.start());
    const vms = await Vms.create(NAMES, image, { ...services, registry: registry.port });
    const site = parts.use(await MtlsSite.create(vms));
    return new UpdatingSite(parts.move(), { site, vms, registry, image }, () =>
      Promise.reject(new Error("a builder publishes")),
    );
  }

  /** Deploys a web server with one replica, so that only the surge replica can bridge a drain. Then it runs `afterwards`, and returns the URLs. */
  async deployWeb(afterwards = ":"): Promise<string[]> {
    const { site, vms } = this;
    await this.registry.push("web:1", await nginxImage("hello"));
    await writeFile(
      site.work.join("web.container"),
      webFile("", "Port=8080/http\nHost=shop.example.com", `${this.registryName}/web:1`),
    );
    await site.sh("fleetctl deploy --no-resolve-image web.container");
    await site.eventually(afterwards);
    const urls = this.names.map((name) => `http://${vms.addressOf(name)}`);
    for (const url of urls) await site.eventually(`curl -sf --noproxy '*' -H 'Host: shop.example.com' ${url}`);
    return urls;
  }

  /** Name and port of the registry, for machines. */
  get registryName(): string {
    const { lan, containerNames } = this.vms;
    // Containers do not use the name server of the network.
    return containerNames.length === 0 ? lan.serviceOf("registry") : lan.addressOf("registry");
  }

  /** Runs `osctl cluster create …`, and adds what leads machines to the servers. `files` returns further entries of `storage.files`. */
  async describe(
    create: string,
    files: (name: string) => string,
    updates = `http://${this.vms.lan.serviceOf("updates")}`,
  ): Promise<void> {
    // The cluster gets the default maintenance window, in the time zone of its operator.
    await this.site.sh(
      `export TZ=${findNightZone()}; ${create.trim()} --gateway 192.168.122.2 --update-server ${updates}`,
    );
    const insecure = ["[[registry]]", `location = "${this.registryName}"`, "insecure = true"];
    const common = fileEntry("/etc/containers/registries.conf", ...insecure);
    for (const name of this.names) await appendFile(this.site.work.join("prod", `${name}.bu`), common + files(name));
    await this.site.sh("osctl cluster render");
  }

  async boot(): Promise<void> {
    await Promise.all(this.names.map((name) => this.site.boot(name)));
  }

  async publish(version: string, change: Variant = {}): Promise<void> {
    await this.#publish(version, change);
    this.site.timeline.add("operator", `has published ${version}`);
    // This saves up to five minutes. A machine that does not answer finds the version at its next regular check.
    if (this.site.machines.length > 0) await this.site.try(`osctl update check -n ${this.#listVms().join()}`);
  }

  /** Returns the ids of the machines' boots. */
  async boots(): Promise<string[]> {
    return await Promise.all(this.names.map((name) => this.site.on(name, "cat /proc/sys/kernel/random/boot_id")));
  }

  /** Waits until the status of each VM's update agent is as wanted, and notes each step in the timeline. */
  async follow(what: string, isWanted: (status: string) => boolean, timeoutMs = this.vms.patienceMs): Promise<void> {
    const follow = async (name: string) => {
      let last = "";
      const look = async () => {
        // A reboot may swallow the answer.
        const status = summary(
          (await this.site.machine(name).exec(`cat ${STATUS}`, { timeoutMs: scaled(20_000) })).stdout,
        );
        if (status !== last) this.site.timeline.add(name, status);
        last = status;
        return isWanted(status);
      };
      // Looking more often takes so much of the emulated CPUs that members of etcd count as unhealthy.
      await waitFor(`${name}: ${what}`, look, { timeoutMs, everyMs: 10_000 });
    };
    await Promise.all(this.#listVms().map(follow));
  }

  #listVms(): string[] {
    return this.names.filter((name) => !this.vms.containerNames.includes(name));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#parts.disposeAsync();
  }
}

/** Returns a status as one line, such as `1.0.0 waiting (2.0.0): draining: …`. */
function summary(json: string): string {
  const { booted, state, target, note } = JSON.parse(json) as StatusView;
  const version = `${booted.version}${booted.onTrial ? " on trial," : ""}`;
  return `${version} ${state}${target === null ? "" : ` (${target.version})`}${note === null ? "" : `: ${note}`}`;
}
