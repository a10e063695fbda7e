// Who gets through each host and path, and which service owns it.
import { type HostRule, listEnclosing, resolveAccess, type Table } from "@keelson/proxy/core";
import { parsePlace, unqualify } from "../file.ts";
import { type Check, findOnly, hasSucceeded, listDoomed, type Model, type Rest, type Typed } from "../model.ts";
import { isServing, listEndpoints, listServers, type Observation } from "../observation.ts";
import { demand } from "../promises.ts";
import type { Command, Service } from "../script.ts";
import { listRules, type Verdicts, visit } from "../visitors.ts";

/** Returns the rules of a file, followed by those that the ingress has for all other services. */
function combineRules(file: readonly Service[], { table }: Observation, without: readonly string[] = []): HostRule[] {
  const replaced = [...file.map(({ name }) => name), ...without];
  const others = (table?.ingress?.hosts ?? []).filter(({ service }) => !replaced.includes(unqualify(service)));
  return [...file.flatMap(listRules), ...others];
}

/** Returns the host names at which visitors reach a service. It may also have asked for one that another service holds. */
function listHostNames({ table }: Observation, service: string): string {
  const rules = (table?.ingress?.hosts ?? []).filter((rule) => unqualify(rule.service) === service);
  return [...new Set(rules.map(({ host }) => host))].sort().join();
}

/** Returns the hosts and paths that a service answers now, and that a deploy asks for again. */
function listStaying({ command, before }: Typed): string[] {
  const served = [...before.services].filter(([name]) => isServing(before, name));
  const urls = served.flatMap(([, status]) => listEndpoints(status));
  return command.file.flatMap(({ keys }) => keys.host ?? []).filter((place) => urls.includes(`http://${place}`));
}

function listPlaces({ table }: Observation, name: string): string[] {
  const own = table?.ingress?.hosts.filter((rule) => unqualify(rule.service) === name) ?? [];
  return own.map((rule) => rule.host + rule.prefix);
}

function withHosts(service: Service, host: string[]): Service {
  return { ...service, keys: { ...service.keys, host, admin: undefined } };
}

const hasList = ({ logins, allowedClients }: HostRule): boolean => (logins ?? allowedClients) !== undefined;

const isReturn = ({ verb }: Command): boolean => ["rollback", "restore", "undo"].includes(verb);

/** Returns the present paths of a file's services, with the lists that those paths will have on their new hosts. */
function listRenamedPaths(file: readonly Service[], before: Observation): HostRule[] {
  const wanted = combineRules(file, before);
  const present = before.table?.ingress?.hosts ?? [];
  return file.flatMap(listRules).flatMap((rule) => {
    const twins = present.filter(({ service, prefix }) => service === rule.service && prefix === rule.prefix);
    return twins.map(({ host }) => ({ ...rule, ...resolveAccess(wanted, rule), host }));
  });
}

export class HostCheck implements Check {
  readonly #model: Model;
  /** The visitors whom a deploy has asked to admit, as long as that deploy may still take effect. */
  readonly #invited = new Set<string>();
  /** The last verdicts of each ingress machine. */
  readonly #verdicts = new Map<string, Verdicts>();
  /** The visitors whom each service has refused at the last rest at which it had their path. */
  readonly #refused = new Map<string, Set<string>>();
  /** Whether each visitor was admitted at the last rest at which any service had the path. */
  readonly #lastVerdicts = new Map<string, boolean>();
  /** The hosts and paths of each service at the last rest at which it had a replica. */
  readonly #lastPlaces = new Map<string, string[]>();

  /** The hosts and paths that stay in the file, while a deploy is the only command. */
  #staying: string[] = [];
  #lastTable: Table | undefined;
  /** Whether a deploy was typed since the last rest. Its restrictions may not have reached the table yet. */
  #isDeploying = false;

  constructor(model: Model) {
    this.#model = model;
  }

