import { randomInt, randomUUID } from "node:crypto";
import { once } from "node:events";
import { chmod, mkdir, rm, stat, writeFile } from "node:fs/promises";
import { createServer, isIPv4 } from "node:net";
import { uptime } from "node:os";
import { dirname, join } from "node:path";
import { replaceFile } from "@keelson/host/files";
import { readMachineMemory } from "@keelson/host/memory";
import { ignoreMissing, listOptional, readOptional } from "@keelson/host/optional";
import { readWritableVolumes } from "@keelson/machine-guard";
import { countConnections, countSockets, hasUdpListener, listeningPorts, machineRoutes } from "@keelson/proxy";
import { addressAt, subnetsOverlap } from "@keelson/proxy/core";
import type { FileEntries, Runtime } from "@keelson/service-records/schemas";
import { ADDRESS_VARIABLE, parseReplicaUnit, projectNetwork, ServiceError } from "@keelson/service-records/schemas";
import { parseJsonObject, type UnitName } from "@keelson/types";
import { isScratchPath, unnamedVolumeTarget } from "@keelson/unit";
import { formatTable } from "../traffic/core/table-cache.ts";
import { readFootprint } from "./footprint.ts";
import type { Address, AgentState, ReplicaHost } from "./host.ts";
import { probePort } from "./port-probe.ts";

/** Ports for `Port=auto`: below those of Kubernetes' NodePorts and of outgoing connections. */
const AUTO_PORTS = [20_000, 30_000] as const;
/** Subnets for the bridges of projects. The second pool is for machines that route the first. */
const SUBNETS = ["172.16", "10.87"].flatMap((pool) => Array.from({ length: 192 }, (_, i) => `${pool}.${64 + i}.0/24`));

/** systemd reports a process before it has entered the container's network. Each network has inodes of its own in /proc. */
async function hasOwnNetwork(pid: number): Promise<boolean> {
  const [own, ofMachine] = await Promise.all(
    [pid, "self"].map((id) => stat(`/proc/${id}/net/tcp`).catch(ignoreMissing)),
  );
  return own !== undefined && own.ino !== ofMachine?.ino;
}

/** {@link ReplicaHost} on the files of a machine. */
export class MachineHost implements ReplicaHost {
  readonly state: AgentState;
  readonly probe = probePort;
  readonly readFootprint = readFootprint;
  readonly readMemory = readMachineMemory;
  /** `%t` of the units. */
  readonly #directory: string;
  readonly #range: () => string;
  readonly #allocated = new Map<UnitName, Address>();
  #saved: { readonly own: string; readonly table?: AgentState["table"] } = { own: "" };
  #saving = Promise.resolve();
  #allocating: Promise<unknown> = Promise.resolve();

  private constructor(directory: string, state: AgentState, range: () => string) {
    this.#directory = directory;
    this.state = state;
    this.#range = range;
    for (const [unit, { address, autoPort }] of Object.entries(state.replicas))
      this.#allocated.set(unit, { address, autoPort });
  }

