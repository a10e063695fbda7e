// Gathers the inputs of the checks in core/service.ts.
import { type Parts, readRevision } from "@keelson/service-records";
import { type Definition, REGISTRY_AUTH, type ServiceRecord } from "@keelson/service-records/schemas";
import { isJsonObject, parseJsonObject } from "@keelson/types";
import type { Proposal } from "../releases/core/change.ts";
import type { Candidate, Confinement } from "./core/service.ts";
import { listLiveRevisions, readUsages } from "./revisions.ts";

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
  const decode = (data: string) => Buffer.from(data, "base64").toString("latin1");
  return { view, project, privateRegistries, usages, decode };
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

/** Returns each revision that a service runs or may return to. @throws ServiceError */
export async function describeLiveRevisions(parts: Parts, record: ServiceRecord): Promise<Candidate[]> {
  const { name, wanted, history } = record;
  const describe = async (revision: number) => {
    const { options, runtime = wanted.runtime } = await readRevision(parts.registry.store, parts.view, name, revision);
    const image = history.find((entry) => entry.revision === revision)?.image;
    return await describeProposal(parts, { name, options, runtime, settings: wanted.settings, image });
  };
  return await Promise.all(listLiveRevisions(parts, record).map(describe));
}
