// Finds out what the loss of all servers would cost at this moment. It recovers a copy of the cluster from the off-site
// location, and compares what that finds with the ledger and with the status. The cluster itself goes on.
import { assert } from "@keelson/types";
import type { VolumeEntity } from "../../api/entities.ts";
import { recoverElsewhere } from "../sim-recovery.ts";
import { SimVolumes } from "../sim-volumes.ts";
import type { MigrationCheck } from "./checks/migrations.ts";
import type { Cluster } from "./cluster.ts";
import { SECRET } from "./file.ts";
import { type Ledger, ROWS_PATH } from "./ledger.ts";
import type { Model } from "./model.ts";
import { parseUnit, type Unit } from "./observation.ts";
import { demand } from "./promises.ts";

const PROMISE_MS = 120_000;
const RECOVERY_MS = 600_000;
/** The application writes, and a new secret reaches its replicas, within this time. */
const SLACK_MS = 1_000;
const ROLLOUT_MS = 30_000;
/** A recovery asks before it loses more than this of a volume's backups. */
const QUESTION_MS = 3_600_000;
/** Finds the answer that takes the complete restore point. That is the point which the status has promised. */
const ANSWER = /To (?:return all volumes|restore \S+ without that backup).*? restore (\S+) --id (\w+)/;
const OFFERED_TIME = /To return all volumes and the code to (.+? UTC)/;

/** What has happened in the recovered cluster. */
interface Outcome {
  /** The processes in the order of their starts. */
  readonly started: Unit[];
  /** What the first process on each path has found there. */
  readonly found: Map<string, number | undefined>;
  plan: string;
  /** The restore with which the operator has answered a question of the recovery. */
  answer?: string;
}

/** If a question names a time, its command must lead there. The question about an unfinished deploy names none. */
function verifyOfferedTime(question: string, plan: readonly string[]): void {
  const [summary] = plan;
  assert(summary !== undefined, "the plan of a restore begins with its restore point");
  const [, time] = OFFERED_TIME.exec(question) ?? [];
  if (time === undefined) return;
  demand(summary.includes(time), "effect", `the recovery has offered ${time}, but ${summary}`);
}

export class Drill {
  readonly #cluster: Cluster;
  readonly #model: Model;
  readonly #ledger: Ledger;
  readonly #migrations: MigrationCheck;

  constructor(cluster: Cluster, model: Model, ledger: Ledger, migrations: MigrationCheck) {
    this.#cluster = cluster;
    this.#model = model;
    this.#ledger = ledger;
    this.#migrations = migrations;
  }

