import {
  type ClusterState,
  ConsoleServer,
  type ConsoleSource,
  Latest,
  type MachineState,
  type UnitState,
} from "@keelson/console";
import type { EtcdClient } from "@keelson/etcd-client";
import {
  ConfigError,
  EtcdStore,
  FleetClient,
  type FleetClientOptions,
  type Fleetd,
  type MachineRecord,
  type OpenedManager,
  type UnitRecord,
} from "@keelson/fleet";
import { DEFAULT_ENDPOINT } from "@keelson/fleet/client";
import { shownMetadata } from "@keelson/fleet/internal";
import { Semaphore } from "@keelson/locksmith";
import { SystemClock } from "@keelson/log/system";
import { ServiceWatch } from "@keelson/services/watch";
import type { MachineId } from "@keelson/types";
import { LostMachines } from "./lost-machines.ts";
import { machineNames } from "./machine-names.ts";

/** Number of lines of a log that the page shows. */
const LOG_LINES = 200;
/** Timeout for the status of an etcd member. */
const STATUS_TIMEOUT_MS = 2_000;
/** Sorts `m10` after `m9`. */
const byName = new Intl.Collator("en", { numeric: true });

export interface FleetSourceOptions {
  readonly fleetd: Pick<Fleetd, "registry" | "agent" | "urls">;
  readonly manager: Pick<OpenedManager["manager"], "journal">;
  readonly machineId: MachineId;
  readonly etcd: EtcdClient;
  /** For the fleetds of other machines. */
  readonly tls: FleetClientOptions["tls"];
}

/** Serves the read-only page of the cluster at `http://host:port`. The caller disposes the result. @throws ConfigError */
export async function openConsole(address: string, options: FleetSourceOptions): Promise<ConsoleServer> {
  const { hostname, port } = new URL(address);
  const source = new FleetSource(options);
  const place = { host: hostname, port: Number(port || "80") };
  return await ConsoleServer.start({ source, ...place, clock: new SystemClock() }).catch((cause: unknown) => {
    throw new ConfigError(`no web page at --console ${address}`, {}, { cause });
  });
}

/** Reads the cluster from the registry that this fleetd follows. */
class FleetSource implements ConsoleSource {
  readonly services: ServiceWatch;
  readonly #options: FleetSourceOptions;
  readonly #roles: Latest<ReadonlyMap<string, string>>;
  readonly #lockHolders: Latest<readonly MachineId[]>;
  readonly #clock = new SystemClock();
  readonly #lost = new LostMachines();
  /** Names of the machines that were shown last, by id. */
  #names: ReadonlyMap<MachineId, string> = new Map();

  constructor(options: FleetSourceOptions) {
    const semaphore = new Semaphore({ store: new EtcdStore(options.etcd) });
    const {
      fleetd: { urls },
      tls,
    } = options;
    // The address of a socket that systemd has passed is not known.
    const endpoint =
      urls.find((url) => url.startsWith("unix:")) ?? urls.find((url) => url.startsWith("http")) ?? DEFAULT_ENDPOINT;
    this.services = new ServiceWatch(() => new FleetClient({ endpoint, tls }));
    this.#options = options;
    this.#roles = new Latest(() => rolesOf(options.etcd));
    this.#lockHolders = new Latest(async () => (await semaphore.status()).holders.map(({ id }) => id));
  }

