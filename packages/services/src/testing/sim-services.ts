import type { Services, ServicesContext } from "@keelson/fleet/internal";
import { SimFleet, type SimMachine } from "@keelson/fleet/sim";
import type { Proxy } from "@keelson/proxy";
import type { Outcomes, Table } from "@keelson/proxy/core";
import { type Term, whileElected } from "@keelson/service-records";
import { readContainerFacts, ServiceView } from "@keelson/service-records/core";
import type { Runtime, ServiceRecord, Settings } from "@keelson/service-records/schemas";
import { NoKeyError } from "@keelson/service-records/schemas";
import { Prng } from "@keelson/testkit";
import { type Clock, sleep } from "@keelson/types";
import { parseOptions, type UnitManager } from "@keelson/unit";
import { HealthWatch } from "../agent/health-watch.ts";
import type { AgentState, ReplicaHost } from "../agent/host.ts";
import { ProxyChecks } from "../agent/proxy-checks.ts";
import { ProxySync } from "../agent/proxy-sync.ts";
import { Replicas } from "../agent/replicas.ts";
import { VolumeAgent } from "../agent/volumes.ts";
import { controlVolumes } from "../backups/controller.ts";
import type { Proposal } from "../core/proposal.ts";
import { readCurrentFiles } from "../data/current-files.ts";
import { serviceFacts } from "../monitoring/facts.ts";
import { Deployments } from "../releases/controller.ts";
import { type DeployOptions, planDeploy } from "../releases/core/commands/deploy.ts";
import { Rollouts } from "../releases/rollouts.ts";
import { completeHandovers } from "../replicas/controller/handovers.ts";
import { expirePermits } from "../replicas/controller/permits.ts";
import { repairReplicas } from "../replicas/controller/repairs.ts";
import { controlProjectRestores } from "../restores/controller.ts";
import type { SimDisks } from "./sim-disks.ts";
import { SimFences } from "./sim-fences.ts";
import type { SimProxyChecks } from "./sim-proxy-checks.ts";

/** What a machine loses with its power, but not with its fleetd. */
interface Boot {
  state: string;
  table?: Table;
  readonly fences: SimFences;
}

const MACHINE_BYTES = 4 * 2 ** 30;

/** `unready` never listens, and `unpullable` has no image. See `FakeUnitManager` for the others. */
export type Behaviour = "run" | "slow" | "fail" | "restart" | "hang" | "reject" | "unready" | "unpullable";

export interface SimService
  extends Partial<Settings>,
    Partial<Pick<Proposal, "name" | "image" | "after" | "afterStart" | "reliesOnRestarts">>,
    Partial<Pick<Runtime, "isGlobal" | "isJob" | "spread" | "fenceMs" | "network" | "ports">> {
  readonly version: number;
  readonly behaviour?: Behaviour;
  /** Further lines of the unit file. */
  readonly text?: string;
  /** Makes it a container whose image declares these volumes. */
  readonly declared?: readonly string[];
  /** Named volumes of that container, by mount point. A name may end in `:ro`. */
  readonly mounts?: Readonly<Record<string, string>>;
}

export function proposalOf({
  name = "web",
  version,
  image,
  behaviour = "run",
  text = "",
  declared,
  mounts = {},
  after,
  afterStart,
  reliesOnRestarts,
  isGlobal = false,
  isJob,
  spread,
  fenceMs,
  network = "host",
  ports = isJob ? [] : [{ port: 0, isHttp: true }],
  ...settings
}: SimService): Proposal {
  const command = behaviour === "unpullable" ? "fail unpullable" : behaviour;
  const flags = Object.entries(mounts).map(
    ([target, volume], i) =>
      `--volume=v${i},kind=host,source=/var/lib/rkt/volumes/${volume.replace(/:ro$/, ",readOnly=true")} --mount=volume=v${i},target=${target}`,
  );
  const container =
    declared === undefined ? "" : `ExecStartPre=/rt-prepare image:${declared.join()} ${flags.join(" ")}\n`;
  const options = parseOptions(`[Service]\n${container}ExecStart=${command} v${version}\n${text}\n`);
  return {
    name,
    imageConfig: declared && { volumes: [...declared], user: "" },
    options,
    container: readContainerFacts(options),
    runtime: {
      project: "default",
      isContainer: declared !== undefined,
      isGlobal,
      isJob,
      spread,
      fenceMs,
      network,
      ports,
      drainMs: 2_000,
      files: [],
      secrets: [],
    },
    settings: {
      replicas: isJob ? 1 : 3,
      hosts: [],
      listeners: [],
      aliases: [],
      allowFrom: [],
      timeoutMs: 8_000,
      ...settings,
    },
    image,
    after,
    dependsOn: after ?? [],
    afterStart,
    reliesOnRestarts,
  };
}

