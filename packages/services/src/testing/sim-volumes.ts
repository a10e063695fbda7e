import type { Entry } from "@keelson/coordination";
import { listOpen } from "@keelson/service-records/core";
import type { BackupSettings, OperationRecord, VolumeRecord } from "@keelson/service-records/schemas";
import { Prng } from "@keelson/testkit";
import { enqueue, type UserOrder } from "../backups/core/orders.ts";
import { DEFAULT_RETENTION } from "../backups/core/retention.ts";
import { type Situation, Transaction } from "../backups/core/transaction.ts";
import { readSituation } from "../backups/situation.ts";
import { SimDisks } from "./sim-disks.ts";
import { type SimService, SimServices, simulateMounts } from "./sim-services.ts";

export const DATABASE: SimService = {
  name: "db",
  version: 1,
  replicas: 1,
  declared: ["/data"],
  mounts: { "/data": "rows" },
};
const SEALED = { keyId: "", file: "" };
export const OFF_SITE = {
  location: "s3",
  locations: [{ id: "s3", url: "s3:bucket", createdMs: 0, sealed: SEALED }],
  isConfigured: true,
};

/**
 * A simulated cluster with disks, whose replicas write to their volumes all the time. Each write checks that the volume has exactly the last write, or
 * what a committed restore has brought back. That catches a second writer, an outdated copy and an empty volume.
 */
export class SimVolumes extends SimServices {
  override readonly disks = new SimDisks(this.skewClock(this.fleet.clock, () => this.skewMs));
  /** The keys of the newest state at the off-site location. Keys with a lease end with their machines. */
  offSiteState: readonly Entry[] | undefined;
  /** What each path must contain. */
  readonly expected = new Map<string, number>();
  /** What a path contained at each commit, by `OPERATION PATH`. */
  readonly #replaced = new Map<string, number>();
  readonly #mounts = new Map<string, string[]>();
  #writes = 0;

  /** Returns a cluster of three servers and a worker. */
  static async start(
    services: readonly SimService[],
    settings: Partial<BackupSettings> = {},
    rng = new Prng(1),
  ): Promise<SimVolumes> {
    const sim = new SimVolumes(4, rng);
    const { fleet } = sim;
    sim.onStart = ({ id }, unit, content) => {
      sim.#mounts.set(`${id} ${unit}`, [...simulateMounts(unit, content).values()]);
      sim.#write(id, unit);
    };
    fleet.clock.every(150, () => {
      for (const { id, manager } of fleet.machines) for (const unit of manager.running()) sim.#write(id, unit);
    });
    fleet.registry.subscribe(() => sim.#noteCommits());
    await sim.configure(settings);
    await sim.complete(...services);
    await sim.settle();
    return sim;
  }

  /** Makes the first three machines servers, and turns on backups. */
  async configure(settings: Partial<BackupSettings>): Promise<void> {
    const { fleet, view } = this;
    this.disks.onSaveState = () => {
      const { entries } = fleet.etcd.read([{ prefix: "" }]);
      return () => {
        this.offSiteState = entries.filter(({ lease }) => !lease);
      };
    };
    await fleet.until("all machines are registered", () => view.fleet.machines().length === fleet.machines.length);
    await this.decide(({ nowMs: createdMs }, change) => {
      const recipient = `age1${"q".repeat(58)}`;
      for (const { id } of fleet.machines.slice(0, 3)) change.put("holder", id, { recipient, version: "0.5.0" });
      change.putSingle("keyring", { keys: [], holders: [recipient], recovery: [], file: "" });
      change.putSingle("backup", {
        createdMs,
        key: SEALED,
        locations: [],
        retention: DEFAULT_RETENTION,
        state: { backup: {}, offSite: {} },
        ...settings,
      });
    });
  }

  /** How far the wall clocks are ahead of the simulated time. */
  get skewMs(): number {
    return Math.max(0, ...this.skewsMs.values());
  }

  get situation(): Situation {
    const { clock, random } = this.fleet;
    const situation = readSituation({ view: this.view, clock, random, membership: this.membership });
    return { ...situation, nowMs: situation.nowMs + this.skewMs };
  }

  /** Returns the record of a named volume. */
  volume(name = "rows"): VolumeRecord {
    const found = this.view
      .all("volume")
      .values()
      .find(({ path }) => path.endsWith(`/${name}`));
    if (found === undefined) throw new Error(`${name} has no record`);
    return found;
  }

  decide<T>(make: (situation: Situation, change: Transaction) => T): Promise<T> {
    const attempt = this.fleet.writer.attempt<T>(() => {
      const change = new Transaction(this.view);
      const then = make(this.situation, change);
      return { conditions: change.conditions, writes: change.writes, then };
    });
    return this.fleet.drive(attempt);
  }

  /** Queues operations, as the API does. */
  submit(make: (situation: Situation) => UserOrder[]): Promise<OperationRecord[]> {
    return this.decide((situation, change) => make(situation).map((order) => enqueue(situation, change, order)));
  }

  /** Carries out a command, and returns its last message. */
  async command(make: (situation: Situation) => UserOrder[]): Promise<string | undefined> {
    const [operation] = await this.submit(make);
    await this.settle();
    return this.view.get("operation", operation?.id ?? "")?.end?.message;
  }

  /** Waits until no operation is open or about to start. */
  async settle(): Promise<void> {
    const listIds = () => [...this.view.all("operation").keys()].join();
    let before: string;
    do {
      await this.fleet.until("all operations have ended", () => listOpen(this.view).length === 0, 1_500_000);
      before = listIds();
      await this.fleet.run(1_000);
    } while (listIds() !== before);
  }

  /** Sets the wall clocks ahead, and waits for what has become due. */
  async skip(ms: number): Promise<void> {
    for (const machine of this.fleet.machines) this.skewsMs.set(machine, (this.skewsMs.get(machine) ?? 0) + ms);
    await this.decide((_, change) => change.putSingle("serial", {}));
    await this.settle();
  }

  /** Lets a unit write to its volumes now. */
  touch(unit: string): void {
    for (const machineId of this.fleet.hosts(unit)) this.#write(machineId, unit);
  }

  #write(machineId: string, unit: string): void {
    for (const path of this.#mounts.get(`${machineId} ${unit}`) ?? []) {
      const [found, expected] = [this.disks.directories.get(`${machineId} ${path}`), this.expected.get(path)];
      if (found !== expected)
        this.fleet.failures.push(
          new Error(`${unit} finds ${found} in ${path} on ${machineId}, instead of ${expected}`),
        );
      this.disks.directories.set(`${machineId} ${path}`, ++this.#writes);
      this.expected.set(path, this.#writes);
    }
  }

  #noteCommits(): void {
    for (const { id, path, incoming } of this.view.all("volume").values()) {
      if (incoming === undefined || this.#replaced.has(`${incoming.operation} ${path}`)) continue;
      this.#replaced.set(`${incoming.operation} ${path}`, this.expected.get(path) ?? 0);
      const { kind, plan } = this.view.get("operation", incoming.operation) ?? {};
      const snapshot = plan?.restores?.find(({ volume }) => volume === id)?.backup.snapshot;
      if (kind !== "move")
        this.expected.set(path, Number(snapshot ?? this.#replaced.get(`${incoming.copy} ${path}`) ?? 0));
    }
  }
}