  async look(): Promise<ClusterState> {
    const { registry, agent } = this.#options.fleetd;
    const { view } = registry;
    if (registry.revision === 0) throw new Error("etcd has not answered yet");
    const records = view.machines().map(({ record }) => record);
    const runningOn = Map.groupBy(
      view.allStates().filter(({ state }) => state.activeState === "active"),
      ({ state }) => state.machineId,
    );
    const lost = this.#lost.look(
      records.map((record) => ({ record, units: runningOn.get(record.id)?.map(({ name }) => name) ?? [] })),
      this.#clock.wallMs(),
    );
    const names = machineNames([...records, ...lost.map(({ record }) => record)]);
    this.#names = names;
    const nameOf = (id: MachineId) => names.get(id) ?? id;
    const factsOf = ({ id, publicIp, metadata }: MachineRecord) => [
      ...(publicIp === "" ? [] : [publicIp]),
      ...Object.entries(shownMetadata({ id, metadata }, view)).map((pair) => pair.join("=")),
    ];
    const roles = this.#roles.next();
    const addresses = Map.groupBy(records, ({ publicIp }) => publicIp);
    return {
      name: `as seen by ${nameOf(this.#options.machineId)}`,
      machines: [
        ...records.map(
          (record): MachineState => ({
            name: nameOf(record.id),
            state: "running",
            // Members and machines have only their address in common.
            etcd: addresses.get(record.publicIp)?.length === 1 ? roles?.get(record.publicIp) : undefined,
            cordon: Object.values(view.cordonsOf(record.id)).toSorted().at(-1),
            facts: factsOf(record),
            logs: [],
          }),
        ),
        ...lost.map(({ record, sinceMs }): MachineState => {
          return { name: nameOf(record.id), state: "lost", sinceMs, facts: factsOf(record), logs: [] };
        }),
      ].toSorted((a, b) => byName.compare(a.name, b.name)),
      units: [
        ...view.units().flatMap((unit) => this.#placesOf(unit, nameOf)),
        // fleet has started them elsewhere, or will. If the machine is only cut off, there are two.
        ...lost.flatMap(({ record, units }) =>
          units.map((unit): UnitState => {
            return { unit, desired: view.unit(unit)?.desired ?? "", machine: nameOf(record.id), mayRun: true };
          }),
        ),
      ],
      // A machine is registered by a lease, which it can renew only through a quorum.
      hasQuorum: agent.problem === undefined,
      sides: [],
      lockHolders: this.#lockHolders.next()?.map(nameOf),
    };
  }

  async machineLog(): Promise<string> {
    throw new Error("fleetd reads the logs of units only");
  }

  async unitLog(name: string, machine: string | undefined): Promise<string> {
    const { fleetd, manager, machineId, tls } = this.#options;
    const { view } = fleetd.registry;
    const names = this.#names;
    const shown = [...names].find(([, known]) => known === machine)?.[0];
    const home = machine === undefined ? view.unit(name)?.target : shown;
    if (home === undefined) throw new Error(`${name} is on no machine`);
    if (home === machineId) return (await Array.fromAsync(manager.journal(name, { lines: LOG_LINES }))).join("\n");
    const endpoint = view.machine(home)?.record.apiUrl;
    if (endpoint === undefined)
      throw new Error(`the fleetd of ${names.get(home) ?? home} listens for no other machine`);
    const journal = new FleetClient({ endpoint, tls }).journal(name, { lines: LOG_LINES, machineID: home });
    return (await Array.fromAsync(journal)).join("\n");
  }

  #placesOf({ name: unit, desired, target }: UnitRecord, nameOf: (id: MachineId) => string): UnitState[] {
    const states = this.#options.fleetd.registry.view.statesOf(unit);
    if (states.length === 0) return [{ unit, desired, machine: target === undefined ? undefined : nameOf(target) }];
    return states.map(({ state }) => ({
      unit,
      desired,
      machine: nameOf(state.machineId),
      active: state.activeState,
      sub: state.subState,
      problem: state.problem,
      health: state.health,
    }));
  }
}

/** Returns the roles of the etcd members by the host in their client URLs. */
async function rolesOf({ cluster }: EtcdClient): Promise<ReadonlyMap<string, string>> {
  const members = await cluster.memberList({ linearizable: false, timeoutMs: STATUS_TIMEOUT_MS });
  const roles = members.flatMap(({ id, isLearner, clientUrls: [url] }) => {
    if (url === undefined) return [];
    const role = cluster.status(url, { timeoutMs: STATUS_TIMEOUT_MS }).then(
      ({ leader }) => (leader === 0n ? "no leader" : leader === id ? "leader" : isLearner ? "learner" : "follower"),
      () => "down",
    );
    return [role.then((text): [string, string] => [new URL(url).hostname, text])];
  });
  return new Map(await Promise.all(roles));
}
