// Gathers the inputs of the checks in core/service.ts.
import { type Parts, readRevision } from "@keelson/service-records";
import { type Definition, REGISTRY_AUTH, ServiceError, type ServiceRecord } from "@keelson/service-records/schemas";
import { isJsonObject, parseJsonObject } from "@keelson/types";
import type { Proposal } from "../core/proposal.ts";
import { type Candidate, type Confinement, hasOwnPrivileges, type Usage } from "./core/service.ts";
import { listLiveRevisions, readUsages } from "./revisions.ts";

const decode = (data: string) => Buffer.from(data, "base64").toString("latin1");

/** A revision never changes, so its files are read only once for each usage. */
const verdicts = new WeakMap<Usage, boolean>();

/** Returns the usages of a project's revisions that have both directories and privileges. */
async function listPrivileged(parts: Parts, project: string, usages: readonly Usage[]): Promise<Usage[]> {
  const own = usages.filter((usage) => usage.project === project && usage.paths.length > 0);
  for (const usage of own.filter((one) => !verdicts.has(one))) {
    const record = parts.view.listedService(usage.service);
    if (record === undefined) continue;
    try {
      verdicts.set(usage, hasOwnPrivileges(await describeRevision(parts, record, usage.revision), { project, decode }));
    } catch (error) {
      // The service has just been destroyed.
      if (!(error instanceof ServiceError)) throw error;
    }
  }
  // A revision that cannot be read may have privileges.
  return own.filter((usage) => verdicts.get(usage) !== false);
}

/** Returns what the checks need to know about the cluster. */
export async function readConfinement(parts: Parts, project: string): Promise<Confinement> {
  const { view, contents } = parts;
  const secret = view.get("secret", REGISTRY_AUTH);
  const { auths, credHelpers } =
    (secret && parseJsonObject((await contents.read(secret.content)).toString().replace(/^\uFEFF/, ""))) ?? {};
  const privateRegistries = [auths, credHelpers]
    .flatMap((entries) => (isJsonObject(entries) ? Object.keys(entries) : []))
    .map((key) =>
      key
        .toLowerCase()
        .replace(/^\w+:\/\//, "")
        .replace(/\/.*/, "")
        .replace(/^.*\.(?=docker\.io$)/, ""),
    );
  const usages = await readUsages(parts, view.listedServices());
  const privileged = await listPrivileged(parts, project, usages);
  return { view, project, privateRegistries, usages, privileged, decode };
}

/** Returns a service as a client has sent it. */
export const describeDefinition = (definition: Definition): Candidate => ({
  ...definition,
  // A deploy stores this default, so that a path inherits the access lists of its host.
  settings: { ...definition.settings, withoutLogin: definition.settings.withoutLogin ?? [] },
  files: definition.runtime.files.flatMap(({ entries }) => entries),
});

/** Returns a stored revision together with its files. */
export async function describeProposal({ contents }: Parts, proposal: Proposal): Promise<Candidate> {
  const { runtime } = proposal;
  const files = await Promise.all(runtime.files.map(({ content }) => contents.readFiles(content)));
  return {
    ...proposal,
    runtime: { ...runtime, secrets: runtime.secrets.map(({ name }) => name) },
    files: files.flat(),
  };
}

async function describeRevision(parts: Parts, record: ServiceRecord, revision: number): Promise<Candidate> {
  const { name, wanted, history } = record;
  const { options, runtime = wanted.runtime } = await readRevision(parts.registry.store, parts.view, name, revision);
  const image = history.find((entry) => entry.revision === revision)?.image;
  return await describeProposal(parts, { name, options, runtime, settings: wanted.settings, image });
}

/** Returns each revision that a service runs or may return to. @throws ServiceError */
export async function describeLiveRevisions(parts: Parts, record: ServiceRecord): Promise<Candidate[]> {
  const revisions = listLiveRevisions(parts, record);
  return await Promise.all(revisions.map((revision) => describeRevision(parts, record, revision)));
}
