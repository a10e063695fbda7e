// The call that deploys services.
import { listRetainedImages } from "@keelson/cluster-images/core";
import { isPushed } from "@keelson/images/cluster-sources";
import { rangeProblem } from "@keelson/proxy";
import type { Draft, Parts } from "@keelson/service-records";
import { listArchives, readContainerFacts, requireFeature, type ServiceView } from "@keelson/service-records/core";
import { CONTENT_BYTES_MAX, type Definition, type DeployRequest, ServiceError } from "@keelson/service-records/schemas";
import type * as z from "zod";
import type { ChangesEntity } from "../api/entities.ts";
import { type Proposal, refusal } from "../core/proposal.ts";
import { certificateProblem } from "../traffic/certificates/certificate.ts";
import { initializeNetwork, proposeRange } from "../traffic/network-api.ts";
import { commit, describeCluster, describeResult, drawCommandId, joinResults, readCircumstances } from "./commit.ts";
import type { Sender } from "./core/approval.ts";
import { checkServers } from "./core/checks.ts";
import { type DeployOptions, planDeploy } from "./core/commands/deploy.ts";
import { findSecretContent } from "./core/today.ts";
import { transactionsOf } from "./core/transactions.ts";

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
  { services, isAtomic, ...given }: z.infer<typeof DeployRequest> & { readonly sender: Sender },
  check?: (batch: readonly Definition[]) => Promise<void>,
): Promise<ChangesEntity> {
  const { view, isEmbedded } = parts;
  checkServers(view);
  if (isAtomic === true && !given.mayRevert) throw new ServiceError("--atomic cannot be used with --no-revert");
  if (isAtomic === true) requireFeature(view, "atomicDeploys");
  const range = given.range ?? (await proposeRange(parts));
  const problem = isEmbedded || view.all("service").size > 0 ? undefined : await rangeProblem(range);
  if (problem !== undefined) throw new ServiceError(problem);

  const together = services.map((service) => ({ ...service, dependsOn: service.dependsOn ?? service.after }));
  const command = { id: drawCommandId(parts), isAtomic: isAtomic || undefined };
  const cluster = describeCluster(parts);
  const plan = async (batch: readonly Definition[], options: Partial<DeployOptions>, drafts: Draft[] | undefined) => {
    const proposals: Proposal[] = [];
    for (const definition of batch) proposals.push(await proposalOf(parts, definition, drafts));
    const at = await readCircumstances(parts, [...services.map(({ name }) => name), ...(given.orphans ?? [])]);
    return { ...planDeploy(view, proposals, { ...given, together, command, cluster, ...options, ...at }), drafts };
  };
  // The ids of files need the cluster key, which neither bad input nor a dry run may create.
  const hasKey = view.single("keyring") !== undefined;
  const checked = await commit(parts, () => plan(services, { isDryRun: true }, hasKey ? [] : undefined));
  const batches = transactionsOf(services, checked.deployments.length);
  const ofIdle = warnAboutIdle(view, services);
  if (given.isDryRun) {
    const result = joinResults([await describeResult(parts, checked, { isAtomic, showsEffects: true }), ofIdle]);
    return services.some(({ adopted }) => adopted) ? { ...result, canAdopt: true } : result;
  }

  // A dry run builds its images without pushing them.
  requirePushedImages(view, services);
  await initializeNetwork(parts, range);
  const done: ChangesEntity[] = [];
  for (const [i, batch] of batches.entries()) {
    const changed = joinResults(done).changes.filter(({ kind }) => kind !== "unchanged");
    const options = {
      started: changed.map(({ name }) => name),
      command: { ...command, hasBegun: i > 0, hasMore: i < batches.length - 1 },
    };
    const committed = await commit(parts, async () => {
      await check?.(batch);
      return await plan(batch, options, []);
    });
    done.push(await describeResult(parts, committed, { isAtomic }));
  }
  return joinResults([...done, ofIdle]);
}

/** A file without a number of replicas keeps the present one. If that is 0, its deploy succeeds and runs nothing. */
function warnAboutIdle(view: ServiceView, services: readonly Definition[]): ChangesEntity {
  const isIdle = ({ name, settings, runtime }: Definition) =>
    settings.replicas === undefined && !runtime.isGlobal && view.get("service", name)?.wanted.settings.replicas === 0;
  const warnings = services
    .filter(isIdle)
    .map(
      ({ name }) => `${name} does not run, because it still has 0 replicas. To start it, run fleetctl scale ${name}=1`,
    );
  return { changes: [], warnings };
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
    const text = (await contents.read(findSecretContent(view, definition, settings.certificate, setting))).toString();
    const problem = certificateProblem(
      text,
      settings.hosts.map(({ host }) => host),
      clock.wallMs(),
    );
    if (problem !== undefined) throw refusal(definition, setting, problem);
  }
  const secrets = runtime.secrets.map((secret) => ({
    name: secret,
    content: findSecretContent(view, definition, secret),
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