  onAccepted(typed: Typed): void {
    const { command } = typed;
    // While the only ingress machine reboots, the hosts are those that it has had last.
    const before = { ...typed.before, table: typed.before.table ?? this.#lastTable };
    this.#staying = command.verb === "deploy" && typed.wasAtRest ? listStaying(typed) : [];
    // Until a service has returned to its path, the one above may refuse visitors whom both had admitted.
    if (isReturn(command) && !this.#isDeploying) this.#invite(before.table?.ingress?.hosts ?? []);
    if (command.verb === "rollback") this.#inviteToUnserved(before);
    if (command.verb !== "deploy") return;
    this.#isDeploying = true;
    const doomed = listDoomed(typed);
    const names = command.file.map(({ name }) => name);
    const earlier = [...this.#model.latest.values()].filter(({ name }) => ![...names, ...doomed].includes(name));
    this.#invite(combineRules(command.file, before));
    this.#invite(combineRules(command.file, before, doomed));
    // A service above may have kept the lists of a destroyed one at a path, which the file now takes.
    const own = command.file.flatMap(listRules);
    const isTaken = (rule: HostRule) => own.some(({ host, prefix }) => host === rule.host && prefix === rule.prefix);
    this.#invite([...own, ...combineRules([], before, names).filter((rule) => !isTaken(rule))]);
    // A service that is being pruned answers its own visitors until the end, also at a path that falls to it meanwhile.
    const present = before.table?.ingress?.hosts ?? [];
    this.#invite(present.filter(({ service }) => doomed.includes(unqualify(service))));
    // A path that still has its own users already inherits the new addresses, and the other way round.
    for (const service of command.file) this.#invite(combineRules([service], before).filter(hasList));
    // A service's lists are for all of its hosts, also for those that it has until the deploy has succeeded.
    const onPresentHosts = command.file.map((service) => withHosts(service, listPlaces(before, service.name)));
    // A service without replicas has the hosts at which it has last served again while it starts.
    const idle = command.file.filter(({ name }) => !isServing(before, name));
    const onLastHosts = idle.map((service) => withHosts(service, this.#lastPlaces.get(service.name) ?? []));
    this.#invite(onLastHosts.flatMap(listRules).filter(hasList));
    this.#invite(combineRules(onPresentHosts, before).filter(hasList));
    this.#invite(listRenamedPaths(command.file, before).filter(hasList));
    const withAdmin = onPresentHosts.map((one, i) => ({
      ...one,
      keys: { ...one.keys, admin: command.file[i]?.keys.admin },
    }));
    this.#invite(combineRules(withAdmin, before).filter(hasList));
    // Those lists go with their service, and a path that is left behind then admits whom it did before.
    const asked = visit(command.file.flatMap(listRules));
    for (const [visitor, { service, isAdmitted }] of visit(before.table?.ingress?.hosts)) {
      // An unfinished deploy may have brought the lists of the service that was to take the path.
      const wasAdmitted = this.#isPlain(service) && this.#lastVerdicts.get(visitor) === true;
      if ((isAdmitted || wasAdmitted) && !asked.has(visitor)) this.#invited.add(visitor);
    }
    // The lists that a path has kept follow those of the path above it, if a file of its service had none.
    const isInheriting = (name: string) =>
      this.#model.listFiles(name).some(({ keys }) => keys.users === undefined || keys.from === undefined);
    const others = [...before.services.keys()].filter((name) => !names.includes(name) && isInheriting(name));
    for (const kind of ["logins", "allowedClients"] as const)
      this.#invite(
        combineRules(command.file, before).map((rule) =>
          others.includes(unqualify(rule.service)) && this.#isBelowFile(rule, command.file)
            ? { ...rule, [kind]: undefined }
            : rule,
        ),
      );
    // The deploys of other services may still be under way.
    if (!typed.wasAtRest) this.#invite(combineRules([...command.file, ...earlier], before, doomed));
  }

  onTable(machineId: string, table: Table): void {
    const { ingress } = table;
    if (ingress === undefined) return;
    this.#lastTable = table;
    for (const place of this.#staying)
      demand(listEnclosing(ingress.hosts, parsePlace(place)).length > 0, "host-answered", `no service has ${place}`);
    const before = this.#verdicts.get(machineId);
    const verdicts = visit(ingress.hosts);
    this.#verdicts.set(machineId, verdicts);
    for (const [visitor, { service, isAdmitted }] of verdicts) {
      const refused = this.#listRefused(service);
      const last = before?.get(visitor);
      const wasRefused = last === undefined ? refused.has(visitor) : !last.isAdmitted;
      const isIntruder = isAdmitted && wasRefused && !this.#invited.has(visitor);
      const promise = last === undefined ? "returning-access" : "host-access";
      demand(!isIntruder, promise, `${visitor} was refused, and now reaches ${service}`);
      if (isAdmitted) refused.delete(visitor);
    }
  }

  verify(rest: Rest): void {
    this.#verifyOwners(rest.now);
    const only = findOnly(rest);
    if (only === undefined) return;
    if (only.command.verb === "deploy") this.#verifyAnswered(only, rest.now);
    if (only.command.verb === "deploy") this.#verifyReverted(only, rest.now);
    if (only.command.verb === "deploy") this.#verifyRetained(only, rest.now);
    if (!hasSucceeded(only, rest.now)) return;
    if (only.command.verb === "deploy") this.#verifyDeploy(only.command.file, rest.now);
    if (only.command.verb === "rollback") this.#verifyStillServed(only.before, rest.now);
    if (isReturn(only.command)) this.#verifyHostNames(only.before, rest.now);
  }

  learn({ now }: Rest): void {
    this.#staying = [];
    this.#isDeploying = false;
    for (const [visitor, { service, isAdmitted }] of visit(now.table?.ingress?.hosts)) {
      this.#lastVerdicts.set(visitor, isAdmitted);
      if (!isAdmitted) this.#listRefused(service).add(visitor);
    }
    for (const [name, { wanted }] of listServers(now))
      if (wanted > 0) this.#lastPlaces.set(name, listPlaces(now, name));
    // The deploy of a service that is paused or has no replicas may go on later.
    if (listServers(now).every(([name]) => isServing(now, name))) this.#invited.clear();
  }

  /** If several services return to a host, the first one may for a while refuse the visitors of another. */
  #inviteToUnserved({ table }: Observation): void {
    const present = visit(table?.ingress?.hosts);
    for (const [visitor, isAdmitted] of this.#lastVerdicts)
      if (isAdmitted && !present.has(visitor)) this.#invited.add(visitor);
  }

  /** Reports whether no file of a service has ever had a list. */
  #isPlain(name: string): boolean {
    return this.#model.listFiles(name).every(({ keys }) => (keys.users ?? keys.from ?? keys.admin) === undefined);
  }

  /** A paused service limits a host that it is giving up with its new lists. No file has meant those for the paths below. */
  #isBelowDroppedHost(file: readonly Service[], { table, services }: Observation): boolean {
    const dropped = (table?.ingress?.hosts ?? []).filter((rule) => {
      const name = unqualify(rule.service);
      const latest = this.#model.latest.get(name);
      return services.get(name)?.phase === "paused" && latest !== undefined && !this.#isBelowFile(rule, [latest]);
    });
    return file.flatMap(listRules).some((rule) => listEnclosing(dropped, rule).length > 0);
  }

  #isBelowFile(rule: HostRule, file: readonly Service[]): boolean {
    return listEnclosing(file.flatMap(listRules), rule).length > 0;
  }

  #listRefused(service: string): Set<string> {
    return this.#refused.getOrInsertComputed(service, () => new Set());
  }

  #invite(rules: readonly HostRule[]): void {
    for (const [visitor, { isAdmitted }] of visit(rules)) if (isAdmitted) this.#invited.add(visitor);
  }

