// A project with a database, a migration job and an application with uploads, on simulated disks.
import type { BackupSettings } from "@keelson/service-records/schemas";
import { Prng } from "@keelson/testkit";
import type { CallInput } from "../api/validation.ts";
import { listOpenRestores } from "../backups/core/holds.ts";
import type { WantedTime } from "../backups/core/points.ts";
import { loseCluster } from "./sim-disaster.ts";
import { type FileService, PROJECT, SimOperator } from "./sim-operator.ts";
import type { Behaviour } from "./sim-services.ts";
import { OFF_SITE, SimVolumes } from "./sim-volumes.ts";

const ROWS = "/var/lib/rkt/volumes/shop_db";

/** The state of the rows. A failed migration leaves them damaged until another one succeeds. */
export interface Schema {
  readonly version: number;
  readonly isDamaged: boolean;
}

/** Returns the project's file. Each version has a migration that its application needs. */
export function describeShop(version: number, migration?: Behaviour, db: Partial<FileService> = {}): FileService[] {
  const stateful = { replicas: 1, declared: ["/data"], minReadyMs: 0 };
  const image = `web:${version}`;
  return [
    { name: "db", version: 1, image: "db:1", ...stateful, mounts: { "/data": "shop_db" }, secrets: ["key"], ...db },
    { name: "migrate", version, image, isJob: true, after: ["db"], behaviour: migration },
    { name: "web", version, image, ...stateful, mounts: { "/data": "shop_uploads" }, after: ["migrate"] },
  ];
}

/** Fails the simulation if the application starts on rows that lack its migration, or if a restore runs a migration again. */
export class SimShop implements AsyncDisposable {
  readonly sim: SimVolumes;
  readonly operator: SimOperator;
  /** Each change of the schema, with the first write that has it. Writes are numbered, also across restores. */
  readonly #changes: (Schema & { readonly write: number })[] = [{ write: 0, version: 0, isDamaged: false }];
  /** The pairs of application and schema that have run outside of restores. */
  readonly #pairs = new Set<string>();

  private constructor(sim: SimVolumes, operator: SimOperator) {
    [this.sim, this.operator] = [sim, operator];
    const write = sim.onStart;
    sim.onStart = (machine, unit, content) => {
      const before = this.schema;
      write(machine, unit, content);
      const [, behaviour, version = "0"] = /^ExecStart=(\w+) v(\d+)/m.exec(content) ?? [];
      if (unit.startsWith("shop-db@")) this.#change(before);
      if (unit.startsWith("shop-migrate@")) this.#migrate(Number(version), behaviour === "fail");
      if (unit.startsWith("shop-web@")) this.#checkPair(Number(version));
    };
  }

  static async start(settings: Partial<BackupSettings> = OFF_SITE, rng = new Prng(1)): Promise<SimShop> {
    const sim = await SimVolumes.start([{ name: "other", version: 0, replicas: 0 }], settings, rng);
    const shop = new SimShop(sim, await SimOperator.open(sim));
    await shop.operator.setSecret("key", "one");
    return shop;
  }

  /** The schema of the rows as they are now. */
  get schema(): Schema {
    return this.readSchema(this.sim.expected.get(ROWS) ?? 0);
  }

  /** Returns the schema that the rows had after some write. The id of a snapshot is the number of its last write. */
  readSchema(write: number): Schema {
    const { version = 0, isDamaged = false } = this.#changes.findLast((one) => one.write <= write) ?? {};
    return { version, isDamaged };
  }

  async deploy(file: readonly FileService[], options: Parameters<SimOperator["deploy"]>[1] = {}): Promise<void> {
    await this.operator.deploy(file, options);
    await this.settle();
  }

  /** Waits until all deploys, restores and operations have ended. */
  async settle(): Promise<void> {
    const { fleet, view } = this.sim;
    await fleet.until("all restores have ended", () => listOpenRestores(view).length === 0, 1_500_000);
    await this.operator.settle();
    await this.sim.settle();
  }

  /** Restores the project or undoes that, and returns the last message. */
  async restore(
    request: Partial<CallInput<"restoreBackup">> = {},
    call: "restoreBackup" | "undoVolume" = "restoreBackup",
  ) {
    const { operations } = await this.operator.call(call, { volume: PROJECT, ...request });
    await this.settle();
    return (await this.operator.call("getOperation", {}, operations[0]?.id)).end?.message;
  }

  /** Loses the machines with the project's volumes and all backups inside the cluster, and recovers as `--from-backup` does. */
  async recover(wanted: WantedTime = {}): Promise<void> {
    await loseCluster(this.sim, wanted);
    await this.settle();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.sim[Symbol.asyncDispose]();
  }

  #change(schema: Schema): void {
    this.#changes.push({ ...schema, write: this.sim.expected.get(ROWS) ?? 0 });
  }

  #isRestoring(): boolean {
    return this.sim.view.get("restore", PROJECT)?.phase === "starting";
  }

  #migrate(version: number, isDamaged: boolean): void {
    if (this.#isRestoring()) this.sim.fleet.failures.push(new Error("a restore has run a migration"));
    const next = { version: isDamaged ? this.schema.version : version, isDamaged };
    this.sim.touch("shop-db@1.service");
    this.#change(next);
    // The previous application is still running.
    const running = /web:(\d+)/.exec(this.#readGoodImage())?.[1];
    this.#pairs.add(`${running} on ${next.version}`);
  }

  #readGoodImage(): string {
    const { history = [], good } = this.sim.view.get("service", "shop-web") ?? {};
    return history.find(({ revision }) => revision === good?.revision)?.image ?? "";
  }

  #checkPair(version: number): void {
    const pair = `${version} on ${this.schema.version}`;
    if (version === this.schema.version && !this.#isRestoring()) this.#pairs.add(pair);
    if (!this.#pairs.has(pair)) this.sim.fleet.failures.push(new Error(`the application ${pair} has never run`));
  }
}
