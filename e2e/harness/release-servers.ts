import { mkdir, mkdtemp } from "node:fs/promises";
import { ClusterNetwork, openServices, type Services, serviceAddress } from "@keelson/cluster";
import { DebianMachine, type DebianSuite } from "./debian-machine.ts";
import { ClusterFixture } from "./fixture.ts";
import { TestRegistry, webImage } from "./registry.ts";
import { ReleaseSite } from "./release-site.ts";

/** Clean Debian machines as a new user has them: they reach a web server for releases, and a registry in place of Docker Hub. */
export class ReleaseServers extends ClusterFixture<DebianMachine> {
  /** The web server, which hosts no release yet. */
  readonly site: ReleaseSite;
  /** It has the image of `examples/hello.container`. */
  readonly registry: TestRegistry;
  readonly #network: ClusterNetwork;

  private constructor(parts: AsyncDisposableStack, site: ReleaseSite, registry: TestRegistry, network: ClusterNetwork) {
    super({ parts, commandMs: 600_000 });
    parts.defer(async () => {
      for (const name of this.byName.keys()) await this.destroy(name);
    });
    this.site = site;
    this.registry = registry;
    this.#network = network;
  }

  /** Boots no machine. The machines will also reach the `others` on the host's loopback, at the address of the site. */
  static async create(names: readonly string[], others: Services = {}): Promise<ReleaseServers> {
    await using parts = new AsyncDisposableStack();
    const site = parts.use(await ReleaseSite.start());
    const registry = parts.use(await TestRegistry.start());
    await registry.push("library/busybox:1", webImage("the default command of the image"));
    const network = parts.use(await ClusterNetwork.create(names, "veth"));
    const services = { ...others, release: site.port, registry: registry.port };
    parts.use(await openServices(network, services));
    site.host = serviceAddress(services, "release").host;
    await mkdir(site.work.join("disk"));
    return new ReleaseServers(parts.move(), site, registry, network);
  }

  /** Boots a clean Debian that has mirrors for Debian's packages and for container images. All machines share /disk. */
  async boot(name: string, suite: DebianSuite): Promise<DebianMachine> {
    const { site, registry } = this;
    const netns = this.#network.plan.machines.find((machine) => machine.name === name)?.netns ?? "";
    const disk = site.work.join("disk");
    const containers = await mkdtemp(site.work.join(name));
    const machine = await DebianMachine.boot(suite, disk, disk, { name, netns, containers });
    this.byName.set(name, machine);
    await machine.run(`mkdir -p /etc/containers
      printf '[[registry]]\\nprefix = "docker.io"\\nlocation = "${site.host}:${registry.port}"\\ninsecure = true\\n' >/etc/containers/registries.conf
      echo 'Acquire::http::Proxy "http://${site.host}:${site.port}"; Acquire::http::Proxy::${site.host} "DIRECT";' >/etc/apt/apt.conf.d/zz-proxy
      echo 'Acquire::Languages "none";' >>/etc/apt/apt.conf.d/zz-proxy`);
    return machine;
  }

  /** Cuts the power of a machine, which never returns. */
  async destroy(name: string): Promise<void> {
    await this.byName.get(name)?.[Symbol.asyncDispose]();
    this.byName.delete(name);
  }
}