  #verifyOwners(now: Observation): void {
    const owners = new Map<string, string>();
    for (const [name, status] of now.services) {
      for (const endpoint of listEndpoints(status)) {
        const owner = owners.getOrInsert(endpoint, name);
        demand(owner === name, "one-owner", `both ${owner} and ${name} have ${endpoint}`);
      }
    }
  }

  /** A deploy invites visitors to its own code. A service that it has failed to change admits no further ones. */
  #verifyReverted({ command, before }: Typed, now: Observation): void {
    const earlier = visit(before.table?.ingress?.hosts);
    // A list that replaces another one applies at once, and stays if the two have nobody in common.
    const listed = command.file.flatMap(({ keys: { users = [], admin = [], from = [] } }) => [
      ...users,
      ...admin,
      ...from,
    ]);
    // The lists of a service that has failed also guard the one that stands in for it, until a deploy lifts them.
    const failed = command.file.filter(({ name }) => before.services.get(name)?.phase === "failed");
    const lifted = visit(failed.flatMap(listRules));
    for (const [visitor, { service, isAdmitted }] of visit(now.table?.ingress?.hosts)) {
      if (visitor.split(" ").some((word) => listed.includes(word)) || lifted.get(visitor)?.isAdmitted) continue;
      const last = earlier.get(visitor);
      const hasFailed =
        command.file.some(({ name }) => name === service) && now.services.get(service)?.phase === "reverted";
      const isIntruder = hasFailed && isAdmitted && last?.service === service && !last.isAdmitted;
      demand(!isIntruder, "host-access", `${visitor} was refused, and now reaches the old code of ${service}`);
    }
  }

  /** A service that keeps a host because its move has failed asks for a password wherever it did before. */
  #verifyRetained({ command, before }: Typed, now: Observation): void {
    const earlier = visit(before.table?.ingress?.hosts);
    const hostless = command.file.filter(({ keys }) => keys.host === undefined).map(({ name }) => name);
    const listed = command.file.flatMap(({ keys }) => keys.from ?? []);
    for (const [visitor, { service, isAdmitted }] of visit(now.table?.ingress?.hosts)) {
      const last = earlier.get(visitor);
      // The deploy itself may have admitted that address.
      const isListed = visitor.split(" ").some((word) => listed.includes(word));
      if (isListed && earlier.get(visitor.replace("nobody", "ann"))?.isAdmitted === false) continue;
      const wasRefused = last?.service === service && !last.isAdmitted;
      const isIntruder = isAdmitted && wasRefused && visitor.startsWith("nobody") && hostless.includes(service);
      demand(!isIntruder, "host-access", `${visitor} was refused, and now reaches ${service}, which has kept its host`);
    }
  }

  /** A deploy must not leave a path with a service that has never run, while the one that has served it still could. */
  #verifyAnswered({ before }: Typed, now: Observation): void {
    const earlier = visit(before.table?.ingress?.hosts);
    const rules = now.table?.ingress?.hosts ?? [];
    for (const [visitor, { service, isAdmitted }] of visit(rules)) {
      const previous = earlier.get(visitor)?.service;
      if (previous === undefined || before.services.has(service) || now.services.get(service)?.phase === "deployed")
        continue;
      const hasPath = rules.some(
        (rule) => unqualify(rule.service) === service && visitor.endsWith(` at ${rule.host}${rule.prefix}`),
      );
      const isReplaced = hasPath && isServing(before, previous) && !now.services.has(previous);
      demand(!isReplaced, "host-answered", `${previous} was destroyed, although ${service} has failed`);
      const hasHost = listHostNames(now, previous)
        .split(",")
        .some((host) => host !== "" && visitor.includes(` at ${host}`));
      // The earlier service may only stand in for visitors whom both admit.
      const withoutNew = visit(rules.filter((rule) => unqualify(rule.service) !== service));
      const isWelcome = isAdmitted && withoutNew.get(visitor)?.isAdmitted !== false;
      const couldServe = hasHost && isWelcome && isServing(before, previous) && isServing(now, previous);
      demand(!couldServe, "host-answered", `${visitor} has gone from ${previous} to ${service}, which has failed`);
    }
  }

  /**
   * A service whose files have never had a list must follow each restriction that a deploy gives to the path above
   * it.
   */
  #verifyInherited(file: readonly Service[], now: Observation): void {
    // A list follows its path, even from a service that has gone.
    const guarded = this.#model.deployed.flatMap(listRules).filter(hasList);
    const hadList = (rule: HostRule) =>
      guarded.some(({ host, prefix }) => host === rule.host && prefix === rule.prefix);
    const rules = combineRules(file, now).map((rule) =>
      this.#isPlain(unqualify(rule.service)) && !hadList(rule)
        ? { ...rule, logins: undefined, allowedClients: undefined }
        : rule,
    );
    const allowed = visit(rules);
    for (const [visitor, { service, isAdmitted }] of visit(now.table?.ingress?.hosts))
      demand(
        !isAdmitted || allowed.get(visitor)?.isAdmitted !== false,
        "exact-access",
        `${visitor} reaches ${service}`,
      );
  }

  #verifyDeploy(file: readonly Service[], now: Observation): void {
    if (now.table === undefined || !file.every(({ name, keys }) => keys.job || isServing(now, name))) return;
    // A paused service keeps its hosts, and the status of the one that waits for them says so.
    const isWaiting = ({ name }: Service) =>
      now.services.get(name)?.amendments?.some((note) => note.includes("is paused"));
    if (file.some(isWaiting) || this.#isBelowDroppedHost(file, now)) return;
    this.#verifyInherited(file, now);
    const expected = visit(combineRules(file, now));
    const found = visit(now.table.ingress?.hosts);
    const describe = (verdicts: Verdicts, visitor: string) => {
      const verdict = verdicts.get(visitor);
      return verdict?.isAdmitted ? verdict.service : "nothing";
    };
    // A deploy that has failed, is paused or is untried has not got its new paths, but its lists apply there.
    const isStuck = ({ name }: Service) => {
      const status = now.services.get(name);
      return status?.phase === "failed" || status?.phase === "paused" || status?.wanted === 0;
    };
    const failed = [...this.#model.latest.values()].filter(isStuck);
    const guarded = visit(failed.flatMap(listRules));
    for (const visitor of new Set([...expected.keys(), ...found.keys()])) {
      const reached = describe(found, visitor);
      const guard = guarded.get(visitor);
      const hasKeptList = guard !== undefined && now.services.get(guard.service)?.amendments !== undefined;
      if (reached === "nothing" && (guard?.isAdmitted === false || hasKeptList)) continue;
      const wanted = describe(expected, visitor);
      demand(reached === wanted, "exact-access", `${visitor} reaches ${reached} instead of ${wanted}`);
    }
  }

  /** A service that a rollback brings back must run if it takes the visitors of one that did. */
  #verifyStillServed(before: Observation, now: Observation): void {
    const earlier = visit(before.table?.ingress?.hosts);
    for (const [visitor, { service }] of visit(now.table?.ingress?.hosts)) {
      const previous = earlier.get(visitor)?.service;
      if (previous === undefined || now.services.has(previous) || before.services.has(service)) continue;
      const isAnswered = isServing(now, service) || !isServing(before, previous);
      demand(isAnswered, "host-answered", `${visitor} has gone from ${previous} to ${service}, which does not run`);
    }
  }

  #verifyHostNames(before: Observation, now: Observation): void {
    // A service that returns may take its hosts back.
    if ([...now.services.keys()].some((name) => !before.services.has(name))) return;
    for (const [name] of listServers(now)) {
      if (!isServing(before, name)) continue;
      const had = listHostNames(before, name);
      const has = listHostNames(now, name);
      demand(had === has, "rollback-hosts", `${name} had [${had}], and now has [${has}]`);
    }
  }
}
