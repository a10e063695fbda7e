import { appendFile, writeFile } from "node:fs/promises";
import { type Services, waitFor } from "@keelson/cluster";
import type { StatusView } from "@keelson/update/client";
import { fileEntry, Vms } from "./hypervisors.ts";
import { MtlsSite } from "./mtls-site.ts";
import { kernelArguments } from "./named-cluster.ts";
import { TestRegistry, webImage } from "./registry.ts";
import { Releases, type Variant } from "./releases.ts";
import { webFile } from "./service-site.ts";
import { UpdateServerProcess } from "./update-server.ts";

export const NAMES = ["m1", "m2", "m3"] as const;
/** Requests a second that the web server can answer on a slow host. Each one starts a CGI script, which takes half a second or more under emulation. */
export const EMULATED_RATE = 0.25;
const STATUS = "/run/keelson/update-status.json";
const AGENT = [
  "UPDATED_AGENT_TIMING_STEADY_INTERVAL_SECS=15",
  "UPDATED_AGENT_TIMING_RETRY_MIN_SECS=5",
  "UPDATED_UPDATES_VERIFY=sample",
  "UPDATED_HEALTH_DEADLINE_SECS=900",
];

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

  static async create(given: Variant = {}, services: Services = {}): Promise<UpdatingSite> {
    await using parts = new AsyncDisposableStack();
    const variant = { ...given, kernelArguments: kernelArguments() };
    const registry = parts.use(await TestRegistry.start());
    const releases = parts.use(await Releases.create());
    const { image } = await releases.publishWithImage("1.0.0", variant);
    const server = parts.use(await UpdateServerProcess.start(releases.root));
    const vms = await Vms.create(NAMES, image, { ...services, updates: server.port, registry: registry.port });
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

  /** Deploys a web server with one replica, so that only the surge replica can bridge a drain. Returns its URLs. */
  async deployWeb(): Promise<string[]> {
    const { site, vms } = this;
    await this.registry.push("web:1", webImage("hello"));
    await writeFile(
      site.work.join("web.container"),
      webFile(
        "Exec=/bin/busybox httpd -f -p 8080 -h /www",
        "Port=8080/http\nHost=shop.example.com",
        `${this.registryName}/web:1`,
      ),
    );
    await site.sh("fleetctl --request-timeout 120 deploy --no-resolve-image web.container");
    const urls = this.names.map((name) => `http://${vms.addressOf(name)}`);
    for (const url of urls) await site.eventually(`curl -sf --noproxy '*' -H 'Host: shop.example.com' ${url}`);
    return urls;
  }

  /** Name and port of the registry, for machines. */
  get registryName(): string {
    return this.vms.lan.serviceOf("registry");
  }

  /** Runs `osctl cluster create …`, and adds what leads machines to the servers. `files` returns further entries of `storage.files`. */
  async describe(
    create: string,
    files: (name: string) => string,
    updates = `http://${this.vms.lan.serviceOf("updates")}`,
  ): Promise<void> {
    await this.site.sh(`${create.trim()} --gateway 192.168.122.2 --update-server ${updates} --maintenance-window none`);
    const insecure = ["[[registry]]", `location = "${this.registryName}"`, "insecure = true"];
    const common =
      fileEntry("/etc/containers/registries.conf", ...insecure) +
      fileEntry("/etc/systemd/system/updated.service.d/timing.conf", "[Service]", `Environment=${AGENT.join(" ")}`);
    for (const name of this.names) await appendFile(this.site.work.join("prod", `${name}.bu`), common + files(name));
    await this.site.tune(this.names);
  }

  async boot(): Promise<void> {
    await Promise.all(this.names.map((name) => this.site.boot(name)));
  }

  async publish(version: string, change: Variant = {}): Promise<void> {
    await this.#publish(version, change);
    this.site.timeline.add("operator", `has published ${version}`);
  }

  /** Returns the ids of the machines' boots. */
  async boots(): Promise<string[]> {
    return await Promise.all(this.names.map((name) => this.site.on(name, "cat /proc/sys/kernel/random/boot_id")));
  }

  /** Waits until the status of each machine's update agent is as wanted, and notes each step in the timeline. */
  async follow(what: string, isWanted: (status: string) => boolean, timeoutMs = this.vms.patienceMs): Promise<void> {
    const follow = async (name: string) => {
      let last = "";
      const look = async () => {
        // A reboot may swallow the answer.
        const status = summary((await this.site.machine(name).exec(`cat ${STATUS}`, { timeoutMs: 20_000 })).stdout);
        if (status !== last) this.site.timeline.add(name, status);
        last = status;
        return isWanted(status);
      };
      // Looking more often takes so much of the emulated CPUs that members of etcd count as unhealthy.
      await waitFor(`${name}: ${what}`, look, { timeoutMs, everyMs: 10_000 });
    };
    await Promise.all(this.names.map(follow));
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
