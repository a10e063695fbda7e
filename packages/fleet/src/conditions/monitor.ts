import type { Clock, Logger, MachineId } from "@keelson/types";
import type { Agent } from "../agent/agent.ts";
import {
  type Finding,
  type HealthCondition,
  identifyCondition,
  isProblem,
  type MachineFinding,
} from "../core/conditions.ts";
import { describeAbsence } from "../core/health/absences.ts";
import { markConsequences } from "../core/health/consequences.ts";
import { Debouncer } from "../core/health/debouncer.ts";
import { addSubject, formatReport } from "../core/health/report.ts";
import { assessServerCount } from "../core/health/servers.ts";
import type { Loops } from "../loops.ts";
import { CONDITIONS_STATE } from "../registry/keys.ts";
import type { Registry } from "../registry/registry.ts";
import type { Services } from "../services-port.ts";
import { describeRegistration } from "../store-problem.ts";
import { Trigger } from "../time.ts";
import { type Probe, ProbeLoop, ROUND_MS } from "./probe.ts";
import { type Member, RollCall } from "./roll-call.ts";

/** What the program around fleet adds to the list of conditions. */
export interface ConditionSources {
  readonly probes?: readonly Probe[];
  /** Set in a cluster with mTLS. */
  readonly listMembers?: () => readonly Member[];
  /** Reports whether the machine has just booted, so that the other machines may still be booting. */
  readonly isBooting?: () => boolean;
}

export interface MonitorOptions extends ConditionSources {
  readonly registry: Registry;
  readonly agent: Pick<Agent, "problem" | "publishState">;
  readonly services?: {
    readonly opened: Pick<Services, "listClusterConditions" | "listMachineConditions"> | undefined;
  };
  readonly machine: { readonly id: MachineId; readonly name?: string };
  readonly standby?: string;
  /** Whether the machine can lead, and so records events. Default true. */
  readonly hasEngine?: boolean;
  readonly loops: Loops;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** Time for which a request waits for probes. */
const REFRESH_MS = 1_500;
/** A report in which only the messages have changed is written at most this often. */
const REWORD_MS = 60_000;
/** Time after the registration in which the proxy starts and its checks run. */
const SETTLE_MS = 20_000;
/**
 * A healthy worker assesses the services of the cluster at an interval of `SERVICE_MS` times their number, and at least
 * once a minute.
 */
const SERVICE_MS = 100;
const ASSESS_MAX_MS = 60_000;

const SHUTTING_DOWN = {
  type: "ShuttingDown",
  severity: "notice",
  message: "it is rebooting or shutting down",
} as const;

/** Keeps the list of conditions: it checks this machine, publishes the result, and adds what the registry says about the rest of the cluster. */
export class ConditionMonitor {
  readonly #options: MonitorOptions;
  readonly #probes: readonly ProbeLoop[];
  readonly #rollCall: RollCall;
  readonly #probed = new Trigger();
  readonly #debouncer = new Debouncer();
  readonly #listeners = new Set<(conditions: readonly HealthCondition[]) => void>();
  /** The identities of the listed conditions that this machine has found itself. */
  #own = new Set<string>();
  #published = { outline: "", text: formatReport([]), atMs: 0 };
  #outline = "";
  #ofServices: { readonly findings: readonly Finding[]; readonly atMs: number } | undefined;
  #registeredMs: number | undefined;
  #isShuttingDown = false;

  constructor(options: MonitorOptions) {
    this.#options = options;
    const { probes = [], registry } = options;
    this.#probes = probes.map((probe) => new ProbeLoop(probe, registry.view, () => this.#probed.raise()));
    this.#rollCall = new RollCall(options.registry, options.clock);
  }

