// What a command or a controller proposes. Nothing of it is written before `admit` has accepted it.
import type { Condition, Write } from "@keelson/coordination";
import type { ServiceView } from "@keelson/service-records/core";
import type { DeploymentRecord, Networked, ServiceRecord, UnsentLists } from "@keelson/service-records/schemas";
import { assert } from "@keelson/types";
import { nameRelease } from "../core/catalog.ts";
import type { Proposal } from "../core/proposal.ts";
import type { DataOptions, Heir } from "../data/core/guard.ts";

/**
 * Who proposes a state. Only a `deploy` may widen access. Any other `command` of a user can be refused, whereas the
 * step of a `controller` has nobody to answer to, and is amended instead.
 */
export type Author = "deploy" | "command" | "controller";

/** One of the services of a command. */
export type Requested = Heir & Pick<Proposal, "dependsOn"> & Networked;

/** What the user has agreed to. */
export interface Consent extends DataOptions {
  readonly together?: readonly Requested[];
  readonly unsent?: readonly UnsentLists[];
}

/** One service in the present state and in the proposed one. Undefined means that it does not exist. */
export interface Difference {
  readonly name: string;
  readonly before: ServiceRecord | undefined;
  readonly after: ServiceRecord | undefined;
}

export const isLive = (record: ServiceRecord | undefined): record is ServiceRecord =>
  record !== undefined && record.phase !== "destroying";

interface Effects {
  readonly conditions?: readonly Condition[];
  readonly writes?: readonly Write[];
}

/** The whole cluster as it would be after one transaction. `view` is the cluster as it is now. */
export class NextState {
  readonly view: ServiceView;
  readonly author: Author;
  readonly consent: Consent;
  /** The unit files and settings that the changed services are asked to run, by service. */
  readonly proposals = new Map<string, Proposal>();
  /** What a failed move returns to a service, such as `port 8000`. */
  readonly reinstated = new Set<string>();
  /** The services that `prune` has destroyed. */
  readonly pruned = new Set<string>();
  readonly #services = new Map<string, ServiceRecord | undefined>();
  readonly #deployments = new Map<string, DeploymentRecord>();
  readonly #conditions = new Map<string, Condition>();
  readonly #writes = new Map<string, Write>();

  constructor(view: ServiceView, author: Author, consent: Consent = {}) {
    this.view = view;
    this.author = author;
    this.consent = consent;
  }

  find(name: string): ServiceRecord | undefined {
    return this.#services.has(name) ? this.#services.get(name) : this.view.listedService(name);
  }

  /** Returns a service that is known to exist. */
  get(name: string): ServiceRecord {
    const record = this.find(name);
    assert(record !== undefined, "the service exists", { name });
    return record;
  }

  /** Returns all services, sorted by name like those of the view. */
  list(): ServiceRecord[] {
    const untouched = this.view.listedServices().filter(({ name }) => !this.#services.has(name));
    const changed = [...this.#services.values()].filter((record) => record !== undefined);
    return [...untouched, ...changed].sort((a, b) => (a.name < b.name ? -1 : 1));
  }

  listDifferences(): Difference[] {
    return Array.from(this.#services, ([name, after]) => ({ name, before: this.view.listedService(name), after }));
  }

  put(record: ServiceRecord): void {
    this.#services.set(record.name, record);
  }

  /** Changes some fields of a service. */
  update(name: string, fields: Partial<ServiceRecord>): void {
    this.put({ ...this.get(name), ...fields });
  }

  /** Deletes the record of a service whose replicas are gone. */
  remove(name: string): void {
    this.#services.set(name, undefined);
  }

  findDeployment(project: string, release: number): DeploymentRecord | undefined {
    const key = nameRelease(project, release);
    return this.#deployments.get(key) ?? this.view.get("deployment", key);
  }

  putDeployment(deployment: DeploymentRecord): void {
    const key = nameRelease(deployment.project, deployment.release);
    this.#deployments.set(key, deployment);
    this.add({
      conditions: [this.view.unchanged("deployment", key)],
      writes: [this.view.put("deployment", key, deployment)],
    });
  }

  /** Leaves a service as it is now. */
  withdraw(name: string): void {
    this.#services.delete(name);
  }

  /** Lets the controller remove the replicas of a service, and then its record. */
  destroy(name: string): void {
    this.update(name, { generation: this.get(name).generation + 1, phase: "destroying" });
  }

  /** Destroys a service, and keeps its history so that a rollback can bring it back. */
  prune(name: string): void {
    this.add({ writes: [this.view.put("pruned", name, this.get(name))] });
    this.pruned.add(name);
    this.destroy(name);
  }

  /** Returns the services that the user's `--prune` will destroy, and that this state still has. */
  listOrphans(): ServiceRecord[] {
    const { isPruning, orphans = [], together = [] } = this.consent;
    const names = isPruning ? orphans.filter((name) => !together.some((one) => one.name === name)) : [];
    return this.list().filter(({ name, phase }) => names.includes(name) && phase !== "destroying");
  }

  /** Adds conditions, and writes of other keys than those of services. The last write of a key wins. */
  add({ conditions = [], writes = [] }: Effects): void {
    for (const condition of conditions) this.#conditions.set(JSON.stringify(condition), condition);
    for (const write of writes) this.#writes.set("key" in write ? write.key : write.prefix, write);
  }

  /** Returns all that `add` has received. */
  readEffects(): { conditions: Condition[]; writes: Write[] } {
    return { conditions: [...this.#conditions.values()], writes: [...this.#writes.values()] };
  }
}
