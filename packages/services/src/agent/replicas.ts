import type { ClusterImages } from "@keelson/cluster-images";
import { StoreUnavailableError } from "@keelson/coordination";
import {
  type HealthReport,
  type Services,
  type ServicesContext,
  Trigger,
  type WantedUnit,
} from "@keelson/fleet/internal";
import type { Proxy } from "@keelson/proxy";
import { HOLD_MS, isHttp } from "@keelson/proxy/core";
import type { Contents } from "@keelson/service-records";
import type { ServiceView } from "@keelson/service-records/core";
import { type ReplicaInfo, replicaInfo } from "@keelson/service-records/core";
import {
  type FileEntries,
  NoKeyError,
  NotYetError,
  parseReplicaUnit,
  REGISTRY_AUTH,
} from "@keelson/service-records/schemas";
import { formatErrorChain, sleep, type UnitName } from "@keelson/types";
import { hashOptions, parseOptions, REPLICA_SECTION, type UnitFile, type UnitStatus } from "@keelson/unit";
import { listOwnNames, routesOf } from "../core/names.ts";
import { findOwner } from "../credentials/core/owners.ts";
import {
  canFailOpen,
  isInService,
  noteComposeStatus,
  noteStatus,
  type Readiness,
  STOPPED,
} from "../replicas/core/health/readiness.ts";
import { isReady, reportHealth } from "../replicas/core/health/report.ts";
import { mayRepair } from "../replicas/core/repair/policy.ts";
import { explainWaitingSpare } from "../replicas/core/rollout/spares.ts";
import { secretFiles } from "../secrets/core/secret-files.ts";
import { Admission } from "./admission.ts";
import { listPreloaded, listStandIns } from "./extra-units.ts";
import { FailureLogs } from "./failure-logs.ts";
import { requireFreeVolumes } from "./free-volumes.ts";
import type { Installed, ReplicaHost } from "./host.ts";
import { Policies } from "./policies.ts";
import { PortWatch } from "./port-watch.ts";
import type { ProxyChecks } from "./proxy-checks.ts";
import { ReplicaCheck } from "./replica-check.ts";
import { SpareRoom } from "./spare-room.ts";

export interface ReplicasOptions extends ServicesContext {
  readonly view: ServiceView;
  readonly host: ReplicaHost;
  readonly proxy: Proxy;
  readonly proxyChecks: Pick<ProxyChecks, "judge" | "changes">;
  readonly contents: Pick<Contents, "read" | "readFiles">;
  readonly images?: Pick<ClusterImages, "publishSources">;
  /** See `ProxySync.sync`. */
  readonly sync: () => Promise<void>;
  /** See `LastStateWriter.flush`. */
  readonly saveLastState?: () => Promise<void>;
}

const DRAIN_POLL_MS = 50;
/** Time for open requests while new ones are held. The rest of the hold is needed to stop and start the replica. */
const HELD_DRAIN_MS = HOLD_MS / 3;
/** The copy of a busy replica may have taken on a long request itself. Nobody has asked for its end, so it gets this much longer. */
const [COPY_DRAIN_MS, COPY_POLL_MS] = [3_600_000, 1_000];
const KEY_POLL_MS = 200;
/** For `Port=auto` in a copy, which has a network of its own. */
const COPY_PORT = 20_000;

type Hooks = Services["hooks"];

/** The replicas on this machine: their files, their health, and the draining of their connections. */
export class Replicas implements Hooks {
  readonly policies: Policies;
  readonly room: SpareRoom;
  readonly #options: ReplicasOptions;
  readonly #installed: Record<UnitName, Installed>;
  readonly #logs: FailureLogs;
  readonly #admission: Admission;
  readonly #ports: PortWatch;
  /** Decrypted files between `prepare` and the start. */
  readonly #prepared = new Map<UnitName, { readonly hash: string; readonly files: FileEntries }>();
  readonly #waiting = new Map<UnitName, string>();
  /** The replicas whose check is running. Each trigger announces a new status of the unit. */
  readonly #checked = new WeakMap<Installed, Trigger>();
  readonly #inspected = new WeakSet<Installed>();
  #removals: Promise<unknown> = Promise.resolve();

