import { join } from "node:path";
import { ClusterNetwork, openServices, type Services, serviceAddress } from "@keelson/cluster";
import { run } from "@keelson/host/command";
import { findProgram } from "@keelson/image-builder";
import { type ProcessHandle, startProcess, tempDir, upstreamPackage } from "@keelson/testkit";

const DOMAIN = "lan.example";

/** Returns why a network with its own servers cannot be made here, or undefined. */
export async function whyNoLan(): Promise<string | undefined> {
  if (findProgram("dnsmasq") === undefined) return "dnsmasq not found: apt-get install dnsmasq-base";
  const chrony = await upstreamPackage("chrony", "bookworm");
  return chrony.ok ? undefined : `no time server: ${chrony.reason}`;
}

/**
 * A network of VMs with servers for DNS, DHCP (dnsmasq) and time (chrony), and without a way out. Machines get their address and host name by DHCP.
 * Services of the host's loopback have names. That called `pxe` has the boot file.
 */
export class Lan implements AsyncDisposable {
  readonly #parts: AsyncDisposableStack;
  readonly network: ClusterNetwork;
  readonly #dnsmasq: ProcessHandle;
  readonly #services: Services;

  private constructor(
    parts: AsyncDisposableStack,
    network: ClusterNetwork,
    dnsmasq: ProcessHandle,
    services: Services,
  ) {
    this.#parts = parts;
    this.network = network;
    this.#dnsmasq = dnsmasq;
    this.#services = services;
  }

  /** @param containers the machines that are containers instead of VMs */
  static async create(names: readonly string[], services: Services, containers: readonly string[] = []): Promise<Lan> {
    const chrony = await upstreamPackage("chrony", "bookworm");
    if (!chrony.ok) throw new Error(chrony.reason);
    await using parts = new AsyncDisposableStack();
    const network = parts.use(
      await ClusterNetwork.create(names, (name) => (containers.includes(name) ? "veth" : "tap")),
    );
    parts.use(await openServices(network, services));
    const { hub, hostAddress, machines } = network.plan;
    const gateway = hostAddress.replace(/\.1$/, ".2");
    await run(["ip", "-n", hub, "address", "add", `${gateway}/24`, "dev", "mgmt"]);
    const work = parts.use(await tempDir("lan"));
    const start = (program: string, args: readonly string[], env = process.env) =>
      parts.use(startProcess("nsenter", [`--net=/run/netns/${hub}`, program, ...args], { cwd: work.path, env }));
    const time = [`pidfile ${work.join("chronyd.pid")}`, "cmdport 0", "bindcmdaddress /", "local stratum 2", "allow"];
    start(join(chrony.dir, "usr/sbin/chronyd"), ["-d", "-x", "-u", "root", ...time], chrony.env);
    const records = Object.keys(services).map((name) => [name, serviceAddress(services, name).host]);
    const script = "pxe" in services ? serviceAddress(services, "pxe") : undefined;
    const options = [
      ["--keep-in-foreground", "--conf-file=/dev/null", "--user=root", "--log-facility=-", "--log-queries"],
      ["--no-resolv", "--no-hosts", "--interface=mgmt", "--bind-interfaces", `--local=/${DOMAIN}/`],
      ["--dhcp-authoritative", `--dhcp-leasefile=${work.join("leases")}`, `--dhcp-range=${gateway},static`],
      [`--dhcp-option=option:router,${gateway}`, `--dhcp-option=option:ntp-server,${gateway}`],
      machines.map(({ name, hostAddress: own }, i) => `--dhcp-host=${macOf(i)},${own},${name}`),
      machines.map(({ name, hostAddress: own }) => `--host-record=${name}.${DOMAIN},${own}`),
      script === undefined ? [] : [`--dhcp-boot=http://${script.host}:${script.port}/boot.ipxe`],
      records.map(([name, address]) => `--host-record=${name}.${DOMAIN},${address}`),
    ];
    const dnsmasq = start(findProgram("dnsmasq") ?? "dnsmasq", options.flat());
    await dnsmasq.waitForLine(/started/);
    return new Lan(parts.move(), network, dnsmasq, services);
  }

  /** Network namespace in which QEMU must run. */
  get namespace(): string {
    return this.network.plan.hub;
  }

  /** Returns a machine's interface in the namespace, and its address, at which the host reaches it. */
  cardOf(name: string): { readonly tap: string; readonly address: string; readonly mac: string } {
    const index = this.network.plan.machines.findIndex((machine) => machine.name === name);
    const machine = this.network.plan.machines[index];
    if (machine === undefined) throw new Error(`no machine ${name} in the network`);
    return { tap: machine.tap, address: machine.hostAddress, mac: macOf(index) };
  }

  /** Returns the DNS name of a machine. */
  nameOf(machine: string): string {
    return `${machine}.${DOMAIN}`;
  }

  /** Returns `NAME:PORT` of a service, for machines. */
  serviceOf(name: string): string {
    return `${name}.${DOMAIN}:${serviceAddress(this.#services, name).port}`;
  }

  /** Returns `ADDRESS:PORT` of a service, for machines that resolve no names. */
  addressOf(name: string): string {
    const { host, port } = serviceAddress(this.#services, name);
    return `${host}:${port}`;
  }

  /** Returns the names for which machines have asked, and which the network does not have. */
  strangeNames(): string[] {
    const asked = this.#dnsmasq.output().matchAll(/query\[\w+\] (\S+) from/g);
    return [...new Set([...asked].map((match) => match[1] ?? ""))].filter((name) => !name.endsWith(`.${DOMAIN}`));
  }

  /** Returns the output of the server for DNS and DHCP. */
  output(): string {
    return this.#dnsmasq.output();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#parts.disposeAsync();
  }
}

function macOf(index: number): string {
  return `52:54:00:6c:00:${(index + 1).toString(16).padStart(2, "0")}`;
}