/** Returns the directories that a simulated container mounts, by mount point. */
export function simulateMounts(unit: string, content: string): Map<string, string> {
  const declared = /image:(\S+)/.exec(content)?.[1]?.split(",") ?? [];
  const directory = `/var/lib/rkt/volumes/.units/${unit.replace(".service", "")}`;
  return new Map([
    ...declared.map((target) => [target, `${directory}/${encodeURIComponent(target)}`] as const),
    ...content
      .matchAll(/source=(\S+) \S+target=(\S+)/g)
      .map(([, source = "", target = ""]) => [target, source] as const),
  ]);
}

/** Machines with the real engine, agent and controller. Store, unit manager, proxy and files are simulated, and nothing is encrypted. */
export class SimServices implements AsyncDisposable {
  readonly fleet: SimFleet;
  readonly view: ServiceView;
  /** Called after each effect of a fleetd. Returns true to kill it there. */
  onEffect: (machine: SimMachine, effect: string) => boolean = () => false;
  /** Called before a machine's proxy gets another table. */
  onTable: (machine: SimMachine, before: Table | undefined, after: Table) => void = () => {};
  /** The machine whose controller was elected last. */
  leader: SimMachine | undefined;
  /** The same for the controller of deployments. */
  projectLeader: SimMachine | undefined;
  /** Called before a unit gets a new process. */
  onStart: (machine: SimMachine, unit: string, content: string) => void = () => {};
  /** Returns the problem that a health check finds in a replica that listens. */
  onProbe: (unit: string, timeoutMs: number, machine: SimMachine) => string | undefined = () => undefined;
  /** The checks of all proxies that start from now on. Default: they make none, like the embedded proxy. */
  proxyChecks: SimProxyChecks | undefined;
  /** What the proxies have counted for the replicas of `web`, by number. The others have a few sessions at random. */
  readonly outcomes = new Map<number, Outcomes>();
  /** The number of connections that each replica has past the proxy. */
  directConnections = 0;
  /** The memory that each replica uses. A machine has 4 GiB. */
  replicaBytes = 2 ** 20;
  /** How far the wall clock of a machine's controller is ahead. */
  readonly skewsMs = new Map<SimMachine, number>();
  /** Whether replicas with the behaviour `unready` have finished their slow start. */
  isEveryReplicaListening = false;
  /** Whether machines can read the key of the proxies. */
  hasProxyKey = true;
  /** The controllers wait for this, as they do for the cluster key. */
  keysImported: Promise<void> | undefined;
  /** Without disks, the machines take part in no operation on volumes. */
  readonly disks: SimDisks | undefined;
  /** The machines that the operator has removed. */
  readonly removed: string[] = [];
  /** The removed machines that have joined again. */
  readonly rejoined: string[] = [];
  readonly membership = () => {
    const stayed = this.fleet.machines.flatMap(({ id }) => (this.removed.includes(id) ? [] : id));
    return { caKeys: [], removed: this.removed, present: [...stayed, ...this.rejoined] };
  };
  #bootCount = 0;
  readonly #rng: Prng;
  readonly #boots = new WeakMap<UnitManager, Boot>();

  /** The machines are called `m1`, `m2` and so on, unless `letter` is another one. */
  constructor(machines = 3, rng = new Prng(1), letter = "m", apiUrl?: string) {
    this.#rng = rng;
    this.fleet = new SimFleet(rng);
    this.view = new ServiceView(this.fleet.registry);
    for (let i = 1; i <= machines; i++) {
      const latencyMs = () => (rng.chance(0.02) ? rng.between(50, 400) : rng.between(1, 5));
      const machine: SimMachine = this.fleet.add(`${letter}${i}`, {
        hasEngine: i <= 3,
        apiUrl,
        metadata: { zone: i <= 3 ? "a" : "b" },
        latencyMs,
        openServices: async (context) => this.#open(machine, context),
      });
    }
  }

