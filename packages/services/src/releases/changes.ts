import { listRetainedImages } from "@keelson/cluster-images/core";
import type { Write } from "@keelson/coordination";
import { ApiError } from "@keelson/fleet";
import { isPushed } from "@keelson/images/cluster-sources";
import { rangeProblem } from "@keelson/proxy";
import type { Draft, Parts } from "@keelson/service-records";
import { readRevision } from "@keelson/service-records";
import {
  explainUnreadable,
  isReadable,
  listArchives,
  readContainerFacts,
  requireFeature,
} from "@keelson/service-records/core";
import {
  CONTENT_BYTES_MAX,
  type Definition,
  type DeployRequest,
  ServiceError,
  type ServiceRecord,
  type Spec,
} from "@keelson/service-records/schemas";
import type * as z from "zod";
import type { ChangeEntity, ChangesEntity } from "../api/entities.ts";
import { describeProtection } from "../backups/core/deploys.ts";
import { keyWarnings } from "../core/key-warnings.ts";
import { type Change, type Proposal, refusal } from "../core/proposal.ts";
import { describeData } from "../data/core/notes.ts";
import { readCurrentFiles } from "../data/current-files.ts";
import { activeRun, withRun } from "../jobs/core/runs.ts";
import { findMachineZone } from "../jobs/machine-zones.ts";
import { certificateProblem } from "../traffic/certificates/certificate.ts";
import { listNetworkWarnings } from "../traffic/core/network.ts";
import { initializeNetwork, proposeRange } from "../traffic/network-api.ts";
import { checkServers } from "./core/checks.ts";
import { describeAtomicity, describeEffect, listDifferences } from "./core/effects.ts";
import { type PlanOptions, planDeploy, transactionsOf } from "./core/plan.ts";
import { planDestroy } from "./core/prune.ts";

/** What a request changes. */
export interface Proposed {
  readonly proposals: readonly Proposal[];
  /** Stored before the transaction, and only if that is valid. */
  readonly drafts?: readonly Draft[];
  readonly write?: Write;
  /** Options that depend on the state of the cluster. */
  readonly options?: Omit<PlanOptions, "nowMs">;
}

/** Changes services in one transaction. `propose` runs again when something has changed meanwhile. */
export async function commitChanges(
  parts: Parts,
  propose: () => Promise<Proposed>,
  given: Omit<PlanOptions, "nowMs"> & { readonly showsPlan?: boolean },
): Promise<ChangesEntity> {
  const { view, writer, clock, keyring } = parts;
  const { changes, displaced, deployments, access, warnings } = await writer.attempt(async () => {
    const serial = view.unchanged("cluster", "serial");
    const { proposals, drafts = [], write, ...proposed } = await propose();
    const options = { ...given, ...proposed.options };
    const names = [...(options.together ?? proposals).map(({ name }) => name), ...(options.orphans ?? [])];
    const current = await readCurrentFiles(parts.registry.store, view, names);
    const { conditions, writes, ...planned } = planDeploy(view, proposals, {
      ...options,
      current,
      nowMs: clock.wallMs(),
      findZone: findMachineZone,
    });
    if (write !== undefined) writes.push(write);
    // Also without a write, the conditions prove that this machine's view is current.
    if (options.isDryRun === true || writes.length === 0)
      return { conditions: [serial, ...conditions], writes: [], then: planned };
    // Without the key there is no controller.
    await keyring.require();
    for (const draft of drafts) await draft.save();
    return { conditions: [serial, ...conditions], writes: [...writes, view.putSingle("serial", {})], then: planned };
  });
  const entities: ChangeEntity[] = [];
  for (const change of changes)
    entities.push({
      ...changeEntity(parts, change, given.command?.isAtomic === true),
      plan: given.showsPlan ? await describePlan(parts, change) : undefined,
    });
  return {
    changes: entities,
    displaced: [...displaced],
    deployments: [...deployments],
    access: [...access],
    warnings: [...(parts.isEmbedded ? [] : [...keyWarnings(view), ...listNetworkWarnings(view)]), ...warnings],
  };
}