  /** Returns lines for the transcript, or none if the status has promised nothing yet. @throws BrokenPromise */
  async run(): Promise<string[]> {
    const { sim, user } = this.#cluster;
    if (!(sim instanceof SimVolumes)) return [];
    const { volumes } = await user.call("listVolumes", {});
    const inUse = volumes.filter(({ usedBy, path }) => usedBy.length > 0 && !path.endsWith("_log"));
    const rows = inUse.find(({ path }) => path === ROWS_PATH);
    if (rows !== undefined && this.#hasLog()) this.#verifyPromise(rows, volumes);
    // A volume without a backup keeps its service down, and with it the services that wait for that one.
    if (inUse.length === 0 || inUse.some((volume) => volume.recoverableMs === undefined)) return [];
    // The saved state may still have the service of such a volume, although the user has just destroyed it.
    const hasUnsaved = volumes.some((volume) => volume.usedBy.length === 0 && volume.recoverableMs === undefined);
    if (hasUnsaved && this.#cluster.nowMs - this.#model.removedMs <= PROMISE_MS) return [];
    const running = this.#cluster.listUnits();
    const outcome = await this.#recover(sim, inUse, running);
    this.#verifyCode(outcome);
    this.#verifySecret(outcome, running, rows?.recoverableMs ?? 0);
    this.#verifyQuestion(inUse, outcome);
    const lines = inUse.map((volume) => this.#verifyData(volume, outcome));
    return outcome.answer === undefined ? lines : ["the recovery asks which restore point to take", ...lines];
  }

  #verifyQuestion(volumes: readonly VolumeEntity[], { answer, found }: Outcome): void {
    if (answer === undefined) return;
    // Until restored data has its own backup, the operator chooses between it and the newest data of the other volumes.
    if (this.#cluster.nowMs - this.#model.volumeRestoredMs <= PROMISE_MS) return;
    const timesMs = volumes.map(({ path }) => this.#ledger.findLastTime(path, found.get(path)) ?? -Infinity);
    const lossMs = this.#cluster.nowMs - Math.min(...timesMs);
    demand(lossMs > QUESTION_MS, "ends", "the recovery waits for an answer, although no volume loses an hour");
  }

  #hasLog(): boolean {
    return this.#model.listFiles("db").every(({ keys }) => keys.log !== undefined);
  }

  #verifyPromise(rows: VolumeEntity, all: readonly VolumeEntity[]): void {
    const log = all.filter(({ path }) => path === `${rows.path}_log`);
    if (rows.schedule === undefined || [rows, ...log].some(({ problems }) => problems.length > 0)) return;
    const ageMs = this.#cluster.nowMs - (rows.recoverableMs ?? 0);
    demand(ageMs <= PROMISE_MS, "two-minutes", `the rows are recoverable up to ${Math.round(ageMs / 1_000)} s ago`);
  }

  async #recover(original: SimVolumes, volumes: readonly VolumeEntity[], running: readonly Unit[]): Promise<Outcome> {
    const outcome: Outcome = { started: [], found: new Map(), plan: "" };
    const { sim, user } = await recoverElsewhere(original, (copy) => this.#observe(copy, outcome));
    await using _ = sim;
    const isWorking = async () => {
      const { operations } = await user.call("listOperations", {});
      const own = operations.filter(({ id, cause }) => cause === "recovery" || id === outcome.answer);
      outcome.plan = own.flatMap(({ plan = [] }) => plan).join("\n");
      const { volumes: now } = await user.call("listVolumes", {});
      return own.some(({ end }) => end === undefined) || now.some(({ state }) => state === "lost");
    };
    for (let waitedMs = 0; await isWorking(); waitedMs += 2_000) {
      const { problems } = await user.call("getBackupStatus", {});
      const messages = problems.map(({ message }) => message).join("; ");
      demand(waitedMs < RECOVERY_MS, "ends", `the recovery has not: ${messages}`);
      const [, volume, backup] = ANSWER.exec(messages) ?? [];
      if (volume !== undefined && outcome.answer === undefined) {
        const { plan } = await user.call("planRestore", { volume, backup });
        verifyOfferedTime(messages, plan);
        const { operations } = await user.call("restoreBackup", { volume, backup });
        outcome.answer = operations[0]?.id;
      }
      await sim.fleet.run(2_000);
    }
    await sim.fleet.run(10_000);
    // A service that is stopped finds its data later.
    const { directories } = sim.disks;
    sim.disks.replayLogs("n1", [ROWS_PATH, `${ROWS_PATH}_log`]);
    for (const { path } of volumes) outcome.found.getOrInsert(path, directories.get(`n1 ${path}`));
    const wasUp = running.some(({ service, isBroken }) => service === "db" && !isBroken);
    const { services } = await user.call("listServices", {});
    const isStopped = services.some(({ name, wanted }) => name.endsWith("-db") && wanted === 0);
    const isUp = outcome.started.some(({ service }) => service === "db");
    demand(isUp || !wasUp || isStopped, "effect", "the database does not run after the recovery");
    return outcome;
  }

  #observe(copy: SimVolumes, { started, found }: Outcome): void {
    copy.disks.onReplay = (base, log, untilMs) => this.#ledger.replay(base, log, untilMs);
    copy.onStart = ({ id }, name, content) => {
      const unit = parseUnit(id, name, content);
      started.push(unit);
      for (const path of unit.mounts.values()) found.getOrInsert(path, copy.disks.directories.get(`${id} ${path}`));
    };
  }

  #verifyData(volume: VolumeEntity, { found, plan }: Outcome): string {
    const { name, path } = volume;
    const { nowMs } = this.#cluster;
    // The saved state may be two minutes old. A recovery leaves the volumes of destroyed services in their backups.
    if (found.get(path) === undefined && nowMs - this.#model.recreatedMs <= PROMISE_MS)
      return `${name} stays in its backups, because its service is still destroyed`;
    const reachedMs = this.#ledger.findLastTime(path, found.get(path)) ?? -Infinity;
    const shownMs = volume.recoverableMs ?? 0;
    const evidence = `${name} lacks ${Math.round((shownMs - reachedMs) / 1_000)} s of what its status has promised:\n${plan}`;
    demand(reachedMs >= shownMs - SLACK_MS, "recoverable", evidence);
    return `${name} loses ${nowMs - reachedMs <= PROMISE_MS ? "at most" : "more than"} two minutes`;
  }

  #verifyCode({ started, found }: Outcome): void {
    let schema = this.#ledger.findSchemaOf(found.get(ROWS_PATH));
    for (const { kind, service, version, isBroken } of started) {
      if (kind === "job" && !isBroken) schema = version;
      if (kind !== "server" || !found.has(ROWS_PATH)) continue;
      const evidence = `after the recovery, ${service} v${version} starts on the schema of migration ${schema}`;
      demand(this.#migrations.fits(service, version, schema), "code-fits-data", evidence);
    }
  }

  /** The database stores its secret in its rows whenever the user sets it. */
  #verifySecret({ started, found, plan }: Outcome, running: readonly Unit[], shownMs: number): void {
    const recovered = started.findLast(({ service }) => service === "db")?.secret;
    const present = running.find(({ service }) => service === "db")?.secret;
    const changedMs = this.#model.secretChangesMs.at(-1);
    if (recovered === undefined || present === undefined || changedMs === undefined) return;
    if (plan.includes(`the secret ${SECRET}`)) return;
    const writtenMs = this.#ledger.findWriteTime(found.get(ROWS_PATH));
    const hasNewData = shownMs > changedMs + ROLLOUT_MS;
    const hasOldData = writtenMs < changedMs - SLACK_MS && this.#cluster.nowMs > changedMs + ROLLOUT_MS;
    const hasNewSecret = recovered === present;
    demand(!hasNewData || hasNewSecret, "secret-fits-data", "the secret is older than the rows");
    demand(!hasOldData || !hasNewSecret, "secret-fits-data", "the secret is newer than the rows");
  }
}
