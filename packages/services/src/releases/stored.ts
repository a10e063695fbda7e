// Reads services as they are stored.
import { ApiError } from "@keelson/fleet";
import { type Parts, readRevision } from "@keelson/service-records";
import { explainUnreadable } from "@keelson/service-records/core";
import { ServiceError, type ServiceRecord, type Spec } from "@keelson/service-records/schemas";
import type { Proposal } from "../core/proposal.ts";
import { findCode, findEntry } from "../core/revisions.ts";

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
  given?: Spec,
): Promise<Proposal> {
  const service = existing(parts, name);
  if (service.phase === "destroying") throw new ServiceError(`${name} is being destroyed`);
  const spec = given ?? service.wanted;
  const { revision, settings, amendments } = spec;
  const file = await readRevision(parts.registry.store, parts.view, name, revision);
  const { options, container, runtime = spec.runtime } = file;
  const { image, imageConfig, entrypointWords, dataDirectory } = findEntry(service, revision) ?? {};
  const code = findCode(service, revision);
  // A controller may have reverted the service while the file was being read.
  if (given === undefined && existing(parts, name).wanted.revision !== revision)
    return await storedProposal(parts, name);
  const facts = { image, imageConfig, entrypointWords, dataDirectory };
  return { name, options, container, runtime, settings, code, amendments, ...facts };
}