  /** Starts deploys, as the API does. */
  async deploy(services: readonly SimService[], options: Omit<DeployOptions, "nowMs"> = {}): Promise<void> {
    const { writer, registry, clock } = this.fleet;
    const proposals = services.map(proposalOf);
    const names = [...proposals.map(({ name }) => name), ...(options.orphans ?? [])];
    await writer.attempt(async () => {
      const current = await readCurrentFiles(registry.store, this.view, names);
      return { ...planDeploy(this.view, proposals, { ...options, current, nowMs: clock.wallMs() }), then: undefined };
    });
  }

  /** Deploys, and returns the record of the first service when its deploy has ended. */
  async complete(...services: readonly SimService[]): Promise<ServiceRecord | undefined> {
    await this.fleet.drive(this.deploy(services));
    const record = () => this.view.get("service", services[0]?.name ?? "web");
    await this.fleet.until(
      "the deploy has ended",
      () => !["deploying", "reverting"].includes(record()?.phase ?? ""),
      600_000,
    );
    await this.fleet.run(3_000);
    return record();
  }

  /** Returns a clock whose wall time is ahead. */
  skewClock(clock: Clock, readSkewMs: () => number): Clock {
    return {
      monotonicMs: () => clock.monotonicMs(),
      after: (ms, fn) => clock.after(ms, fn),
      every: (ms, fn) => clock.every(ms, fn),
      wallMs: () => clock.wallMs() + readSkewMs(),
    };
  }

  /** Returns the table of a machine's proxy; undefined while it has no power. */
  tableOf({ manager }: SimMachine): Table | undefined {
    return this.#boots.get(manager)?.table;
  }

