// Limits the calls of a project's credential, where the name in the path is not enough. See project-access.ts in @keelson/fleet.
import { ApiError } from "@keelson/fleet";
import type { CheckedCall } from "@keelson/fleet/internal";
import type { Parts } from "@keelson/service-records";
import type { Definition, Spec } from "@keelson/service-records/schemas";
import type { Handlers } from "../api/validation.ts";
import type { Proposal } from "../core/proposal.ts";
import { NAMED } from "../data/core/volumes.ts";
import { deploy } from "../releases/deploy.ts";
import { runCommand } from "../releases/one-off.ts";
import { type RollbackCheck, rollBackProject, rollBackService } from "../releases/rollbacks.ts";
import { storedProposal } from "../releases/stored.ts";
import { setSecret } from "../secrets/api.ts";
import { describeDefinition, describeLiveRevisions, describeProposal, readConfinement } from "./candidates.ts";
import { listConflicts } from "./core/conflicts.ts";
import { explainContradiction } from "./core/consistency.ts";
import { isAmbiguous } from "./core/directories.ts";
import { explainSharedHosts, findClaimedPath, findSharedCertificate } from "./core/hosts.ts";
import { explainInternalNetworks } from "./core/networks.ts";
import { findOwner, listReferrers, planReference } from "./core/owners.ts";
import { type Candidate, explainExcess, explainPrivilege, isSecretOf } from "./core/service.ts";
import { listLiveSpecs } from "./core/specs.ts";
import { type ConfigReader, deriveImageConfigs } from "./images.ts";
import { checkSharedDirectories } from "./shared-directories.ts";
import { checkVolumeNames } from "./volumes.ts";

/** A request that can have `--forget-data`. */
interface Forgetting {
  readonly forgetData?: readonly string[];
}

/** Keeps an admin from giving a name to a project while the patterns of another project's credential can match it. @throws ApiError */
function checkTransfers({ view }: Parts, definitions: readonly Definition[]): void {
  for (const { name, runtime, places } of definitions) {
    const project = view.get("owner", name)?.project;
    const [referrer] = project === runtime.project ? [] : listReferrers(view, name);
    if (referrer !== undefined)
      throw new ApiError(
        409,
        `${places[""] ?? name}: the name ${name} belongs to the project ${project}, whose service ${referrer} has had it in Conflicts=. Choose another name, or destroy ${referrer} first`,
      );
  }
}

/** Commands for a whole project skip one-off commands, so no service may pose as one. @throws ApiError */
function checkOneOffs({ view }: Parts, definitions: readonly Definition[]): void {
  for (const { name, runtime, settings, places } of definitions.filter(({ isOneOff }) => isOneOff)) {
    const record = view.listedService(name);
    const replacesService = record !== undefined && record.isOneOff !== true;
    if (runtime.isJob !== true || settings.schedule !== undefined || replacesService)
      throw new ApiError(400, `${places[""] ?? name}: a one-off command must be a new job without Schedule=`);
  }
}

/** Keeps a deploy from taking a name, a path or a volume on which another project has a claim. @throws ApiError */
export async function checkNeighbours(parts: Parts, definitions: readonly Definition[]): Promise<void> {
  checkOneOffs(parts, definitions);
  checkTransfers(parts, definitions);
  for (const definition of definitions) {
    const claimed = findClaimedPath(parts.view, definition);
    if (claimed !== undefined)
      throw new ApiError(
        409,
        `${definition.places[""] ?? definition.name}: requests for ${claimed.path} would go to ${claimed.service}, because the credential of its project has chosen that path. Remove that Host=, or approve it by deploying ${claimed.service} as an admin`,
      );
  }
  await checkVolumeNames(parts, definitions);
  await checkSharedDirectories(parts, definitions);
}

/** Returns the conflicts that a service does not have yet. It keeps those that an admin has deployed. */
async function listNewConflicts(parts: Parts, { name, options }: Pick<Proposal, "name" | "options">) {
  const wanted = listConflicts(name, options);
  const phase = parts.view.get("service", name)?.phase;
  if (wanted.length === 0 || phase === undefined || phase === "destroying") return wanted;
  const present = listConflicts(name, (await storedProposal(parts, name)).options);
  return wanted.filter(({ pattern }) => !present.some((one) => one.pattern === pattern));
}