/** Returns the result of a command that has taken several transactions. */
export function joinResults(results: readonly ChangesEntity[]): ChangesEntity {
  const distinct = <T>(items: readonly T[]) => [...new Map(items.map((item) => [JSON.stringify(item), item])).values()];
  return {
    changes: results.flatMap(({ changes }) => changes),
    displaced: results.flatMap(({ displaced = [] }) => displaced),
    deployments: distinct(results.flatMap(({ deployments = [] }) => deployments)),
    access: results.flatMap(({ access = [] }) => access),
    warnings: distinct(results.flatMap(({ warnings }) => warnings)),
  };
}

/** Returns the id that ties the transactions and the deployments of a command together. */
export const drawCommandId = ({ random }: Parts): string => random.u64().toString(36);

async function describePlan({ view, registry }: Parts, change: Change): Promise<string[]> {
  const { name } = change.proposal;
  const old = change.kind === "revision" ? view.get("service", name)?.wanted.revision : undefined;
  const before = old === undefined ? undefined : await readRevision(registry.store, view, name, old);
  const differences = before === undefined ? [] : listDifferences(before, change.proposal);
  return [
    differences.length === 0 ? [] : `changes ${differences.join(", ")}`,
    describeEffect(change, view.get("service", name)?.isStopped) ?? [],
  ].flat();
}

function changeEntity({ view, isEmbedded, membership }: Parts, change: Change, isAtomic: boolean): ChangeEntity {
  const { kind, cause, record, proposal } = change;
  const { name, generation, wanted, good, takeover } = record;
  const { runtime, settings, noSurge } = wanted;
  const unsupported = {
    "Listen=": settings.listeners.length > 0,
    "Certificate=": settings.certificate !== undefined,
    "Alias=": settings.aliases.length > 0,
    "AllowFrom=": settings.allowFrom.length > 0,
    "a Port= other than the first with /http":
      runtime.ports.length > (runtime.ports.some(({ isHttp }) => isHttp) ? 1 : 0),
  };
  const notes = [
    ...describeData(view, proposal),
    ...(isEmbedded || proposal.places === undefined
      ? []
      : describeProtection(view, proposal, membership() !== undefined)),
    ...(isAtomic ? describeAtomicity(view, change) : []),
    ...(takeover.length > 0 ? [`takes over ${takeover.map(({ unit }) => unit).join(", ")}`] : []),
    ...(kind === "revision" && good !== undefined && noSurge !== undefined
      ? [`no surge replica, since ${noSurge}`]
      : []),
    ...Object.entries(isEmbedded ? unsupported : {}).flatMap(([key, isUsed]) =>
      isUsed ? `${key} has no effect without systemd` : [],
    ),
  ];
  return { name, kind, generation, revision: wanted.revision, cause, notes: kind === "unchanged" ? [] : notes };
}

/** Refuses services whose pushed images or archives the cluster does not have. @throws ServiceError */
export function requirePushedImages(view: Parts["view"], services: readonly Definition[]): void {
  const retained = listRetainedImages(view);
  for (const service of services)
    for (const image of [service.image, ...(listArchives(service.runtime) ?? [])])
      if (image !== undefined && isPushed(image) && !retained.has(image))
        throw refusal(service, "", `the cluster does not have the image ${image} (see: fleetctl image ls)`);
}

/**
 * `POST /services`.
 *
 * @param check refuses the services of a transaction by throwing, and runs again when the cluster has changed meanwhile
 */
