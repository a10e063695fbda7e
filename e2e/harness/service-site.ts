import { appendFile, writeFile } from "node:fs/promises";
import { type Services, serviceAddress } from "@keelson/cluster";
import type { ContainerMachine } from "@keelson/cluster/container";
import { run } from "@keelson/host/command";
import type { ServiceEntity } from "@keelson/services/client";
import { scaled } from "@keelson/testkit";
import { Containers, fileEntry } from "./hypervisors.ts";
import { MtlsSite } from "./mtls-site.ts";
import { TestRegistry } from "./registry.ts";

/** Returns the lines of a registries.conf in which `registry.example` is at another address. */
const mirrorOf = (location: string): string[] => [
  "[[registry]]",
  'prefix = "registry.example"',
  `location = "${location}"`,
  "insecure = true",
];

/** Copies the files of Keelson's packages and of their new dependencies. */
const INSTALL = `cd "$1"; tar -c usr/lib/keelson usr/lib/rkt usr/lib/sysusers.d/keelson.conf usr/lib/systemd/system/fleet* | tar -xC "$0"
  tar -c usr/bin usr/sbin usr/lib/iproute2 usr/lib/x86_64-linux-gnu | tar -xC "$0" --skip-old-files`;

/** A cluster with mTLS of machines with systemd, and a registry that they and the operator know as `registry.example`. */
export class ServiceSite {
  readonly site: MtlsSite;
  readonly containers: Containers;
  readonly registry: TestRegistry;

  private constructor(site: MtlsSite, containers: Containers, registry: TestRegistry) {
    this.site = site;
    this.containers = containers;
    this.registry = registry;
  }

  /** Boots no machine. The machines will also reach `services` of the host. */
  static async create(
    parts: AsyncDisposableStack,
    names: readonly string[],
    services?: Services,
  ): Promise<ServiceSite> {
    const registry = parts.use(await TestRegistry.start());
    const containers = await Containers.create(names, { ...services, registry: registry.port });
    const own = new ServiceSite(parts.use(await MtlsSite.create(containers)), containers, registry);
    await own.write({ "registries.conf": mirrorOf(registry.host).join("\n") });
    own.site.variables = { CONTAINERS_REGISTRIES_CONF: own.site.work.join("registries.conf") };
    return own;
  }

  /** Starts a cluster of new machines. Those after the third are workers. */
  async start(names: readonly string[], bootstrap = "osctl cluster start"): Promise<void> {
    const { site, containers } = this;
    const { host, port } = serviceAddress({ registry: this.registry.port }, "registry");
    await site.sh(
      `osctl cluster create prod --machines ${names.length} --addresses ${names.map((name) => containers.addressOf(name)).join()} > created.txt`,
    );
    for (const name of names)
      await appendFile(
        site.work.join("prod", `${name}.bu`),
        fileEntry("/etc/containers/registries.conf", ...mirrorOf(`${host}:${port}`)),
      );
    await site.sh("osctl cluster render");
    await Promise.all(names.map((name) => site.boot(name)));
    await site.sh(bootstrap);
    await site.eventually(`test $(fleetctl list-machines --no-legend | wc -l) = ${names.length}`);
  }

  /** Installs the current release, or that of a clone, on a running server. It works as on Debian, since a reboot would end the units. */
  async install(name: string, clone?: string): Promise<void> {
    const { site, containers } = this;
    const root = `/proc/${(site.machine(name) as ContainerMachine).pid}/root`;
    await run(["sh", "-ec", INSTALL, root, containers.rootfsOf(clone)], { timeoutMs: scaled(300_000) });
    await site.on(name, "systemd-sysusers; systemctl daemon-reload; systemctl restart etcd fleetd");
    await site.eventually("osctl status; etcdctl endpoint health --cluster");
  }

  /** Writes files to the operator's directory. */
  async write(files: Readonly<Record<string, string>>): Promise<void> {
    for (const [name, text] of Object.entries(files)) await writeFile(this.site.work.join(name), text);
  }

  /** Runs commands that must fail, and returns their exit code and output, such as `1: web: …`. */
  async failure(script: string): Promise<string> {
    const { code, stdout, stderr } = await this.site.try(script);
    this.site.timeline.add("operator", `${script}: exit code ${code}`);
    if (process.env["KEELSON_KEEP"] === "1") process.stdout.write(stdout + stderr);
    return `${code}: ${stdout}${stderr}`;
  }

  async status(service: string): Promise<ServiceEntity> {
    return JSON.parse((await this.site.try(`fleetctl status -o json ${service}`)).stdout);
  }

  async machineId(name: string): Promise<string> {
    return (await this.site.on(name, "cat /etc/machine-id")).trim();
  }

  /** Returns the invocations of all of fleet's units on some machines, which change with each start. */
  async invocations(names: readonly string[]): Promise<string[]> {
    const script =
      "cd /run/fleet/units 2>/dev/null || exit 0; for unit in $(ls); do echo $unit $(systemctl show --value -p InvocationID $unit); done";
    return (await Promise.all(names.map((name) => this.site.on(name, script)))).join("").trim().split("\n");
  }
}

/** Returns a `.container` file for busybox's web server on port 8080, with further lines of [Container] and [X-Fleet]. */
export function webFile(container = "", fleet = "", image = "registry.example/web:1"): string {
  return `[Container]\nImage=${image}\nStopSignal=SIGKILL\n${container}\n[X-Fleet]\n${fleet}\n`;
}