  constructor(options: ReplicasOptions) {
    this.#options = options;
    this.#installed = options.host.state.replicas;
    this.#logs = new FailureLogs(options.manager);
    this.policies = new Policies(options);
    this.room = new SpareRoom(options);
    this.#admission = new Admission(options);
    this.#ports = new PortWatch(options);
    // The agent repeats a drain that the previous fleetd did not finish, if it is still due.
    for (const one of Object.values(this.#installed))
      if (!isInService(one.readiness))
        one.readiness = { ...STOPPED, isStarted: true, earlierId: one.readiness.earlierId };
  }

  async prepare(unit: UnitFile, signal: AbortSignal): Promise<void> {
    const { view, host, contents, sync } = this.#options;
    const { name } = unit;
    const { hash, runtime } = parse(unit);
    if (runtime === undefined) return;
    const patiently = <T>(what: string, read: () => Promise<T>) => this.#patiently(name, what, read, signal);
    const files: FileEntries = [];
    for (const file of runtime.files)
      files.push(...(await patiently(file.name, () => contents.readFiles(file.content))));
    for (const secret of runtime.secrets)
      files.push(
        ...secretFiles(secret.name, await patiently(`the secret ${secret.name}`, () => contents.read(secret.content))),
      );
    await patiently("the proxy", sync);
    await this.#removals;
    this.#prepared.set(name, { hash, files });
    if (!runtime.isContainer) return;
    await this.#options.images?.publishSources();
    await patiently(`the secret ${REGISTRY_AUTH}`, async () => {
      const auth = view.get("secret", REGISTRY_AUTH);
      await host.setRegistryAuth(name, auth && (await contents.read(auth.content)));
    });
  }

  /** Checks that a unit could start on this machine, pulls its image, and sets up the network of its project. */
  async prefetch(unit: UnitFile, signal: AbortSignal): Promise<void> {
    const { view, manager, machineId, host, sync } = this.#options;
    const { runtime } = parse(unit);
    const isElsewhere = () =>
      this.#installed[unit.name] === undefined && view.fleet.unit(unit.name)?.target !== machineId;
    try {
      await this.prepare(unit, signal);
      await manager.prepare?.(unit, { signal });
      if (runtime === undefined || !isElsewhere()) return;
      await host.allocate(unit.name, runtime);
      await sync();
    } finally {
      if (isElsewhere()) this.onStatus(unit.name, undefined);
    }
  }

  /** Writes the files and secrets for the isolated copy of a replica, whose name must not be that of a unit. They stay until the result is disposed of. */
  async installCopy(unit: UnitFile, ownNames: readonly string[], signal: AbortSignal): Promise<Disposable> {
    using stack = new DisposableStack();
    stack.defer(() => this.onStatus(unit.name, undefined));
    await this.prepare(unit, signal);
    const address = {
      address: "127.0.0.1",
      autoPort: parse(unit).runtime?.ports.some(({ port }) => port === 0) ? COPY_PORT : undefined,
    };
    await this.#options.host.install(unit.name, address, this.#prepared.get(unit.name)?.files ?? [], ownNames);
    return stack.move();
  }

  async install(unit: UnitFile, signal: AbortSignal): Promise<void> {
    const { view, host, manager, sync } = this.#options;
    const { name } = unit;
    const { hash, runtime, run, revision, layer, awaitedPorts, loopbackPorts } = parse(unit);
    if (runtime === undefined) return this.onStatus(name, undefined);
    await this.#patiently(name, "its volumes", () => requireFreeVolumes(this.#options, unit), signal);
    await this.#patiently(name, "its turn", () => this.#admission.admit(name, { runtime, run }), signal);
    if (view.fleet.unit(name)?.requirements.volumes !== undefined) await this.#options.saveLastState?.();
    let replica = this.#installed[name];
    if (replica?.hash !== hash) {
      await this.#patiently(name, "room", async () => this.room.admit(name, revision), signal);
      if (this.#prepared.get(name)?.hash !== hash) await this.prepare(unit, signal);
      // Runs journalctl during the following steps, since they are part of the replica's pause.
      const noted = this.#logs.noteStart(name);
      // Recorded first: after a crash, half of the files must not pass for those of the earlier revision.
      delete this.#installed[name];
      if (replica !== undefined) await sync();
      const address = await host.allocate(name, runtime);
      const { service = "", index = 0 } = parseReplicaUnit(name) ?? {};
      const record = runtime.network === "bridge" ? view.listedService(service) : undefined;
      await host.install(name, address, this.#prepared.get(name)?.files ?? [], record && listOwnNames(record, index));
      const info = { hash, runtime, revision, layer, awaitedPorts, loopbackPorts };
      replica = { ...address, ...info, hasLayerLimit: true, readiness: STOPPED };
      await noted;
    }
    this.#prepared.delete(name);
    const status = await manager.status(name);
    const { keepsFailingOpen } = replica.readiness;
    if (!isInService(replica.readiness))
      this.#installed[name] = {
        ...replica,
        readiness: { ...STOPPED, isStarted: true, earlierId: status.invocationId, keepsFailingOpen },
      };
    await this.policies.write(name);
    await this.#patiently(name, "the proxy", sync, signal);
    // It still runs if its drain was interrupted.
    this.onStatus(name, await manager.status(name));
  }

  async drainAnd(name: UnitName, stop: () => Promise<unknown>, signal?: AbortSignal): Promise<void> {
    const replica = this.#installed[name];
    if (replica === undefined) {
      await stop();
      return this.#admission.giveUp(name);
    }
    if (hasFailed(replica)) await this.#logs.keep(name, replica.runtime.project);
    this.#set(name, replica, { ...replica.readiness, health: "draining", healthReason: undefined });
    this.#admission.cancelRestart(name);
    let isStopped = false;
    try {
      await this.#drain(name, replica, signal).catch((error: unknown) => {
        this.#options.logger.warn("connections were not drained", { unit: name, error: formatErrorChain(error) });
      });
      signal?.throwIfAborted();
      await stop();
      isStopped = true;
      this.#admission.giveUp(name);
    } finally {
      const { invocationId: earlierId, keepsFailingOpen } = replica.readiness;
      this.#set(name, replica, { ...STOPPED, isStarted: !isStopped, earlierId, keepsFailingOpen });
    }
  }

  onStatus(name: UnitName, status: UnitStatus | undefined): void {
    const { host, logger } = this.#options;
    const replica = this.#installed[name];
    if (status === undefined) {
      this.room.noteRemoval(name);
      if (!this.#prepared.delete(name) && replica === undefined) return;
      delete this.#installed[name];
      this.#logs.noteRemoval(name);
      this.#removals = this.#removals
        .then(() => host.remove(name))
        .catch((error: unknown) => logger.error("files of a replica were not deleted", { unit: name, error }));
    } else if (replica !== undefined) {
      const note = replica.runtime.compose === undefined || replica.runtime.isJob ? noteStatus : noteComposeStatus;
      this.#set(name, replica, note(replica.readiness, status, this.#options.clock.wallMs()));
      this.#ports.noteStatus(name, replica, status);
      this.room.noteStatus(replica, status);
      if (status.mainPid !== undefined && !this.#inspected.has(replica)) void this.#inspect(name, replica);
      this.#checked.get(replica)?.raise();
      if (replica.readiness.isUp && !this.#checked.has(replica)) void this.#check(name, replica);
    }
  }

  listExtraUnits(): [UnitName, WantedUnit][] {
    const { view, machineId } = this.#options;
    return [...listPreloaded(view, machineId), ...listStandIns(view, machineId, this.#installed)];
  }

  healthOf(name: UnitName): HealthReport | undefined {
    const [replica, waiting] = [this.#installed[name], this.#waiting.get(name)];
    if (replica === undefined) return waiting === undefined ? undefined : { health: "starting", healthReason: waiting };
    const { readiness, suspicion, unrouted, autoPort, unnamedVolumes, openPorts } = replica;
    const report = reportHealth(readiness, suspicion);
    if (isReady(report) && unrouted !== undefined)
      return {
        health: "starting",
        healthReason: unrouted.reason,
        lastExit: report.lastExit,
        recurringExit: report.recurringExit,
        isFallback: unrouted.wasFallback || undefined,
      };
    // Between the load of a new unit file and its installation, these are still the volumes of the old one.
    const isCurrent = replica.hash === this.#options.view.fleet.unit(name)?.hash;
    return {
      ...report,
      healthReason: waiting ?? report.healthReason,
      end: isCurrent ? report.end : undefined,
      autoPort,
      openPorts,
      memoryBytes: this.room.readReport(replica),
      unnamedVolumes: isCurrent ? unnamedVolumes : undefined,
    };
  }

  /** Returns the last output of a replica of some revision that has failed. */
  async failureLog(name: UnitName, revision: number): Promise<readonly string[]> {
    const loaded = replicaInfo(parseOptions((await this.#options.manager.content(name)) ?? ""));
    const isThere = loaded?.revision === revision && this.#installed[name]?.readiness.health !== "draining";
    const lines = isThere ? await this.#logs.current(name) : [];
    const project = findOwner(this.#options.view, parseReplicaUnit(name)?.service ?? "");
    return lines.length > 0 ? lines : this.#logs.kept(name, project);
  }

  /** Repeats an action while a key, etcd, the admission or memory is missing, which is no failure of the revision. */
  async #patiently<T>(name: UnitName, what: string, action: () => Promise<T>, signal: AbortSignal): Promise<T> {
    const { agent, clock } = this.#options;
    try {
      for (let attempt = 1; ; attempt++) {
        try {
          return await action();
        } catch (error) {
          if (!(error instanceof NoKeyError || error instanceof NotYetError || error instanceof StoreUnavailableError))
            throw error;
          // A grant usually follows the unit at once.
          if (attempt > 10) this.#waiting.set(name, `it waits for ${what}: ${error.message}`);
          agent.republish(name);
        }
        await sleep(clock, KEY_POLL_MS, signal);
        signal.throwIfAborted();
      }
    } finally {
      this.#waiting.delete(name);
    }
  }

  #set(name: UnitName, replica: Installed, readiness: Readiness): void {
    const before = replica.readiness;
    replica.readiness = readiness;
    if (!isReady(before) && isReady(readiness)) replica.unrouted = { wasFallback: canFailOpen(before) };
    // The loop of the proxy reports an error, and repeats the update.
    if (
      before.end !== readiness.end ||
      (!isReady(readiness) && (isReady(before) || canFailOpen(before) !== canFailOpen(readiness)))
    )
      this.#options.sync().catch(() => {});
    if (
      (["health", "healthReason", "lastExit", "crashes", "wasReady", "end"] as const).some(
        (key) => before[key] !== readiness[key],
      )
    )
      this.#options.agent.republish(name);
  }

  /** Reports the unnamed volumes of a container that has started, so that the controller can pin it. */
  async #inspect(name: UnitName, replica: Installed): Promise<void> {
    const { host, agent, logger } = this.#options;
    this.#inspected.add(replica);
    try {
      const volumes = replica.runtime.isContainer ? await host.readUnnamedVolumes(name) : [];
      if (volumes.length === 0) return;
      replica.unnamedVolumes = volumes;
      agent.republish(name);
    } catch (error) {
      this.#inspected.delete(replica);
      logger.error("volumes of a replica cannot be read", { unit: name, error });
    }
  }

  /** Checks a replica while it is up. */
  async #check(name: UnitName, replica: Installed): Promise<void> {
    const { view, registry, loops, proxyChecks } = this.#options;
    const setReadiness = (readiness: Readiness) => this.#set(name, replica, readiness);
    const check = new ReplicaCheck({ ...this.#options, ports: this.#ports, setReadiness }, name, replica);
    const [statuses, end] = [new Trigger(), new AbortController()];
    this.#checked.set(replica, statuses);
    const round = async () => {
      const pauseMs = check.isNeeded ? await check.round() : 0;
      if (check.isNeeded) return pauseMs;
      this.#checked.delete(replica);
      end.abort();
      return 0;
    };
    // A spare becomes ready as soon as its revision is proven, so that all replacements begin together.
    const ofSpare = explainWaitingSpare(view, name) === undefined ? [] : [registry];
    const wakeOn = [statuses, proxyChecks.changes, ...ofSpare];
    // The timeout of a check can be five minutes.
    const options = { name: `health check of ${name}`, wakeOn, hangMs: 900_000 };
    await loops.run({ ...options, round }, end.signal);
  }

  /** Waits until a replica has no session. All its traffic passes this machine's proxy or packet filter, so no other machine has to know yet. */
  async #drain(
    name: UnitName,
    { runtime, shortcutPorts, isCopy }: Installed,
    signal: AbortSignal | undefined,
  ): Promise<void> {
    const { host, manager, proxy, clock, sync } = this.#options;
    const { service = "", index = 0 } = parseReplicaUnit(name) ?? {};
    await sync();
    const proxied = host.state.table?.services.find((one) => one.name === service);
    const { slots = [], holdUntilMs } = proxied ?? {};
    const isHeld = holdUntilMs !== undefined;
    // The TCP clients of the last replica have nowhere else to go.
    const hasOthers = slots.some(({ peer }) => peer !== undefined);
    // During a deploy, a replica can also serve the routes of the other revision.
    const routes = (proxied?.routes ?? routesOf(runtime)).flatMap(({ id }) => (hasOthers || isHttp(id) ? id : []));
    // A user who allows more time than the whole hold prefers the open requests to the new ones.
    const isShortened = isHeld && runtime.drainMs <= HOLD_MS;
    const endMs = clock.monotonicMs() + (isShortened ? Math.min(runtime.drainMs, HELD_DRAIN_MS) : runtime.drainMs);
    const pid = hasOthers && shortcutPorts !== undefined ? (await manager.status(name)).mainPid : undefined;
    const isPatient = () => isCopy === true && clock.monotonicMs() < endMs + COPY_DRAIN_MS && this.#mayLinger(name);
    while (routes.length > 0 && (clock.monotonicMs() < endMs || isPatient()) && signal?.aborted !== true) {
      await sleep(clock, clock.monotonicMs() < endMs ? DRAIN_POLL_MS : COPY_POLL_MS, signal);
      if (pid !== undefined && (await host.countConnections(pid, shortcutPorts ?? [])) > 0) continue;
      const sessions = await proxy.sessions(service, index, routes);
      // WebSockets do not end by themselves, so waiting for them would only prolong the pause.
      if (sessions === 0 || (isHeld && sessions === (await proxy.countUpgraded?.(service, routes)))) return;
    }
  }

  /** Reports whether a replica has been removed, and no deploy, drain or other command waits for its end. */
  #mayLinger(name: UnitName): boolean {
    const { view, machineId } = this.#options;
    const record = view.get("service", parseReplicaUnit(name)?.service ?? "");
    const isDrained = Object.values(view.fleet.cordonsOf(machineId)).includes("drain");
    const isRunning =
      record !== undefined && mayRepair(record) && !record.isStopped && record.wanted.settings.replicas > 0;
    return isRunning && view.fleet.unit(name) === undefined && !isDrained;
  }
}

const hasFailed = ({ readiness }: Installed): boolean =>
  readiness.isStarted && (!isReady(readiness) || readiness.lastExit !== undefined);

function parse({ content }: UnitFile): { readonly hash: string } & Partial<ReplicaInfo> {
  const options = content.includes(`[${REPLICA_SECTION}]`) ? parseOptions(content) : [];
  return { hash: hashOptions(options), ...replicaInfo(options) };
}