  /** Returns the replicas of `web` that run and get traffic, such as `web@1 on m2`. */
  serving(): string[] {
    return this.fleet.machines.flatMap((machine) => {
      const slots = this.tableOf(machine)?.services.find(({ name }) => name === "web")?.slots ?? [];
      return slots.flatMap(({ local }, i) =>
        local !== undefined && machine.manager.pid(`web@${i}.service`) !== undefined ? `web@${i} on ${machine.id}` : [],
      );
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.fleet[Symbol.asyncDispose]();
  }

  #open(machine: SimMachine, context: ServicesContext): Services {
    const { manager, clock, signal, registry, hasEngine } = context;
    const boot = this.#boots.getOrInsertComputed(manager, () => ({
      state: JSON.stringify({ bootId: String(++this.#bootCount), runs: {}, replicas: {}, subnets: {} }),
      fences: new SimFences(
        machine.manager,
        this.fleet.clock,
        this.#rng.pick([0.99, 0.99, 1, 1.01]),
        (unit, content) => {
          if (machine.manager !== manager) return;
          this.disks?.replayLogs(machine.id, [...simulateMounts(unit, content).values()]);
          this.onStart(machine, unit, content);
        },
      ),
    }));
    /** A killed fleetd does nothing more. */
    const effect = async <T>(name: string, act: () => T | Promise<T>): Promise<T> => {
      if (signal.aborted) await new Promise(() => {});
      const result = await act();
      if (!signal.aborted && this.onEffect(machine, name)) machine.killFleetd();
      if (signal.aborted) await new Promise(() => {});
      return result;
    };
    manager.prepare = async ({ content }) => {
      await effect("pull", () => sleep(clock, this.#rng.below(1_000)));
      if (content.includes("unpullable")) throw new Error("the image cannot be pulled");
    };
    const state = JSON.parse(boot.state) as AgentState;
    const host: ReplicaHost = {
      state,
      async saveState() {
        const text = JSON.stringify(state);
        if (text !== boot.state) await effect("save", () => (boot.state = text));
      },
      allocate: async (unit) => ({ address: unit, autoPort: 20_000 }),
      install: () => effect("install", () => {}),
      setPolicy: async () => {},
      setRegistryAuth: async () => {},
      remove: async () => {},
      uptimeMs: () => boot.fences.uptimeMs(),
      setDeadline: (unit, deadline) => effect("deadline", () => boot.fences.set(unit, deadline?.killMs)),
      readUnnamedVolumes: async (unit) =>
        [...simulateMounts(unit, (await manager.content(unit)) ?? "").values()].filter((path) =>
          path.includes("/.units/"),
        ),
      readOpenPorts: async () => new Set(),
      readFootprint: () => ({ usedBytes: this.replicaBytes, peakBytes: this.replicaBytes }),
      readMemory: () => {
        const running = Object.keys(state.replicas).filter((unit) => machine.manager.pid(unit) !== undefined);
        return { totalBytes: MACHINE_BYTES, availableBytes: MACHINE_BYTES - running.length * this.replicaBytes };
      },
      countSockets: () => 0,
      hasUdpListener: async () => false,
      countConnections: async () => this.directConnections,
      probe: async (unit, _port, _path, timeoutMs) =>
        machine.manager.pid(unit) === undefined ||
        ((await manager.content(unit))?.includes("unready") && !this.isEveryReplicaListening)
          ? "nothing listens"
          : this.onProbe(unit, timeoutMs, machine),
    };
    const proxy: Proxy = {
      checks: this.proxyChecks,
      apply: (table) =>
        effect("table", () => {
          this.onTable(machine, boot.table, table);
          boot.table = table;
          return { peerPort: 49154, takenPorts: [] };
        }),
      traffic: async () => new Map(),
      countOutcomes: async () => new Map([["web", this.outcomes]]),
      sessions: async (_, slot) => this.outcomes.get(slot)?.open ?? this.#rng.below(3),
    };
    const view = new ServiceView(registry);
    const keys = async () => {
      if (!this.hasProxyKey) throw new NoKeyError("no key");
      return { epoch: 1, own: "", trusted: "", certificates: {} };
    };
    const sync = new ProxySync({
      ...context,
      view,
      host,
      proxy,
      keys,
      recipient: `age1${"q".repeat(58)}`,
      isEmbedded: false,
    });
    const contents = { read: async () => Buffer.alloc(0), readFiles: async () => [] };
    const proxyChecks = new ProxyChecks({ ...context, host, proxy });
    const replicas = new Replicas({ ...context, view, host, proxy, proxyChecks, contents, sync: () => sync.sync() });
    const publishResponses = sync.publishResponses.bind(sync);
    const health = new HealthWatch({ ...context, view, host, proxy, publishResponses });
    const volumes = new VolumeAgent({ ...context, view, replicas });
    const disk = this.disks?.open(machine.id, (name) => effect(name, () => {}));
    const crashAfterCommits = (term: Term): Term => ({
      signal: term.signal,
      commit: (...args) => effect("commit", () => term.commit(...args)),
    });
    const leadProjects = (term: Term) => {
      this.projectLeader = machine;
      return new Deployments(context, view, crashAfterCommits(term)).run();
    };
    const control = () =>
      whileElected(context, signal, (term) => {
        this.leader = machine;
        const crashing = crashAfterCommits(term);
        const skewed = this.skewClock(clock, () => this.skewsMs.get(machine) ?? 0);
        const ofVolumes = { ...context, clock: skewed, view, membership: this.membership };
        return Promise.all([
          new Rollouts({ ...context, clock: skewed, membership: this.membership }, view, crashing).run(),
          disk && controlVolumes(ofVolumes, crashing, async () => {}),
          disk && controlProjectRestores(ofVolumes, crashing),
          completeHandovers(context, view, crashing),
          repairReplicas(context, view, crashing),
          expirePermits(context, view, crashing),
        ]);
      });
    const withKeys = (act: () => Promise<unknown>) => this.keysImported?.then(act) ?? act();
    return {
      hooks: {
        prepare: (...args) => replicas.prepare(...args),
        install: (...args) => effect("load", () => {}).then(() => replicas.install(...args)),
        drainAnd: (name, stop, interrupt) => replicas.drainAnd(name, () => effect("stop", stop), interrupt),
        onStatus: (...args) => replicas.onStatus(...args),
        listExtraUnits: () => replicas.listExtraUnits(),
        healthOf: (name) => replicas.healthOf(name),
      },
      isPaused: (name) => volumes.isPaused(name) || health.isPaused(name),
      async run() {
        await Promise.all([
          sync.run(signal),
          proxyChecks.run(signal),
          health.run(signal),
          replicas.room.run(signal),
          disk && volumes.run(disk, signal),
          hasEngine && withKeys(control),
          hasEngine && withKeys(() => whileElected(context, signal, leadProjects, "projects")),
        ]);
      },
      facts: () => serviceFacts(view),
      metrics: () => "",
      call: async () => undefined,
      explainDrain: (_, leavers) => [...leavers],
    };
  }
}
