// How many replicas each service runs, whether they work, and which secret they have.
import { crc32 } from "@keelson/types";
import type { ServiceEntity } from "../../../api/entities.ts";
import { makeContentId } from "../../test-cluster.ts";
import type { Cluster } from "../cluster.ts";
import { hasData, qualify, readNumber, SECRET } from "../file.ts";
import { type Check, isProjectRestore, listDoomed, type Model, type Rest, type Typed } from "../model.ts";
import { describeCode, isServing, listReplicas, listServers, type Observation } from "../observation.ts";
import { demand } from "../promises.ts";
import { hasFlag, readWord } from "../script.ts";
import { type MigrationCheck, needsMigration } from "./migrations.ts";

/** What the typed commands mean for one service. A missing field is not known. */
interface Expectation {
  /** The possible numbers of replicas. The number in a file applies only if its deploy succeeds. */
  counts?: number[];
  isStopped?: boolean;
  /** The last version that has served. */
  fallback?: number;
  /** Whether it has been deployed since that version served. */
  hasNewerCode?: boolean;
  /** Whether the user has asked not to revert its last deploy. */
  isLeftAlone?: boolean;
  /** Whether that was so for any deploy since it last served. */
  wasLeftAlone?: boolean;
}

const countWanted = ({ stopped, wanted }: ServiceEntity): number => stopped?.replicas ?? wanted;

export class ReplicaCheck implements Check {
  readonly #cluster: Cluster;
  readonly #model: Model;
  readonly #migrations: MigrationCheck;
  readonly #expectations = new Map<string, Expectation>();

  constructor(cluster: Cluster, model: Model, migrations: MigrationCheck) {
    this.#cluster = cluster;
    this.#model = model;
    this.#migrations = migrations;
  }

  onAccepted(typed: Typed): void {
    const { command, before } = typed;
    const { verb, words } = command;
    const all = [...before.services.keys()];
    const named = words.length === 0 ? all : words;
    for (const name of listDoomed(typed)) this.#expectations.delete(name);
    for (const service of command.file) {
      // A rollback that nobody has waited for may have destroyed it.
      const phase = before.services.get(service.name)?.phase;
      if (phase === undefined || phase === "destroying") this.#expectations.delete(service.name);
      const expected = this.#expect(service.name);
      // The last version is taken to fit the migration of the next release. For a later one, it must still be serving.
      if (expected.hasNewerCode && needsMigration(service) && listReplicas(before, service.name).length === 0)
        expected.fallback = undefined;
      expected.hasNewerCode = true;
      const count = readNumber(service, "replicas");
      if (count !== undefined) expected.counts?.push(count);
      expected.isStopped = false;
      expected.isLeftAlone = hasFlag(command, "no-revert");
      expected.wasLeftAlone ||= expected.isLeftAlone;
    }
    // A rollback without replicas closes the ports that its version lacks, as a deploy does.
    const idle = verb === "rollback" ? named.filter((name) => listReplicas(before, name).length === 0) : [];
    for (const name of idle) if (this.#mayLosePort(name)) this.#expect(name).fallback = undefined;
    if (verb === "scale") this.#noteScaling(readWord(command, 0), Number(readWord(command, 1)));
    // A start also starts the services that the named ones need.
    if (verb === "start") for (const name of all) this.#expect(name).isStopped &&= undefined;
    if (verb === "stop" || verb === "start" || verb === "restart")
      for (const name of named) this.#expect(name).isStopped = verb === "stop";
    if (verb === "stop") for (const name of named) this.#noteEndOfReplicas(name);
    // A service that an unfinished restore brings back is stopped if the rest of its project is.
    if (verb === "stop" && !typed.wasAtRest)
      for (const name of this.#expectations.keys()) if (!all.includes(name)) this.#expect(name).isStopped = undefined;
    if (isProjectRestore(command)) for (const name of all) this.#noteRestore(name);
    // These commands may destroy a service that a command in between brings back with its earlier state.
    if (!typed.wasAtRest && (verb === "rollback" || isProjectRestore(command)))
      for (const name of this.#expectations.keys()) if (!all.includes(name)) this.#expectations.delete(name);
  }

  verify({ now }: Rest): void {
    for (const [name, status] of listServers(now)) {
      this.#verifyStopped(now, name, status);
      this.#verifyFallback(now, name, status);
      this.#verifyCount(now, name, status);
      this.#verifySecret(now, name);
    }
  }

  learn({ now }: Rest): void {
    for (const name of this.#expectations.keys()) if (!now.services.has(name)) this.#expectations.delete(name);
    for (const [name, status] of listServers(now)) {
      const expected = this.#expect(name);
      expected.isStopped = status.stopped !== undefined;
      // A deploy without replicas has closed the port for good, although its code is still untried.
      if (status.wanted === 0 && this.#needsClosedPort(name, expected.fallback)) expected.fallback = undefined;
      if (!isServing(now, name)) continue;
      expected.counts = [countWanted(status)];
      expected.fallback = listReplicas(now, name)[0]?.version;
      expected.hasNewerCode = false;
      expected.wasLeftAlone = false;
    }
  }

  #expect(name: string): Expectation {
    return this.#expectations.getOrInsertComputed(name, () => ({}));
  }

  #needsClosedPort(name: string, version: number | undefined): boolean {
    const { publish = [], listen = [] } = this.#model.latest.get(name)?.keys ?? {};
    const files = this.#model.listFiles(name).filter((file) => file.version === version);
    // Only a deploy can turn a published port into a `Listen=` port.
    const isNowPublished = publish.length > 0 && listen.length === 0;
    if (isNowPublished && files.some(({ keys }) => keys.listen !== undefined && keys.publish === undefined))
      return true;
    return files.some(({ keys }) => keys.publish?.some((port) => !publish.includes(port)));
  }

  /** Reports whether the fallback of a service publishes a port that another of its versions lacks. */
  #mayLosePort(name: string): boolean {
    const files = this.#model.listFiles(name);
    const own = files.filter(({ version }) => version === this.#expect(name).fallback);
    const ports = own.flatMap(({ keys }) => keys.publish ?? []);
    return files.some(({ keys }) => ports.some((port) => keys.publish?.includes(port) !== true));
  }

  #noteScaling(name: string, count: number): void {
    // A revert to PostgreSQL keeps a single replica.
    const isLimited = count > 1 && this.#model.listFiles(name).some(({ keys }) => keys.postgres !== undefined);
    this.#expect(name).counts = isLimited ? [count, 1] : [count];
    if (count === 0) this.#noteEndOfReplicas(name);
  }

  #noteEndOfReplicas(name: string): void {
    const expected = this.#expect(name);
    // The user has kept the failed code on the data, which the earlier code may no longer fit.
    const hasStayedOnData = expected.wasLeftAlone && this.#model.listFiles(name).some(hasData);
    if (hasStayedOnData) expected.fallback = undefined;
  }

  #noteRestore(name: string): void {
    const expected = this.#expect(name);
    // A service that has never run is in no restore point, so the restore may destroy it together with its count.
    if (expected.fallback === undefined) expected.counts = undefined;
    // No earlier code is known to fit restored data.
    expected.fallback = undefined;
  }

