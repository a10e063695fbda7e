// Which code starts on which schema. The schema is the version of the last migration that the rows have had.
import type { Cluster } from "../cluster.ts";
import { isJob } from "../file.ts";
import type { Ledger } from "../ledger.ts";
import { type Check, findOnly, hasSucceeded, type Model, type Rest, type Typed } from "../model.ts";
import { isServing, type Unit } from "../observation.ts";
import { demand } from "../promises.ts";
import { hasFlag, type Service } from "../script.ts";

const MIGRATION = "migrate";

export const needsMigration = ({ keys }: Service): boolean => keys.after?.includes(MIGRATION) === true;

export class MigrationCheck implements Check {
  readonly #cluster: Cluster;
  readonly #model: Model;
  readonly #ledger: Ledger;
  /** The schemas that each version may start on, by `SERVICE VERSION`. Code that needs no migration is missing. */
  readonly #schemas = new Map<string, Set<number>>();
  /** The working version that each service has started last. */
  readonly #lastRun = new Map<string, number>();
  /** The version that each service has served at the last rest. It stays the fallback until a command has ended. */
  readonly #lastServed = new Map<string, number>();
  /** Like `#lastServed`, but it also remembers services that had no replicas during a migration. */
  readonly #fallbacks = new Map<string, number>();
  /** Whether the restore of a single volume may be under way. Its data is meant for whatever code runs when it ends. */
  #isRestoringVolume = false;
  /** A simulated migration succeeds even without its database. A real one fails, so the schemas mean nothing afterwards. */
  #hasMigratedNothing = false;

  constructor(cluster: Cluster, model: Model, ledger: Ledger) {
    this.#cluster = cluster;
    this.#model = model;
    this.#ledger = ledger;
  }

  fits(service: string, version: number, schema = this.#ledger.readSchema()): boolean {
    if (this.#hasMigratedNothing) return true;
    return this.#schemas.get(`${service} ${version}`)?.has(schema) ?? true;
  }

  onAccepted(typed: Typed): void {
    const { verb, words } = typed.command;
    if (verb === "deploy") this.#acceptDeploy(typed);
    if ((verb === "restore" || verb === "undo") && words.length > 0) this.#isRestoringVolume = true;
    if (!this.#isRestoringVolume && !hasFlag(typed.command, "force")) return;
    const versions = [0, ...this.#model.deployed.filter(isJob).map(({ version }) => version)];
    for (const schemas of this.#schemas.values()) for (const version of versions) schemas.add(version);
  }

  onStart({ kind, service, version, isBroken }: Unit): void {
    if (kind === "job" && service === MIGRATION && !isBroken) this.#migrate(version);
    if (kind === "job") return;
    const evidence = `${service} v${version} starts on the schema of migration ${this.#ledger.readSchema()}`;
    demand(this.fits(service.replace(/-run-.*/, ""), version), "code-fits-data", evidence);
    if (kind === "server" && !isBroken) this.#lastRun.set(service, version);
  }

  /** A deploy that succeeds leaves the data with the schema of its migration, whatever was restored before. */
  verify(rest: Rest): void {
    const typed = findOnly(rest);
    const migration = typed?.command.file.find((service) => service.name === MIGRATION && isJob(service));
    if (typed === undefined || migration === undefined || !hasSucceeded(typed, rest.now)) return;
    if (!isServing(rest.now, "db") || rest.now.services.get(MIGRATION)?.wanted === 0) return;
    const schema = this.#ledger.readSchema();
    demand(schema === migration.version, "effect", `the rows still have the schema of migration ${schema}`);
  }

  learn({ now }: Rest): void {
    this.#isRestoringVolume = false;
    // A revert may have removed the replica that has started last.
    for (const { service, version, kind } of now.units)
      if (kind === "server" && isServing(now, service)) this.#lastRun.set(service, version);
    for (const [service, version] of this.#lastRun) {
      this.#lastServed.set(service, version);
      this.#fallbacks.set(service, version);
    }
    // A service that has gone does not serve during the next migration.
    for (const versions of [this.#lastRun, this.#lastServed, this.#fallbacks])
      for (const service of versions.keys()) if (!now.services.has(service)) versions.delete(service);
  }

  #acceptDeploy({ command, before, wasAtRest }: Typed): void {
    const { file } = command;
    const migration = file.find((service) => service.name === MIGRATION && isJob(service));
    const isRepeated = before.services.get(MIGRATION)?.image === `${MIGRATION}:${migration?.version}`;
    const pending = wasAtRest ? undefined : this.#model.latest.get(MIGRATION);
    // The user has said that this code no longer needs the migration.
    for (const service of file)
      if (!needsMigration(service)) this.#schemas.delete(`${service.name} ${service.version}`);
    for (const { name, version } of file.filter(needsMigration)) {
      const schemas = this.#schemas.getOrInsertComputed(`${name} ${version}`, () => new Set());
      if (migration !== undefined) schemas.add(migration.version);
      // Without a migration to wait for, the deploy confirms that the code may run on the data as it is.
      if (migration === undefined || isRepeated) schemas.add(this.#ledger.readSchema());
      if (migration === undefined && pending !== undefined) schemas.add(pending.version);
    }
    if (migration === undefined) return;
    // A command that nobody has waited for may have ended meanwhile.
    for (const [service, version] of this.#lastRun)
      if (isServing(before, service)) this.#fallbacks.set(service, version);
    // A deploy that replaces an unfinished one has the same fallbacks, even if their replicas are not running now.
    for (const [service, version] of pending === undefined ? [] : this.#fallbacks)
      if (this.#schemas.get(`${service} ${version}`)?.has(pending?.version ?? 0))
        this.#allow(service, version, migration.version);
    // A migration that is deployed on its own is meant for the code that the user has deployed last. That code may also
    // be starting right now, if its own migration has run.
    const isStarting = pending?.version === this.#ledger.readSchema();
    for (const { name, version } of this.#model.latest.values())
      if (isStarting || !file.some((one) => one.name === name)) this.#allow(name, version, migration.version);
    // That includes a service which a failed deploy was to prune.
    const spared = [...before.services.keys()].filter((name) => !this.#model.latest.has(name));
    for (const name of spared) {
      const version = this.#fallbacks.get(name) ?? this.#model.listFiles(name).at(-1)?.version;
      if (version !== undefined) this.#allow(name, version, migration.version);
    }
  }

  #migrate(schema: number): void {
    for (const { service, version } of this.#cluster.listUnits()) this.#allow(service, version, schema);
    for (const [service, version] of [...this.#lastRun, ...this.#lastServed]) this.#allow(service, version, schema);
    const isDatabaseUp = this.#cluster.listUnits().some(({ service }) => service === "db");
    if (this.#model.latest.has("db") && !isDatabaseUp) this.#hasMigratedNothing = true;
    const isRepeated = schema === this.#ledger.readSchema();
    this.#ledger.migrate(schema);
    if (isRepeated) return;
    // A service without replicas falls behind with the next migration.
    const running = this.#cluster.listUnits().map(({ service }) => service);
    for (const versions of [this.#lastRun, this.#lastServed])
      for (const service of versions.keys()) if (!running.includes(service)) versions.delete(service);
  }

  #allow(service: string, version: number, schema: number): void {
    this.#schemas.get(`${service} ${version}`)?.add(schema);
  }
}
