// Which commands must be accepted, which must succeed, and what a success means.

import type { Cluster } from "../cluster.ts";
import { hasData, isBroken, isJob, listClaims, readNumber } from "../file.ts";
import { type Check, findOnly, hasSucceeded, listDoomed, type Model, type Rest, type Typed } from "../model.ts";
import {
  describeCode,
  formatCode,
  isServing,
  isSettled,
  listEndpoints,
  listServers,
  type Observation,
} from "../observation.ts";
import { demand } from "../promises.ts";
import { hasFlag, readWord, type Service } from "../script.ts";
import { listOpenPorts } from "./ports.ts";

const describeLayout = ({ keys }: Service): string =>
  JSON.stringify([keys.volume, keys.declares, keys.mount, keys.log, keys.job]);

const describeGenerations = ({ services }: Observation): string =>
  Array.from(services, ([name, { generation, stopped }]) => `${name} ${generation} ${stopped?.replicas}`).join();

export class OutcomeCheck implements Check {
  readonly #cluster: Cluster;
  readonly #model: Model;
  /** The accepted deploys whose files are beyond doubt. */
  readonly #valid = new WeakSet<Typed>();

  constructor(cluster: Cluster, model: Model) {
    this.#cluster = cluster;
    this.#model = model;
  }

  onAccepted(typed: Typed): void {
    if (typed.command.verb === "deploy" && this.#isValidDeploy(typed)) this.#valid.add(typed);
  }

  onRefused(typed: Typed, after: Observation): void {
    if (!typed.wasAtRest) return;
    const isSame = describeGenerations(after) === describeGenerations(typed.before);
    demand(isSame, "refusal-harmless", `a service has changed, although: ${typed.answer.refusal}`);
    if (this.#model.mayBeHeld || this.#cluster.lacksMachines) return;
    demand(!this.#isPlain(typed), "accepted", `it is refused: ${typed.answer.refusal}`);
  }

  verify(rest: Rest): void {
    const { now } = rest;
    const only = findOnly(rest);
    if (only === undefined) return;
    const { verb } = only.command;
    if (!hasSucceeded(only, now)) {
      const operation = now.operations.find(({ id }) => id === only.answer.operation);
      const reason = operation?.end?.message ?? now.releases.at(-1)?.failure?.reason;
      demand(rest.hasCrashed || !this.#mustSucceed(only, now), "succeeds", `it has failed: ${reason}`);
      return;
    }
    for (const name of listDoomed(only)) demand(!now.services.has(name), "effect", `${name} still exists`);
    for (const service of only.command.file) if (!isJob(service)) this.#verifyDeployed(service, now);
    if (verb === "restart") this.#verifyRestarted(only, now);
    if (verb === "restore" || verb === "undo") this.#verifyRestored(only, now);
  }

  #isPlain(typed: Typed): boolean {
    const { command, before } = typed;
    const [name] = command.words;
    if (command.verb === "deploy") return this.#isValidDeploy(typed);
    if (![...before.services.values()].every(isSettled)) return false;
    const isServer = listServers(before).some(([server]) => server === name);
    if (command.verb === "restart") return name === undefined ? before.services.size > 0 : isServer;
    if (command.verb !== "scale") return command.verb === "secret";
    const files = this.#model.listFiles(readWord(command, 0));
    // While it had no replicas, other services may have created its shared volumes on different machines.
    const isStarting = before.services.get(readWord(command, 0))?.wanted === 0;
    if (isStarting && files.some(({ keys }) => keys.shares !== undefined)) return false;
    const isPinned = files.some((one) => hasData(one) || one.keys.publish);
    return isServer && (!isPinned || Number(readWord(command, 1)) <= 1);
  }

  /** Reports whether a file keeps the data where it is, and asks for nothing that another service has. */
  #isValidDeploy(typed: Typed): boolean {
    const { command, before } = typed;
    const { file } = command;
    if (hasFlag(command, "atomic") && hasFlag(command, "no-revert")) return false;
    if (file.some((one) => one.keys.postgres !== undefined && (readNumber(one, "replicas") ?? 1) > 1)) return false;
    // Whether one machine has all the shared volumes depends on the scheduler's earlier choices.
    if ([...file, ...this.#model.deployed].some(({ keys }) => keys.shares !== undefined)) return false;
    const names = file.map(({ name }) => name);
    const doomed = listDoomed(typed);
    const others = [...before.services].filter(([name]) => !names.includes(name) && !doomed.includes(name));
    // A paused service still has the hosts of two files.
    if (!others.every(([, status]) => isSettled(status))) return false;
    // An orphan in the middle of a move may have to stop first, which needs --no-revert.
    if (doomed.some((name) => before.services.get(name)?.phase === "paused")) return false;
    const claims = [...file.flatMap(listClaims), ...others.flatMap(([, status]) => listEndpoints(status))];
    if (new Set(claims).size < claims.length) return false;
    if (doomed.some((name) => this.#model.listFiles(name).some(hasData))) return false;
    // A path inherits from a service above it until that is pruned.
    const above = [...before.services].flatMap(([name, status]) =>
      doomed.includes(name) ? listEndpoints(status) : [],
    );
    if (file.flatMap(listClaims).some((claim) => above.some((one) => claim.startsWith(`${one}/`)))) return false;
    // A service without replicas cannot replace a running one.
    const isIdle = (service: Service) =>
      (readNumber(service, "replicas") ?? before.services.get(service.name)?.wanted) === 0;
    if (doomed.length > 0 && file.some(isIdle)) return false;
    // A port that a restricted service gives up might not be able to return.
    const movesPort = ({ name, keys }: Service) =>
      (keys.users ?? keys.from ?? keys.admin) !== undefined &&
      listOpenPorts(before, name).some((port) =>
        file.some((one) => one.name !== name && one.keys.listen?.includes(port)),
      );
    // An orphan has to stop before another service can have its published port, or publish its port.
    const freed = doomed.flatMap((name) => listOpenPorts(before, name));
    const published = [...file, ...this.#model.deployed].flatMap(({ keys }) => keys.publish ?? []);
    const asked = file.flatMap(({ keys }) => [...(keys.listen ?? []), ...(keys.publish ?? [])]);
    if (asked.some((port) => freed.includes(port) && published.includes(port))) return false;
    if (file.some(movesPort) || this.#mayChangeInherited(file, before)) return false;
    return file.every(
      (service) => this.#keepsLayout(service) && (service.keys.after ?? []).every((one) => names.includes(one)),
    );
  }

  /** A list in a file can be inherited by the path of a service that the deploy leaves out. */
  #mayChangeInherited(file: readonly Service[], { services }: Observation): boolean {
    const guarded = file.flatMap(({ keys }) => ((keys.users ?? keys.from) === undefined ? [] : (keys.host ?? [])));
    const leftOut = [...services].filter(([name]) => !file.some((one) => one.name === name));
    const urls = leftOut.flatMap(([, status]) => listEndpoints(status));
    return guarded.some((place) => urls.some((url) => url.startsWith(`http://${place}/`)));
  }

  #keepsLayout(service: Service): boolean {
    const volume = service.keys.volume?.[0];
    return this.#model.deployed.every((other) => {
      if (other.name === service.name) return describeLayout(other) === describeLayout(service);
      // An unnamed volume at the same path may have been this service's under another name.
      if (service.keys.declares !== undefined && other.keys.declares !== undefined) return false;
      return volume === undefined || other.keys.volume?.[0] !== volume;
    });
  }

  #mustSucceed(typed: Typed, now: Observation): boolean {
    const { command, before } = typed;
    const cluster = this.#cluster;
    if (cluster.lacksMachines || cluster.isOffSiteDown) return false;
    if (command.verb === "restore")
      return [...before.services.values()].every(isSettled) && !this.#isBackAtFailure(now);
    return this.#valid.has(typed) && !command.file.some(isBroken) && !cluster.hasFullDisks;
  }

  /** A service whose first deploy had failed at the time of a restore point returns as it was, and fails again. */
  #isBackAtFailure({ services }: Observation): boolean {
    const failed = [...services].filter(([, { phase }]) => phase === "failed");
    return failed.some(([name]) => this.#model.beganBroken.has(name));
  }

  #verifyDeployed(service: Service, now: Observation): void {
    const { name, version } = service;
    const wanted = now.services.get(name)?.wanted;
    const replicas = readNumber(service, "replicas") ?? wanted;
    demand(wanted === replicas, "effect", `${name} has ${wanted} replicas instead of ${replicas}`);
    if (replicas === 0 || this.#cluster.lacksMachines) return;
    const code = describeCode(now, name);
    const expected = formatCode(version, readNumber(service, "limit"));
    demand(code === expected, "effect", `${name} runs ${code} instead of ${expected}`);
  }

  #verifyRestarted({ command, before }: Typed, now: Observation): void {
    for (const unit of now.units) {
      const isNamed = unit.kind === "server" && (command.words.length === 0 || command.words.includes(unit.service));
      if (!isNamed || now.services.get(unit.service)?.phase !== "deployed") continue;
      demand(!before.units.includes(unit), "effect", `${unit.name} has not been restarted`);
    }
  }

  #verifyRestored({ command, before }: Typed, now: Observation): void {
    if (command.words.length > 0 || this.#cluster.lacksMachines) return;
    for (const [name] of listServers(now))
      if (isServing(before, name)) demand(isServing(now, name), "effect", `${name} does not run afterwards`);
  }
}