export async function deploy(
  parts: Parts,
  { services, isAtomic, ...given }: z.infer<typeof DeployRequest> & Required<Pick<PlanOptions, "author">>,
  check?: (batch: readonly Definition[]) => Promise<void>,
): Promise<ChangesEntity> {
  const { view, isEmbedded } = parts;
  checkServers(view);
  if (isAtomic === true && !given.mayRevert) throw new ServiceError("--atomic cannot be used with --no-revert");
  if (isAtomic === true) requireFeature(view, "atomicDeploys");
  const together = services.map((service) => ({ ...service, dependsOn: service.dependsOn ?? service.after }));
  const options = { ...given, together, command: { id: drawCommandId(parts), isAtomic: isAtomic || undefined } };
  const range = options.range ?? (await proposeRange(parts));
  const problem = isEmbedded || view.all("service").size > 0 ? undefined : await rangeProblem(range);
  if (problem !== undefined) throw new ServiceError(problem);
  const propose = async (batch: readonly Definition[], isTrial: boolean): Promise<Proposed> => {
    const drafts: Draft[] = [];
    const proposals: Proposal[] = [];
    for (const definition of batch) proposals.push(await proposalOf(parts, definition, isTrial ? undefined : drafts));
    return { proposals, drafts };
  };
  // The ids of files need the cluster key, which neither bad input nor a dry run may create.
  const isTrial = view.single("keyring") === undefined;
  const checked = await commitChanges(parts, () => propose(services, isTrial), {
    ...options,
    isDryRun: true,
    showsPlan: options.isDryRun,
  });
  if (options.isDryRun) return services.some(({ adopted }) => adopted) ? { ...checked, canAdopt: true } : checked;
  // A dry run builds its images without pushing them.
  requirePushedImages(view, services);
  await initializeNetwork(parts, range);
  const [batches, done] = [transactionsOf(services), [] as ChangesEntity[]];
  for (const [i, batch] of batches.entries()) {
    const started = joinResults(done).changes.flatMap(({ name, kind }) => (kind === "unchanged" ? [] : name));
    const command = { ...options.command, hasBegun: i > 0, hasMore: i < batches.length - 1 };
    const proposeChecked = async () => {
      await check?.(batch);
      return await propose(batch, false);
    };
    done.push(await commitChanges(parts, proposeChecked, { ...options, started, command }));
  }
  return joinResults(done);
}

async function proposalOf(parts: Parts, definition: Definition, drafts: Draft[] | undefined): Promise<Proposal> {
  const { view, contents, clock, isEmbedded } = parts;
  const { name, runtime, settings, image } = definition;
  if (isEmbedded && runtime.isContainer)
    throw refusal(definition, "", "containers need machines with systemd: keelson cluster up --container");
  if (isEmbedded && runtime.fenceMs !== undefined)
    throw refusal(definition, "AtMostOnce=", "needs machines with systemd: keelson cluster up --container");
  const files: Proposal["runtime"]["files"] = [];
  for (const file of runtime.files) {
    const bytes = file.entries.reduce((sum, { data = "" }) => sum + Buffer.byteLength(data, "base64"), 0);
    if (bytes > CONTENT_BYTES_MAX)
      throw refusal(definition, "", `${file.name} is larger than ${CONTENT_BYTES_MAX} bytes`);
    if (drafts === undefined) continue;
    const draft = await contents.draft(file.entries);
    drafts.push(draft);
    files.push({ name: file.name, content: draft.id });
  }
  if (settings.certificate !== undefined && settings.certificate !== "none") {
    const setting = `Certificate=${settings.certificate}`;
    const text = (await contents.read(secretContent(parts, definition, settings.certificate, setting))).toString();
    const problem = certificateProblem(
      text,
      settings.hosts.map(({ host }) => host),
      clock.wallMs(),
    );
    if (problem !== undefined) throw refusal(definition, setting, problem);
  }
  const secrets = runtime.secrets.map((secret) => ({
    name: secret,
    content: secretContent(parts, definition, secret),
  }));
  const replicas = settings.replicas ?? view.get("service", name)?.wanted.settings.replicas ?? 1;
  const withoutLogin = settings.withoutLogin ?? (settings.hosts.some(({ prefix }) => prefix !== "") ? [] : undefined);
  return {
    ...definition,
    image,
    container: readContainerFacts(definition.options),
    dependsOn: definition.dependsOn ?? definition.after,
    runtime: { ...runtime, files, secrets },
    settings: { ...settings, replicas, withoutLogin },
  };
}

/** Returns the id of the current value of a secret. @throws ServiceError */
function secretContent(
  { view }: Pick<Parts, "view">,
  user: Pick<Proposal, "name" | "places">,
  name: string,
  setting = `the secret ${name}`,
): string {
  const content = view.get("secret", name)?.content;
  if (content !== undefined && isReadable(view, content)) return content;
  throw refusal(
    user,
    setting,
    `${content === undefined ? "does not exist" : "cannot be decrypted because its key is lost"}: fleetctl secret set ${name} < FILE`,
  );
}

