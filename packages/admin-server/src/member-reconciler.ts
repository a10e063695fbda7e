import type { EtcdClient } from "@keelson/etcd-client";
import { explainRefusal, NO_QUORUM } from "@keelson/fleet/internal";
import { liveKeys, type Machine, type TrustAgent, type TrustView } from "@keelson/trust";
import { formatErrorChain, type Logger } from "@keelson/types";
import { type MemberStep, planMember, type Server } from "./core/member.ts";
import { NO_ETCD, readEtcdUnit } from "./etcd-unit.ts";
import { peerUrl } from "./layout.ts";
import type { Services } from "./services.ts";
import { OWN_MEMBER, otherMembers } from "./variables.ts";

const RETRY_MS = 1_000;
const CHECK_MS = 30_000;

/** Options of {@link MemberReconciler}. */
export interface ReconcilerOptions {
  readonly agent: TrustAgent;
  readonly etcd: EtcdClient;
  readonly services: Services;
  /** The endpoints of fleetd's settings, for the time in which a cluster without mTLS is adopted. */
  readonly plainEndpoints: readonly string[];
  readonly logger: Logger;
}

/** Makes the machine what its certificate says: a server has a member of etcd, and all programs find the servers. */
export class MemberReconciler implements AsyncDisposable {
  readonly #options: ReconcilerOptions;
  #turn: Promise<unknown> = Promise.resolve();
  #isQueued = false;
  #isStopped = false;
  #seen: Machine | undefined;
  #timer: NodeJS.Timeout | undefined;
  /** Why the machine is not what it should be yet. */
  problem: string | undefined = "starting";

  constructor(options: ReconcilerOptions) {
    this.#options = options;
  }

  /** Looks at the machine again, after the work that is under way. */
  wake(): void {
    if (this.#isQueued || this.#isStopped) return;
    this.#isQueued = true;
    void this.exclusively(async () => {
      this.#isQueued = false;
      const problem = await this.#pass().catch((error: unknown) => formatErrorChain(error));
      if (problem !== undefined && problem !== this.problem)
        this.#options.logger.info("machine is not ready", { problem });
      this.problem = problem;
      clearTimeout(this.#timer);
      const isWaiting = problem !== undefined && this.#options.agent.machine.state.own !== undefined;
      this.#timer = setTimeout(() => this.wake(), isWaiting ? RETRY_MS : CHECK_MS).unref();
    });
  }

  /** Wakes unless only the records of other machines have changed: each pass is a request to etcd, and a large cluster has many changes. */
  wakeIfChanged(): void {
    const [before, now] = [this.#seen, this.#options.agent.machine];
    this.#seen = now;
    const isSame = before?.state === now.state && before.settings === now.settings && before.original === now.original;
    if (!isSame || now.view === undefined || this.problem !== undefined) this.wake();
  }

  /** Runs work on the member while the reconciler does nothing. */
  exclusively<T>(work: () => Promise<T>): Promise<T> {
    const result = this.#turn.then(work);
    this.#turn = result.catch(() => {});
    return result;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isStopped = true;
    clearTimeout(this.#timer);
  }

  /** Does what can be done now, and returns what is left. */
  async #pass(): Promise<string | undefined> {
    const { agent, etcd, services } = this.#options;
    const { state, settings, problem } = agent.machine;
    const { host } = settings.address;
    if (state.isRemoved) {
      await services.runNoMember();
      return "it was removed from the cluster";
    }
    const clone = cloneProblem(agent.machine);
    if (clone !== undefined) {
      await services.runNoMember();
      return clone;
    }
    if (agent.machine.work === "probe") return "it checks whether its former address is free";
    if (state.own === undefined) return problem ?? "it has not joined a cluster yet";
    if (host === "") return "it has no address";
    const isServer = state.role === "server";
    const isAdopting = state.tlsMode?.phase === "adopting";
    if (isServer && services.start === undefined && state.firstAdmin !== undefined) {
      await services.setStart({ kind: "first", initialCluster: "", hasVote: true });
    }
    if (isServer) await services.runMember(state, host);
    // An etcd on an adopted worker is not the cluster's.
    else if (state.tlsMode === undefined) await services.runNoMember();
    const endpoints = isAdopting
      ? this.#options.plainEndpoints
      : [...(services.start?.hasVote ? [OWN_MEMBER] : []), ...otherMembers(state, host)];
    if (endpoints.length > 0 && endpoints.join() !== etcd.cluster.endpoints.join())
      etcd.cluster.setEndpoints(endpoints);
    if (!isAdopting) await services.configureClients(state, host);
    return await this.#withMembers(isServer, !isAdopting);
  }

  async #withMembers(isServer: boolean, mayMove: boolean): Promise<string | undefined> {
    const { agent, etcd, services } = this.#options;
    const members = await etcd.cluster.memberList().catch((error: unknown) => {
      // The agent finds out whether the certificate or the clock is the reason.
      agent.reread();
      if (explainRefusal(error) !== undefined || /certificate|\b(?:tls|ssl)\b/i.test(formatErrorChain(error)))
        throw error;
      if (this.problem !== NO_QUORUM) this.#options.logger.warn("etcd does not answer", { error });
      return undefined;
    });
    if (members === undefined) return NO_QUORUM;
    const { state, settings, view } = agent.machine;
    if (view === undefined) agent.reread();
    // Other machines must know the address before they see a learner with it.
    if (view?.seen.get(state.id)?.address?.host !== settings.address.host) return "it has not reported its address yet";
    if (!isServer) return undefined;
    const self = { name: state.name, url: peerUrl(settings.address.host) };
    const step = planMember({ self, start: services.start, members, servers: serversOf(view), mayMove });
    if (step === undefined) return undefined;
    if (step.do === "wait") return step.reason;
    await this.#take(step, self.url);
    this.wake();
    return "it joins etcd";
  }

  async #take(step: Exclude<MemberStep, { do: "wait" }>, url: string): Promise<void> {
    const { etcd, services, logger } = this.#options;
    if (step.do === "save") return await services.setStart(step.start);
    // A learner that never starts would keep other servers from joining.
    if (step.do === "add" && !(await readEtcdUnit()).isManaged) throw new Error(NO_ETCD);
    if (step.do === "add") await etcd.cluster.memberAdd([url], { isLearner: true });
    else if (step.do === "remove") await etcd.cluster.memberRemove(step.id);
    else if (step.do === "update") await etcd.cluster.memberUpdate(step.id, [step.url]);
    else await etcd.cluster.memberPromote(step.id);
    logger.info("changed the members of etcd", { step: step.do, url });
  }
}

/** Returns the problem of a machine that has found its own key at another address. */
export function cloneProblem({ original }: Machine): string | undefined {
  return original && `it is a clone of the machine at ${original.host}; if that one is gone for good, reboot this one`;
}

/** Returns the servers of the records. */
export function serversOf(view: TrustView): Server[] {
  return liveKeys(view).flatMap(([id, { name, role }]) => {
    const host = view.seen.get(id)?.address?.host;
    return role === "server" ? [{ name, url: host === undefined ? undefined : peerUrl(host) }] : [];
  });
}