/** Keeps names with a project for as long as the services exist that have them in `Conflicts=`. */
async function recordReferences(
  { view, writer, clock }: Parts,
  project: string,
  references: ReadonlyMap<string, readonly string[]>,
): Promise<void> {
  for (const [name, referrers] of references)
    await writer.attempt(() => {
      const planned = planReference(view, name, { project, referrers, nowMs: clock.wallMs() });
      return { conditions: planned?.conditions ?? [], writes: planned?.writes ?? [], then: undefined };
    });
}

/**
 * Returns the handlers that replace the usual ones for the credential of a project. Each check of a service runs inside
 * the transaction that writes it, so that no other change can slip in between.
 */
export function confineHandlers(
  parts: Parts,
  handlers: Handlers,
  project: string,
  images?: ConfigReader,
): Pick<Handlers, CheckedCall | "rollback" | "rollbackProject" | "destroyService"> {
  const { view } = parts;
  const forbid = (action: string, place?: string): never => {
    const text = `the credential of the project ${project} may not ${action}. An admin can do this`;
    throw new ApiError(403, place === undefined ? text : `${place}: ${text}`);
  };
  const refuse = (what: string, place?: string): never => forbid(`use ${what}`, place);
  const requirePlain = async (candidate: Candidate, place = candidate.name) => {
    const excess = explainExcess(candidate, await readConfinement(parts, project));
    if (excess !== undefined) refuse(excess, place);
  };
  /** Without `settings`, the service is to be destroyed. */
  const requireSameForOthers = (name: string, settings?: Candidate["settings"], place = name) => {
    const shared =
      explainSharedHosts(view, { project, name }, settings) ?? explainInternalNetworks(view, name, settings);
    if (shared !== undefined) forbid(`change ${shared}`, place);
  };
  /** New settings, such as `BackupCommand=`, apply at once to the replicas of earlier revisions. */
  const requireChange = async (candidate: Candidate, place = candidate.name) => {
    await requirePlain(candidate, place);
    requireSameForOthers(candidate.name, candidate.settings, place);
    const record = view.listedService(candidate.name);
    if (record === undefined) return;
    const predecessors = record.takeover.flatMap(({ unit }) => view.fleet.unit(unit) ?? []);
    if (predecessors.some(({ requirements }) => requirements.service === undefined))
      forbid("change a service that is taking over units", place);
    const confinement = await readConfinement(parts, project);
    for (const revision of await describeLiveRevisions(parts, record)) {
      const privilege = explainPrivilege(revision, confinement);
      if (privilege !== undefined) forbid(`change a service that has ${privilege}`, place);
    }
  };
  /** The files of a forgotten volume remain, and only its pin keeps a later project from adopting them. */
  const requireKeptPins = ({ forgetData = [] }: Forgetting) => {
    const volume = forgetData.map((one) => one.replace(NAMED, "")).find((one) => !/[/:]/.test(one) && isAmbiguous(one));
    if (volume !== undefined) refuse(`--forget-data for ${volume}, whose underscores also fit another project`);
  };
  const isOwn = (name: string) => view.listedService(name)?.wanted.runtime.project === project;
  const requireProject = <Request extends { project: string }>(request: Request): Request =>
    request.project === project ? request : refuse(`the images of the project ${request.project}`);
  const requireSecret = (name: string) =>
    isSecretOf(project, name) || refuse(`the secret ${name}, whose name does not begin with "${project}."`);
  /** Returns the names in the new conflicts, each with the services that refer to it. */
  const requireOwnConflicts = async (
    services: readonly Pick<Proposal, "name" | "options" | "places">[],
    isKnown: (name: string) => boolean,
  ) => {
    const references = new Map<string, string[]>();
    for (const one of services)
      for (const { pattern, service } of await listNewConflicts(parts, one)) {
        if (service === undefined || !isKnown(service)) {
          const what = `Conflicts=${pattern}, which can match units of other projects (name a service of the project, as in ${one.name}@*)`;
          refuse(what, one.places?.[""]);
        } else if (service !== one.name) references.getOrInsert(service, []).push(one.name);
      }
    return references;
  };
  /** An earlier revision may be an admin's, so a rollback gets the checks of a deploy. */
  const confineRollback = async <Result>(request: Forgetting, rollBack: (check: RollbackCheck) => Promise<Result>) => {
    requireKeptPins(request);
    const references = new Map<string, string[]>();
    const result = await rollBack(async (changed, orphans = []) => {
      for (const name of orphans) requireSameForOthers(name);
      const isKnown = (name: string) =>
        isOwn(name) || findOwner(view, name) === project || changed.some((one) => one.name === name);
      for (const proposal of changed) {
        await requireChange(await describeProposal(parts, proposal));
        const foreign = proposal.dependsOn?.find((name) => !isKnown(name));
        if (foreign !== undefined) refuse(`the service ${foreign}`, proposal.name);
      }
      for (const [name, referrers] of await requireOwnConflicts(changed, isKnown))
        references.set(name, [...new Set([...(references.get(name) ?? []), ...referrers])]);
    });
    await recordReferences(parts, project, references);
    return result;
  };
  return {
    rollback: (request, name) => confineRollback(request, (check) => rollBackService(parts, name, request, check)),
    rollbackProject: (request, name) =>
      confineRollback(request, (check) => rollBackProject(parts, name, request, check)),
    destroyService(request, name, http) {
      requireSameForOthers(name);
      return handlers.destroyService(request, name, http);
    },
    async listServices(...call) {
      return { services: (await handlers.listServices(...call)).services.filter((one) => one.project === project) };
    },
    async deploy(request) {
      const { services, orphans = [], range } = request;
      if (range !== undefined) refuse("--service-range");
      requireKeptPins(request);
      const isKnown = (name: string) => isOwn(name) || services.some((one) => one.name === name);
      const needed = services.flatMap(({ after, afterStart = [], dependsOn = [] }) => [
        ...after,
        ...afterStart,
        ...dependsOn,
      ]);
      const foreign = [...orphans, ...needed].find((name) => !isKnown(name));
      if (foreign !== undefined) refuse(`the service ${foreign}`);
      for (const one of services) {
        const problem = explainContradiction(one, parts.clock.wallMs());
        if (problem !== undefined) throw new ApiError(400, `${one.places[""] ?? one.name}: ${problem}`);
      }
      const check = async (definitions: readonly Definition[]) => {
        for (const one of definitions) await requireChange(describeDefinition(one), one.places[""]);
        for (const name of request.isPruning ? orphans : []) requireSameForOthers(name);
        await checkNeighbours(parts, definitions);
      };
      await check(services);
      const references = await requireOwnConflicts(services, isKnown);
      // A deploy that is refused must claim no name, and must not make the server ask a registry.
      const planned = await deploy(parts, { ...request, sender: "credential", isDryRun: true });
      if (request.isDryRun) return planned;
      const derived = await deriveImageConfigs(parts, project, services, images);
      await recordReferences(parts, project, references);
      return await deploy(parts, { ...request, sender: "credential", services: derived }, check);
    },
    async runCommand(request, name) {
      if (!isOwn(name)) throw new ApiError(404, `service ${name} does not exist`);
      const check = async (job: Proposal) => await requirePlain(await describeProposal(parts, job), name);
      return await runCommand(parts, name, request, check);
    },
    async listSecrets(...call) {
      const { secrets } = await handlers.listSecrets(...call);
      return { secrets: secrets.filter(({ name }) => isSecretOf(project, name)), warnings: [] };
    },
    async setSecret({ value }, name) {
      requireSecret(name);
      // A secret can steer the program that reads it.
      const isReader = ({ runtime, settings }: Spec) =>
        settings.certificate === name || runtime.secrets.some((one) => one.name === name);
      const check = async () => {
        for (const record of view.listedServices())
          for (const spec of listLiveSpecs(view, record).filter(isReader)) {
            await requirePlain(await describeProposal(parts, await storedProposal(parts, record.name, spec)));
            const host = findSharedCertificate(view, project, spec.settings);
            if (host !== undefined && spec.settings.certificate === name)
              forbid(`change the certificate of ${host}, which another project also uses`, record.name);
          }
      };
      return await setSecret(parts, name, Buffer.from(value, "base64"), check);
    },
    removeSecret: (request, name, http) => requireSecret(name) && handlers.removeSecret(request, name, http),
    async listImages(...call) {
      const found = await handlers.listImages(...call);
      return { ...found, images: found.images.filter((one) => one.project === project) };
    },
    planPush: (request, ...rest) => handlers.planPush(requireProject(request), ...rest),
    pushBlob: (request, ...rest) => handlers.pushBlob(requireProject(request), ...rest),
    pushImage: (request, ...rest) => handlers.pushImage(requireProject(request), ...rest),
    removeImage: (request, ...rest) => handlers.removeImage(requireProject(request), ...rest),
  };
}
