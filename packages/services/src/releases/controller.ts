import { runDuties, type ServicesContext } from "@keelson/fleet/internal";
import type { Term } from "@keelson/service-records";
import { reconcileLoop } from "@keelson/service-records";
import type { ServiceView } from "@keelson/service-records/core";
import type { DeploymentRecord, ServiceRecord } from "@keelson/service-records/schemas";
import { isOpen } from "../core/catalog.ts";
import { findOlderFallback, observeOlderAtomic } from "../core/older-versions.ts";
import { type Admitted, admit, admitStep } from "../gate/gate.ts";
import { NextState } from "../gate/next-state.ts";
import { ExitWatch } from "./core/exit-watch.ts";
import { planExpiry } from "./core/expiry.ts";
import { stepDeployment } from "./core/step.ts";
import { undoService } from "./core/undo.ts";
import { hasRevertedSecrets, planSecretRefresh } from "./reverted-secrets.ts";

/** Interval of the rounds while a deployment is open. */
const BUSY_MS = 1_000;

/** Carries out the steps of `stepDeployment` during one term, and deletes what has expired. */
export class Deployments {
  readonly #context: ServicesContext;
  readonly #view: ServiceView;
  readonly #term: Term;
  /** By open deployment. */
  readonly #progress = new Map<string, { state: string; sinceMs: number; readonly exits: ExitWatch }>();
  /** The reverted services that cannot get today's secrets. Their revisions are not read again in each round. */
  readonly #outdated = new WeakSet<ServiceRecord>();

  constructor(context: ServicesContext, view: ServiceView, term: Term) {
    this.#context = context;
    this.#view = view;
    this.#term = term;
  }

  run(): Promise<void> {
    const view = this.#view;
    return reconcileLoop(this.#context, "step of the deployments", this.#term.signal, async () => {
      // One deployment must not hold up the others.
      await runDuties(
        [
          ...Array.from(view.all("deployment").keys(), (name) => () => this.#step(name)),
          ...[...view.all("service").values()].filter(findOlderFallback).map((record) => () => this.#undoOlder(record)),
          ...Array.from(view.all("service").keys(), (name) => () => this.#refreshSecrets(name)),
          () => this.#expire(),
        ],
        (duty) => duty(),
      );
      return view.all("deployment").values().some(isOpen) ? BUSY_MS : Number.POSITIVE_INFINITY;
    });
  }

  async #step(name: string): Promise<void> {
    const view = this.#view;
    const before = view.get("deployment", name);
    if (before === undefined || !isOpen(before)) this.#progress.delete(name);
    if (before === undefined || (!isOpen(before) && before.phase !== "failed")) return;
    const { deployment, undone = [], pruned = [] } = stepDeployment(view, before, this.#measure(name, before));
    if (deployment === before && undone.length + pruned.length === 0) return;
    const next = new NextState(view, "controller");
    for (const record of undone) next.put(record);
    for (const orphan of pruned) next.prune(orphan.name);
    // Every command rewrites the serial, so a step that has not seen the last one is refused.
    next.add({ conditions: [view.unchanged("cluster", "serial")] });
    next.putDeployment(deployment);
    const records = [...undone, ...pruned].map((record) => next.get(record.name));
    // A command that is being planned must see these changes, too.
    if (records.length > 0) next.add({ writes: [view.putSingle("serial", {})] });
    if (!(await this.#commit(admit(next)))) return;
    const { project, release, phase, failure } = deployment;
    const services = records.map((record) => `${record.name} ${record.phase}`).join(", ") || undefined;
    this.#context.logger.info("project controller changed deployment", { project, release, phase, services, failure });
  }

  #measure(name: string, deployment: DeploymentRecord) {
    const nowMs = this.#context.clock.monotonicMs();
    const state = `${deployment.phase} ${Object.keys(deployment.services).length}`;
    const progress = this.#progress.get(name) ?? { state, sinceMs: nowMs, exits: new ExitWatch() };
    if (progress.state !== state) Object.assign(progress, { state, sinceMs: nowMs });
    if (isOpen(deployment)) this.#progress.set(name, progress);
    return { nowMs, idleMs: nowMs - progress.sinceMs, exits: progress.exits };
  }

  /** Finishes an atomic deploy that a server of Keelson 0.5.0 has begun. */
  async #undoOlder(record: ServiceRecord): Promise<void> {
    const view = this.#view;
    const { failed } = observeOlderAtomic(view, record);
    const reason = `the deploy is atomic, and ${failed} has failed`;
    const undone = failed && undoService(view, record, findOlderFallback(record), { reason });
    if (undone && record === view.get("service", record.name)) await this.#commit(admitStep(view, undone));
  }

  #commit({ conditions, writes }: Admitted): Promise<boolean> {
    return this.#term.commit(conditions, writes);
  }

  async #refreshSecrets(name: string): Promise<void> {
    const view = this.#view;
    const record = view.get("service", name);
    if (record === undefined || this.#outdated.has(record) || !hasRevertedSecrets(view, record)) return;
    const serial = view.unchanged("cluster", "serial");
    const plan = await planSecretRefresh({ ...this.#context, view }, record);
    if (plan === undefined) this.#outdated.add(record);
    else await this.#term.commit([serial, ...plan.conditions], plan.writes);
  }

  async #expire(): Promise<void> {
    const view = this.#view;
    const writes = planExpiry(view);
    if (writes.length > 0)
      await this.#term.commit([view.unchanged("cluster", "serial")], [...writes, view.putSingle("serial", {})]);
  }
}
