// Gathers the inputs of the checks in core/service.ts.
import type { Parts } from "@keelson/service-records";
import { type Definition, REGISTRY_AUTH } from "@keelson/service-records/schemas";
import { isJsonObject, parseJsonObject } from "@keelson/types";
import type { Proposal } from "../releases/core/change.ts";
import type { Candidate, Confinement } from "./core/service.ts";

/** Returns what the checks need to know about the cluster. */
export async function readConfinement({ view, contents }: Parts, project: string): Promise<Confinement> {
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
  return { view, project, privateRegistries, decode: (data) => Buffer.from(data, "base64").toString("latin1") };
}

/** Returns a service as a client has sent it. */
export const describeDefinition = (definition: Definition): Candidate => ({
  ...definition,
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