  /** Reads the state of the previous fleetd, and deletes what it left of units that are no longer `loaded`. */
  static async open(directory: string, loaded: ReadonlySet<UnitName>, range: () => string): Promise<MachineHost> {
    const saved = parseJsonObject((await readOptional(join(directory, "fleet/services.json"))) ?? "");
    const state: AgentState = { bootId: randomUUID(), runs: {}, replicas: {}, subnets: {}, ...saved };
    for (const unit of Object.keys(state.replicas)) if (!loaded.has(unit)) delete state.replicas[unit];
    const host = new MachineHost(directory, state, range);
    await mkdir(join(directory, "fleet"), { recursive: true });
    await mkdir(host.#pathOf(""), { recursive: true, mode: 0o700 });
    for (const name of await listOptional(host.#pathOf("")))
      if (!loaded.has(name.replace(/\.pull$/, ""))) await host.remove(name);
    return host;
  }

  /** One at a time, so that an earlier state never replaces a later one. */
  saveState(): Promise<void> {
    this.#saving = this.#saving.catch(() => {}).then(() => this.#save());
    return this.#saving;
  }

  async #save(): Promise<void> {
    const { table, ...rest } = this.state;
    const own = JSON.stringify(rest);
    if (own === this.#saved.own && table === this.#saved.table) return;
    const text = table === undefined ? own : `{"table":${formatTable(table)},${own.slice(1)}`;
    await replaceFile(join(this.#directory, "fleet/services.json"), text, { mode: 0o600, durable: false });
    this.#saved = { own, table };
  }

  allocate(unit: UnitName, runtime: Runtime): Promise<Address> {
    return this.#inTurn(() => this.#allocate(unit, runtime));
  }

  /**
   * Frees the subnets of destroyed projects, and forgets the runs of destroyed jobs. A project that still exists keeps its subnet
   * without a replica, because otherwise each run of a job would reload the proxy.
   */
  async prune(projects: ReadonlySet<string>, services: Pick<ReadonlySet<string>, "has">): Promise<void> {
    const { runs } = this.state;
    for (const unit of Object.keys(runs)) if (!services.has(parseReplicaUnit(unit)?.service ?? "")) delete runs[unit];
    await this.#inTurn(() => this.#freeSubnets(projects));
  }

  /** Runs changes of addresses sequentially, so that no subnet is freed while a replica gets an address in it. */
  #inTurn<T>(change: () => Promise<T>): Promise<T> {
    const result = this.#allocating.then(change);
    this.#allocating = result.catch(() => {});
    return result;
  }

  /** Frees the subnets in which no container has an address, except those of the projects to keep. Their bridges are reused. */
  async #freeSubnets(kept: ReadonlySet<string>): Promise<void> {
    for (const [subnet, project] of Object.entries(this.state.subnets)) {
      if (kept.has(project)) continue;
      if (this.#allocated.values().some(({ address }) => subnetsOverlap(subnet, `${address}/32`))) continue;
      const leases = join(this.#directory, "rkt/ipam", projectNetwork(project));
      // An operator may have started a container in the project's network.
      if ((await listOptional(leases)).some((name) => isIPv4(name))) continue;
      await rm(this.#networkFile(project), { force: true });
      await rm(leases, { recursive: true, force: true });
      delete this.state.subnets[subnet];
    }
  }

  #networkFile(project: string): string {
    return join(this.#directory, "rkt/net.d", `${projectNetwork(project)}.conflist`);
  }

  async #allocate(unit: UnitName, { network, project, ports }: Runtime): Promise<Address> {
    const subnet = network === "bridge" ? await this.#subnetOf(project) : undefined;
    const autoPort = ports.some(({ port }) => port === 0) ? await this.#freePort() : undefined;
    // Also another one than the replica had, to which the kernel and the proxy may still hold connections.
    const used = new Set(this.#allocated.values().map((other) => other.address));
    const first = randomInt(253);
    const candidates =
      subnet === undefined ? [] : Array.from({ length: 253 }, (_, i) => addressAt(subnet, 2 + ((first + i) % 253)));
    const address = subnet === undefined ? "127.0.0.1" : candidates.find((one) => !used.has(one));
    if (address === undefined)
      throw new ServiceError(`this machine has no free address for another container of the project ${project}`);
    this.#allocated.set(unit, { address, autoPort });
    return { address, autoPort };
  }

  async install(
    unit: UnitName,
    { address, autoPort }: Address,
    files: FileEntries,
    ownNames: readonly string[] = [],
  ): Promise<void> {
    const root = this.#pathOf(unit);
    await rm(root, { recursive: true, force: true });
    await mkdir(root);
    for (const { path, data, isExecutable } of files) {
      const target = join(root, path);
      await mkdir(data === undefined ? target : dirname(target), { recursive: true });
      if (data !== undefined) await writeFile(target, Buffer.from(data, "base64"));
      // For any user of the container. On the machine only root enters the directory above.
      await chmod(target, data === undefined || isExecutable === true ? 0o755 : 0o644);
    }
    const variables = {
      [ADDRESS_VARIABLE]: address,
      PORT: autoPort,
      RKT_HOSTNAME: ownNames[0],
      RKT_OWN_NAMES: ownNames.join(" "),
    };
    const lines = Object.entries(variables).map(([name, value]) => (value ? `${name}=${value}\n` : ""));
    await writeFile(join(root, "variables"), lines.join(""));
  }

  async setPolicy(unit: UnitName, text: string): Promise<void> {
    // The replica may have just been removed.
    await replaceFile(join(this.#pathOf(unit), "policy"), text, { durable: false }).catch(ignoreMissing);
  }

  async setRegistryAuth(unit: UnitName, auth: Uint8Array | undefined): Promise<void> {
    const root = this.#pathOf(`${unit}.pull`);
    if (auth === undefined) return await rm(root, { recursive: true, force: true });
    await mkdir(root, { recursive: true });
    await replaceFile(join(root, "auth.json"), auth, { mode: 0o600, durable: false });
    await replaceFile(join(root, "variables"), `REGISTRY_AUTH_FILE=${join(root, "auth.json")}\n`, { durable: false });
  }

  async remove(unit: UnitName): Promise<void> {
    this.#allocated.delete(unit);
    for (const name of [unit, `${unit}.pull`]) await rm(this.#pathOf(name), { recursive: true, force: true });
  }

  uptimeMs(): number {
    return 1_000 * uptime();
  }

  async setDeadline(...[unit, deadline]: Parameters<ReplicaHost["setDeadline"]>): Promise<void> {
    const path = join(this.#directory, "fleet/fences", unit);
    if (deadline === undefined) return await rm(path, { force: true });
    await mkdir(dirname(path), { recursive: true });
    // In hundredths of a second, as /proc/uptime has them.
    await replaceFile(path, `${Math.floor(deadline.stopMs / 10)} ${Math.floor(deadline.killMs / 10)}\n`, {
      durable: false,
    });
  }

  async readUnnamedVolumes(unit: UnitName): Promise<string[]> {
    return (await readWritableVolumes(unit)).filter((source) => {
      const target = unnamedVolumeTarget(source);
      return target !== undefined && !isScratchPath(target);
    });
  }

  async readOpenPorts(pid: number, { hasLoopback = false } = {}): Promise<ReadonlySet<number>> {
    return (await hasOwnNetwork(pid)) ? await listeningPorts(`/proc/${pid}/net`, { hasLoopback }) : new Set();
  }

  countSockets(pid: number): number {
    return countSockets(`/proc/${pid}/net`);
  }

  async hasUdpListener(pid: number): Promise<boolean> {
    return (await hasOwnNetwork(pid)) && (await hasUdpListener(`/proc/${pid}/net`));
  }

  countConnections(pid: number, ports: readonly number[]): Promise<number> {
    return countConnections(`/proc/${pid}/net`, ports);
  }

  #pathOf(name: string): string {
    return join(this.#directory, "fleet/files", name);
  }

  async #freePort(): Promise<number> {
    for (let attempt = 0; attempt < 100; attempt++) {
      const port = randomInt(...AUTO_PORTS);
      const server = createServer().listen(port);
      const isFree = await once(server, "listening").then(
        () => true,
        () => false,
      );
      server.close();
      if (isFree && !this.#allocated.values().some(({ autoPort }) => autoPort === port)) return port;
    }
    throw new ServiceError("this machine has no free port for Port=auto");
  }

  /** Returns the subnet of a project's bridge, and defines its network for rkt. */
  async #subnetOf(project: string): Promise<string> {
    const routed = (await machineRoutes())
      .filter(({ device }) => !device.startsWith("rktp"))
      .map(({ subnet }) => subnet);
    const { subnets } = this.state;
    const isFree = (one: string) =>
      subnets[one] === undefined && ![...routed, this.#range()].some((other) => subnetsOverlap(one, other));
    // Projects whose replicas have all moved to other machines give way.
    if (!SUBNETS.some(isFree)) await this.#freeSubnets(new Set([project]));
    const subnet = SUBNETS.find((one) => subnets[one] === project) ?? SUBNETS.find(isFree);
    if (subnet === undefined) throw new ServiceError(`this machine has no free subnet for the project ${project}`);
    subnets[subnet] = project;
    const name = projectNetwork(project);
    const ipam = { type: "host-local", dataDir: "/run/rkt/ipam", ranges: [[{ subnet }]] };
    const plugins = [
      {
        type: "bridge",
        bridge: `rktp${SUBNETS.indexOf(subnet)}`,
        isGateway: true,
        isDefaultGateway: true,
        ipMasq: true,
        hairpinMode: true,
        ipam,
      },
      { type: "portmap", capabilities: { portMappings: true }, snat: true },
    ];
    const path = this.#networkFile(project);
    await mkdir(dirname(path), { recursive: true });
    await replaceFile(path, `${JSON.stringify({ cniVersion: "0.4.0", name, plugins })}\n`, { durable: false });
    return subnet;
  }
}