  /** Reports whether something other than its code may keep a service from running. */
  #isExcused(name: string): boolean {
    if (this.#model.mayBeHeld) return true;
    if (this.#cluster.drained.size > 0) return true;
    return this.#cluster.lost.size > 0 && this.#model.listFiles(name).some(hasData);
  }

  #verifyStopped(now: Observation, name: string, status: ServiceEntity): void {
    const { isStopped } = this.#expect(name);
    if (isStopped === undefined) return;
    const isMarked = status.stopped !== undefined;
    demand(isMarked === isStopped, "stays-stopped", `${name} is ${isMarked ? "still" : "not"} stopped`);
    if (isStopped) demand(listReplicas(now, name).length === 0, "stays-stopped", `${name} still runs`);
  }

  #verifyFallback(now: Observation, name: string, status: ServiceEntity): void {
    const { fallback, counts, isLeftAlone } = this.#expect(name);
    if (fallback === undefined || counts === undefined || counts.includes(0)) return;
    if (status.stopped !== undefined || status.phase === "paused" || isLeftAlone) return;
    if (this.#isExcused(name) || !this.#migrations.fits(name, fallback)) return;
    const evidence = `${name} is ${status.phase} and runs ${describeCode(now, name)}, although v${fallback} has run`;
    demand(isServing(now, name), "fallback", evidence);
  }

  #verifyCount(now: Observation, name: string, status: ServiceEntity): void {
    const { counts } = this.#expect(name);
    const wanted = countWanted(status);
    if (this.#isExcused(name)) return;
    if (counts !== undefined)
      demand(counts.includes(wanted), "replica-count", `${name} has ${wanted} instead of ${counts.join(" or ")}`);
    if (status.phase !== "deployed" || status.stopped !== undefined) return;
    const working = listReplicas(now, name).filter(({ isBroken }) => !isBroken).length;
    demand(working === wanted, "effect", `${name} is deployed, but ${working} of ${wanted} replicas work`);
  }

  #verifySecret(now: Observation, name: string): void {
    const current = makeContentId(crc32(0, Buffer.from(this.#model.secret)));
    const outdated = listReplicas(now, name).find(({ secret }) => secret !== undefined && secret !== current);
    if (outdated === undefined) return;
    const problem = now.secrets.find((secret) => secret.name === SECRET)?.problem;
    const isNamed = problem?.includes(qualify(name)) === true;
    demand(isNamed, "secret-delivered", `${outdated.name} has an earlier value, and secret ls does not name ${name}`);
  }
}
