// Three Debian servers with default settings, their registry and their off-site storage, and the faults of the servers.
import { copyFile, mkdir } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { serviceAddress } from "@keelson/cluster";
import { run } from "@keelson/host/command";
import type { Command } from "@keelson/services/testing";
import { postgresPrograms, S3_CREDENTIALS, scaled, TestCa, tempDir } from "@keelson/testkit";
import { assert } from "@keelson/types";
import { DebianServers, SERVERS } from "../harness/debian-servers.ts";
import { TestRegistry } from "../harness/registry.ts";
import { OffSite } from "./offsite.ts";
import { FIRST_SECRET, LOGIN, PORTS, pushImages, SECRET } from "./project.ts";

export const KEY_FILE = "/disk/prod.backup-key";
const QUERY_MS = 15_000;

export class Site implements AsyncDisposable {
  readonly servers: DebianServers;
  readonly offSite: OffSite;
  readonly #parts: AsyncDisposableStack;
  readonly #ports: Readonly<Record<"registry" | "s3", number>>;
  readonly #psql: string;
  /** The servers, of which the one with the latest fault is the last. */
  #preferred = [...SERVERS];
  /** The servers that are down, each with the end of its fault. */
  readonly #outages = new Map<string, Promise<void>>();
  readonly #lost = new AbortController();

  private constructor(
    parts: AsyncDisposableStack,
    servers: DebianServers,
    offSite: OffSite,
    registry: TestRegistry,
    psql: string,
  ) {
    this.servers = servers;
    this.offSite = offSite;
    this.#parts = parts;
    this.#ports = { registry: registry.port, s3: offSite.port };
    this.#psql = psql;
  }

  /** Builds the packages, and the images of a script. Boots no server. */
  static async create(script: readonly Command[]): Promise<Site> {
    await using parts = new AsyncDisposableStack();
    const postgres = await postgresPrograms();
    if (!postgres.ok) throw new Error(postgres.reason);
    const storage = parts.use(await tempDir("storage"));
    const ca = new TestCa(storage.path);
    const registry = parts.use(await TestRegistry.start());
    const { host } = serviceAddress({ s3: 0 }, "s3");
    const offSite = parts.use(await OffSite.start(storage.join("s3"), ca, host));
    const servers = parts.use(await DebianServers.create({ registry: registry.port, s3: offSite.port }));
    await pushImages(registry, script);
    await copyFile(ca.caFile, servers.disk.join("s3-ca.crt"));
    await mkdir(servers.disk.join("switches"));
    return new Site(parts.move(), servers, offSite, registry, join(postgres.bin, "psql"));
  }

  /** The server on which commands are typed, and to which clients connect. */
  get entry(): string {
    const [name] = this.#preferred;
    assert(name !== undefined, "the site has a server");
    return name;
  }

  get hasOutage(): boolean {
    return this.#outages.size > 0;
  }

  note(who: string, what: string): void {
    this.servers.timeline.add(who, `${formatClock(Date.now())}  ${what}`);
  }

  async formCluster(): Promise<void> {
    await Promise.all(SERVERS.map((name) => this.#install(name)));
    await this.servers.on("m1", "osctl cluster init >/disk/join.token");
    for (const name of SERVERS.slice(1)) await this.servers.on(name, "osctl join /disk/join.token");
    const credentials = Object.entries(S3_CREDENTIALS).map(([name, value]) => `${name}=${value}`);
    const location = `s3:https://${this.#locate("s3")}/backups/prod`;
    await this.servers.on(
      "m1",
      `printf ${FIRST_SECRET} | fleetctl secret set ${SECRET}
      echo '${credentials.join("\n")}' >s3.env
      fleetctl backup configure --to ${location} --env-file s3.env --cacert /disk/s3-ca.crt >${KEY_FILE}`,
    );
  }

  /** Returns the JSON of a listing of fleetctl, such as `volume list`. */
  async list<T>(listing: string): Promise<T[]> {
    return JSON.parse(await this.servers.machine(this.entry).run(`fleetctl ${listing} -o json`));
  }

  /** Runs a statement from outside the cluster, and returns its rows. @throws Error unless it is acknowledged */
  async query(sql: string): Promise<string[]> {
    const env = { ...LOGIN, PGHOST: this.#address, PGPORT: String(PORTS.db), PGSSLMODE: "disable" };
    const { stdout } = await run([this.#psql, "-XqAtwc", sql], { env, timeoutMs: scaled(QUERY_MS) });
    return stdout.split("\n").filter((line) => line !== "");
  }

  async readPage(service: "gallery" | "web"): Promise<string> {
    const signal = AbortSignal.timeout(scaled(QUERY_MS));
    const response = await fetch(`http://${this.#address}:${PORTS[service]}/`, { signal });
    return (await response.text()).trim();
  }

  /** Kills fleetd or cuts the power, and returns at once. The server comes back by itself after `forMs`. */
  async interrupt(name: string, what: "fleetd" | "power", forMs: number): Promise<void> {
    if (this.#outages.has(name)) return;
    this.#preferred = [...this.#preferred.filter((other) => other !== name), name];
    if (what === "power") await this.servers.machine(name).cutPower();
    // Without the stop, systemd would start fleetd again after half a second.
    else await this.servers.on(name, "systemctl kill --kill-whom=main --signal=KILL fleetd; systemctl stop fleetd");
    const outage = this.#revive(name, what, forMs);
    this.#outages.set(name, outage);
    // A server that fails to return stays in the map, and `loseServers` throws its error.
    outage.then(
      () => this.#outages.delete(name),
      () => this.note(name, "has failed to come back"),
    );
  }

  /** Cuts the power of all servers at once, and deletes them. */
  async loseServers(): Promise<void> {
    this.#lost.abort();
    await Promise.all(this.servers.machines.map((machine) => machine.cutPower()));
    await Promise.all(this.#outages.values());
    for (const name of SERVERS) await this.servers.destroy(name);
  }

  /** Installs a server that takes the place of the lost ones. */
  async addReplacement(name: string): Promise<void> {
    await this.#install(name);
    this.#preferred = [name];
  }

  get #address(): string {
    return this.servers.containers.addressOf(this.entry);
  }

  #locate(service: "registry" | "s3"): string {
    const { host, port } = serviceAddress(this.#ports, service);
    return `${host}:${port}`;
  }

  async #install(name: string): Promise<void> {
    await this.servers.install(name, "trixie", { storage: this.servers.disk.path });
    const location = `location = "${this.#locate("registry")}"`;
    const mirror = ["[[registry]]", 'prefix = "registry.example"', location, "insecure = true"].join("\n");
    await this.servers.on(name, `mkdir -p /etc/containers; echo '${mirror}' >/etc/containers/registries.conf`);
  }

  async #revive(name: string, what: "fleetd" | "power", forMs: number): Promise<void> {
    const { signal } = this.#lost;
    try {
      await delay(forMs, undefined, { signal });
      if (what === "power") await this.servers.powerOn(name);
      else await this.servers.on(name, "systemctl start fleetd");
      this.note(name, "is back");
    } catch (error) {
      if (!signal.aborted) throw error;
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#lost.abort();
    await Promise.allSettled(this.#outages.values());
    await this.#parts.disposeAsync();
  }
}

/** Formats a time like the clocks of the servers, which are the host's clock in UTC. */
export const formatClock = (ms: number): string => new Date(ms).toISOString().slice(11, 23);