  /** Whether fleetd has been in the cluster for long enough to have noticed the faults that it started with. */
  get isSettled(): boolean {
    const { clock, registry } = this.#options;
    return (
      clock.monotonicMs() - (this.#registeredMs ?? Number.POSITIVE_INFINITY) >=
      (registry.view.hasServices ? SETTLE_MS : 0)
    );
  }

  /** Runs until the signal aborts. Never rejects, because the cluster works without the list. */
  async run(signal: AbortSignal): Promise<void> {
    const { loops } = this.#options;
    // fleetd must be able to stop while a probe hangs.
    for (const probe of this.#probes) void loops.run(probe, signal);
    await loops.run({ name: "listing of the conditions", wakeOn: [this.#probed], round: () => this.#round() }, signal);
  }

  /** Calls `fn` when a condition has begun or ended, until disposed. */
  subscribe(fn: (conditions: readonly HealthCondition[]) => void): Disposable {
    this.#listeners.add(fn);
    return { [Symbol.dispose]: () => void this.#listeners.delete(fn) };
  }

  /** Repeats the probes that have found something, so that an operator sees a repair at once. */
  async refresh(): Promise<void> {
    const done = Promise.withResolvers<unknown>();
    using _ = this.#options.clock.after(REFRESH_MS, () => done.resolve(undefined));
    const due = this.#probes.filter(({ findings }) => findings.length > 0);
    void Promise.all(due.map((probe) => probe.repeat())).then(done.resolve);
    await done.promise;
  }

  /** Tells the other machines that the coming absence of this one is planned. */
  announceShutdown(): void {
    this.#isShuttingDown = true;
    this.#publish(this.list());
  }

  /** Returns all conditions of the cluster, the problems first. */
  list(): HealthCondition[] {
    return this.#list(this.findOwn(), 0);
  }

  /** @param maxAgeMs age from which the findings about the cluster's services are not reused */
  #list(own: readonly Finding[], maxAgeMs: number): HealthCondition[] {
    const { view } = this.#options.registry;
    const reported = [...view.conditions.reports].flatMap(([id, report]) =>
      id === this.#options.machine.id ? [] : report.map((one) => addSubject(one, id, view.nameOf(id))),
    );
    const findings = [...markConsequences([...own, ...this.#findOthers(maxAgeMs)], reported), ...reported];
    const conditions = this.#debouncer.update(findings, this.#options.clock.monotonicMs());
    const lingering = conditions
      .filter(({ machineId }) => machineId === this.#options.machine.id)
      .map(identifyCondition);
    this.#own = new Set([...own.map(identifyCondition), ...lingering.filter((id) => this.#own.has(id))]);
    return conditions.sort((a, b) => Number(isProblem(b)) - Number(isProblem(a)));
  }

  /** Returns what this machine finds at the moment, even if it has not lasted long enough for the list. */
  findOwn(): Finding[] {
    const { machine, services, agent, standby, isBooting, loops } = this.#options;
    const found: MachineFinding[] = [
      ...this.#probes.flatMap(({ findings }) => findings),
      ...loops.listFindings(),
      ...describeRegistration(standby, agent.problem),
      ...(services?.opened?.listMachineConditions?.() ?? []),
      ...(this.#isShuttingDown ? [SHUTTING_DOWN] : []),
    ];
    const isExcused = ({ type, detail }: MachineFinding) => (type === "NoQuorum" || detail === "etcd") && isBooting?.();
    return found.map((one) =>
      addSubject(
        isExcused(one) ? { ...one, severity: "notice" } : one,
        machine.id,
        machine.name || machine.id.slice(0, 8),
      ),
    );
  }

  #findOthers(maxAgeMs: number): Finding[] {
    const { registry, machine, agent, standby, listMembers, isBooting } = this.#options;
    if (registry.revision === 0) return [];
    const absences =
      listMembers === undefined
        ? this.#rollCall.findVanished()
        : this.#rollCall.findAbsent(listMembers(), isBooting?.() === true);
    const findings = [
      ...absences
        .filter(({ machineId, name }) => (machineId === undefined ? name !== machine.name : machineId !== machine.id))
        .map(describeAbsence),
      ...assessServerCount(listMembers?.() ?? []),
      ...this.#assessServices(maxAgeMs),
    ];
    // Without etcd the view is out of date, and is no evidence of a new problem.
    const isCurrent = agent.problem === undefined || standby !== undefined;
    return isCurrent ? findings : findings.map((one) => ({ ...one, severity: "notice" }));
  }

  #assessServices(maxAgeMs: number): readonly Finding[] {
    const { services, clock } = this.#options;
    const atMs = clock.monotonicMs();
    if (this.#ofServices === undefined || atMs - this.#ofServices.atMs >= maxAgeMs)
      this.#ofServices = { findings: [...(services?.opened?.listClusterConditions?.() ?? [])], atMs };
    return this.#ofServices.findings;
  }

  #round(): number {
    const { registry, clock, logger, listMembers, agent, hasEngine = true } = this.#options;
    if (this.#registeredMs === undefined && agent.problem === undefined && registry.revision > 0) {
      this.#registeredMs = clock.monotonicMs();
      if (listMembers === undefined)
        this.#rollCall.recall().catch((error: unknown) => logger.warn("cannot read earlier events", { error }));
    }
    // A worker records no events, and publishes only its own findings. While it has none, nothing waits for its view of
    // the other machines' services.
    const own = this.findOwn();
    const intervalMs = Math.min(ASSESS_MAX_MS, SERVICE_MS * registry.view.serviceEntries("service").size);
    this.#publish(this.#list(own, hasEngine || own.length > 0 ? 0 : intervalMs));
    return ROUND_MS;
  }

  #publish(conditions: readonly HealthCondition[]): void {
    const { agent, clock, registry, machine } = this.#options;
    if (formatOutline(conditions) !== this.#outline) for (const fn of this.#listeners) fn(conditions);
    this.#outline = formatOutline(conditions);
    // A report about a missing quorum could only be written when it is no longer true.
    const own = conditions.filter((one) => this.#own.has(identifyCondition(one)) && one.type !== "NoQuorum");
    const next = { outline: formatOutline(own), text: formatReport(own), atMs: clock.monotonicMs() };
    const { outline, text, atMs } = this.#published;
    const isLeftOver = registry.view.conditions.reports
      .get(machine.id)
      ?.some(({ type }) => type === SHUTTING_DOWN.type);
    const isChanged = next.outline !== outline || (next.text !== text && next.atMs - atMs >= REWORD_MS);
    if (agent.problem !== undefined || !(isChanged || isLeftOver)) return;
    agent.publishState(CONDITIONS_STATE, next.text);
    this.#published = next;
  }
}

/** Returns a text that changes when a condition begins, ends or changes its severity. */
const formatOutline = (conditions: readonly HealthCondition[]): string =>
  conditions.map((one) => identifyCondition(one) + one.severity).join();