/** Gives a stored revision today's secrets. @throws ServiceError */
export function refreshSecrets(parts: Pick<Parts, "view">, proposal: Proposal): Proposal {
  const secrets = proposal.runtime.secrets.map(({ name }) => ({ name, content: secretContent(parts, proposal, name) }));
  return { ...proposal, runtime: { ...proposal.runtime, secrets } };
}

/** @throws ApiError 404 */
export function existing({ view }: Pick<Parts, "view">, name: string): ServiceRecord {
  const record = view.get("service", name);
  if (view.unreadableServices().includes(name)) throw new ServiceError(explainUnreadable(name));
  if (record === undefined) throw new ApiError(404, `service ${name} does not exist`);
  return record;
}

/** Returns a service as it is wanted now, or with another of its specs. */
export async function storedProposal(
  parts: Pick<Parts, "view" | "registry">,
  name: string,
  spec?: Spec,
): Promise<Proposal> {
  const { wanted, history, phase } = existing(parts, name);
  if (phase === "destroying") throw new ServiceError(`${name} is being destroyed`);
  const { revision, settings } = spec ?? wanted;
  const {
    options,
    container,
    runtime = (spec ?? wanted).runtime,
  } = await readRevision(parts.registry.store, parts.view, name, revision);
  const { image, imageConfig, entrypointWords } = history.find((entry) => entry.revision === revision) ?? {};
  return { name, options, container, runtime, settings, image, imageConfig, entrypointWords };
}

/** `PUT /services/<name>/scale`. */
export function scale(parts: Parts, name: string, replicas: number): Promise<ChangesEntity> {
  const propose = async () => {
    const proposal = await storedProposal(parts, name);
    if (proposal.runtime.isGlobal)
      throw new ServiceError(`${name} is global, so it always has one replica on each machine and cannot be scaled`);
    return { proposals: [{ ...proposal, settings: { ...proposal.settings, replicas } }] };
  };
  return commitChanges(parts, propose, { adjustment: "scale" });
}

/** `POST /services/<name>/restart`. */
export function restart(parts: Parts, name: string, isRecreating?: boolean): Promise<ChangesEntity> {
  if (existing(parts, name).wanted.runtime.isJob) throw new ServiceError(`${name} is a job: use fleetctl run ${name}`);
  const cause = isRecreating ? "restart in new containers" : "restart";
  const propose = async () => ({ proposals: [{ ...(await storedProposal(parts, name)), cause, isRecreating }] });
  return commitChanges(parts, propose, { adjustment: "restart" });
}

/** `POST /services/<name>/runs`: has a job run now. */
export async function startRun(parts: Parts, name: string): Promise<{ number: number }> {
  const { view, writer, clock } = parts;
  return await writer.attempt(() => {
    const old = existing(parts, name);
    if (!old.wanted.runtime.isJob)
      throw new ServiceError(
        `${name} is not a job (a service with Type=oneshot). To run a command with its image and settings, use fleetctl run ${name} -- COMMAND`,
      );
    if (old.isOneOff === true)
      throw new ServiceError(`${name} is a one-off command, which runs only once: use fleetctl run to start another`);
    if (activeRun(old) !== undefined)
      throw new ServiceError(`${name} is already running (see: fleetctl journal -f ${name})`);
    if (old.phase === "deploying" || old.phase === "destroying")
      throw new ServiceError(`${name} is ${old.phase} (see: fleetctl status ${name})`);
    const record = withRun(old, { cause: "manual", createdMs: clock.wallMs() });
    return {
      conditions: [view.unchanged("service", name)],
      writes: [view.put("service", name, record)],
      then: { number: activeRun(record)?.number ?? 0 },
    };
  });
}

/** `DELETE /services/<name>`. The controller removes the replicas, and then the record. Volumes and their pins stay. */
export async function destroy(parts: Parts, name: string): Promise<void> {
  const { view, writer, keyring } = parts;
  await writer.attempt(async () => {
    // The client of version 0.5.0 destroys the orphans itself, and may find that the cluster was quicker.
    if (view.get("service", name) === undefined && view.get("pruned", name) !== undefined) return { done: undefined };
    const serial = view.unchanged("cluster", "serial");
    const { conditions, writes } = planDestroy(view, existing(parts, name));
    await keyring.require();
    return { conditions: [serial, ...conditions], writes: [...writes, view.putSingle("serial", {})], then: undefined };
  });
}
