import type { EtcdClient } from "@keelson/etcd-client";
import { liveKeys, type Machine, type TrustAgent, type TrustView } from "@keelson/trust";
import { formatErrorChain, type Logger } from "@keelson/types";
import { type MemberStep, planMember, type Voter } from "./core/member.ts";
import { peerUrl } from "./layout.ts";
import type { Services } from "./services.ts";
import { OWN_MEMBER, otherMembers } from "./variables.ts";

const RETRY_MS = 1_000;
const CHECK_MS = 30_000;

/** Options of {@link Keeper}. */
export interface KeeperOptions {
  readonly agent: TrustAgent;
  readonly etcd: EtcdClient;
  readonly services: Services;
  /** The endpoints of fleetd's settings, for the time in which an open cluster is adopted. */
  readonly openEndpoints: readonly string[];
  readonly logger: Logger;
}

/** Makes the machine what its certificate says: a voter has a member of etcd, and all programs find the voters. */
export class Keeper implements AsyncDisposable {
  readonly #options: KeeperOptions;
  #turn: Promise<unknown> = Promise.resolve();
  #isQueued = false;
  #isStopped = false;
  #seen: Machine | undefined;
  #timer: NodeJS.Timeout | undefined;
  /** Why the machine is not what it should be yet. */
  problem: string | undefined = "starting";

  constructor(options: KeeperOptions) {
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
      const isWaiting = problem !== undefined && this.#options.agent.machine.memory.own !== undefined;
      this.#timer = setTimeout(() => this.wake(), isWaiting ? RETRY_MS : CHECK_MS).unref();
    });
  }

  /** Wakes unless only the records of other machines have changed: each pass is a request to etcd, and a large cluster has many changes. */
  wakeIfChanged(): void {
    const [before, now] = [this.#seen, this.#options.agent.machine];
    this.#seen = now;
    const isSame =
      before?.memory === now.memory && before.settings === now.settings && before.original === now.original;
    if (!isSame || now.view === undefined || this.problem !== undefined) this.wake();
  }

  /** Runs work on the member while the keeper does nothing. */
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
    const { memory, settings, problem } = agent.machine;
    const { host } = settings.address;
    if (memory.isRemoved) {
      await services.runNoMember();
      return "it was removed from the cluster";
    }
    const clone = cloneProblem(agent.machine);
    if (clone !== undefined) {
      await services.runNoMember();
      return clone;
    }
    if (agent.machine.work === "probe") return "it checks whether its former address is free";
    if (memory.own === undefined) return problem ?? "it has not joined a cluster yet";
    if (host === "") return "it has no address";
    const isVoter = memory.role === "voter";
    const isAdopting = memory.door?.phase === "adopting";
    if (isVoter && services.start === undefined && memory.founder !== undefined) {
      await services.setStart({ kind: "first", initialCluster: "", hasVote: true });
    }
    if (isVoter) await services.runMember(memory, host);
    // An etcd on an adopted worker is not the cluster's.
    else if (memory.door === undefined) await services.runNoMember();
    const endpoints = isAdopting
      ? this.#options.openEndpoints
      : [...(services.start?.hasVote ? [OWN_MEMBER] : []), ...otherMembers(memory, host)];
    if (endpoints.length > 0 && endpoints.join() !== etcd.cluster.endpoints.join())
      etcd.cluster.setEndpoints(endpoints);
    if (!isAdopting) await services.configureClients(memory, host);
    return await this.#withMembers(isVoter, !isAdopting);
  }

  async #withMembers(isVoter: boolean, mayMove: boolean): Promise<string | undefined> {
    const { agent, etcd, services } = this.#options;
    const members = await etcd.cluster.memberList().catch((error: unknown) => {
      // The agent finds out whether the certificate or the clock is the reason.
      agent.reread();
      throw error;
    });
    const { memory, settings, view } = agent.machine;
    if (view === undefined) agent.reread();
    // Other machines must know the address before they see a learner with it.
    if (view?.seen.get(memory.id)?.address?.host !== settings.address.host)
      return "it has not reported its address yet";
    if (!isVoter) return undefined;
    const self = { name: memory.name, url: peerUrl(settings.address.host) };
    const step = planMember({ self, start: services.start, members, voters: votersOf(view), mayMove });
    if (step === undefined) return undefined;
    if (step.do === "wait") return step.reason;
    await this.#take(step, self.url);
    this.wake();
    return "it joins etcd";
  }

  async #take(step: Exclude<MemberStep, { do: "wait" }>, url: string): Promise<void> {
    const { etcd, services, logger } = this.#options;
    if (step.do === "save") return await services.setStart(step.start);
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

/** Returns the voters of the records. */
export function votersOf(view: TrustView): Voter[] {
  return liveKeys(view).flatMap(([id, { name, role }]) => {
    const host = view.seen.get(id)?.address?.host;
    return role === "voter" ? [{ name, url: host === undefined ? undefined : peerUrl(host) }] : [];
  });
}
