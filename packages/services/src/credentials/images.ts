// Keeps what the credential of a project pushes, or says about an image, from misleading the deploys of other users.
import type { ClusterImages } from "@keelson/cluster-images";
import { listRetainedImages } from "@keelson/cluster-images/core";
import { ApiError } from "@keelson/fleet";
import { isPushed } from "@keelson/images/cluster-sources";
import type { Parts } from "@keelson/service-records";
import { DEFAULT_PROJECT, type Definition, type ImageConfig } from "@keelson/service-records/schemas";
import { requirePushedImages } from "../releases/deploy.ts";
import { storedProposal } from "../releases/stored.ts";
import { describeDefinition, describeProposal, readConfinement } from "./candidates.ts";
import { type Confinement, explainPrivilege, hasOwnPrivileges } from "./core/service.ts";

/** Reports whether a stored revision runs an image with privileges, which only an admin can have decided. */
async function hasRunWithPrivileges(parts: Parts, image: string, confinement: Confinement): Promise<boolean> {
  for (const { name, phase, wanted, history } of parts.view.listedServices()) {
    if (phase === "destroying") continue;
    for (const { revision } of history.filter((entry) => entry.image === image)) {
      const proposal = await storedProposal(parts, name, { ...wanted, revision });
      if (hasOwnPrivileges(await describeProposal(parts, proposal), confinement)) return true;
    }
  }
  return false;
}

/**
 * Keeps an admin from running an image of a project's credential with more rights than that credential has. A
 * credential can remove or replace the record of its push, so an image without a record is not trusted either.
 *
 * @throws ApiError, ServiceError
 */
export async function checkPushedImages(
  parts: Parts,
  { services, isDryRun }: { readonly services: readonly Definition[]; readonly isDryRun: boolean },
): Promise<void> {
  const { view } = parts;
  if (!isDryRun) requirePushedImages(view, services);
  const retained = listRetainedImages(view);
  const records = [...view.all("pushed").values()];
  for (const definition of services) {
    const { image } = definition;
    // A dry run builds its images without pushing them.
    if (image === undefined || !isPushed(image) || (isDryRun && !retained.has(image))) continue;
    const [, project = DEFAULT_PROJECT] = image.split("/");
    const pushes = records.filter((one) => one.image === image);
    const confined = pushes.find(({ isConfined }) => isConfined);
    // The default project has no credentials.
    if (confined === undefined && (pushes.length > 0 || project === DEFAULT_PROJECT)) continue;
    const confinement = await readConfinement(parts, project);
    const excess = explainPrivilege(describeDefinition(definition), confinement);
    if (excess === undefined) continue;
    if (confined === undefined && (await hasRunWithPrivileges(parts, image, confinement))) continue;
    const origin = confined === undefined ? `${image} may have been pushed` : `${confined.name} was pushed`;
    throw new ApiError(
      409,
      `${definition.places[""] ?? definition.name}: ${origin} with the credential of a project, so it must not have ${excess}. Build or push the image yourself`,
    );
  }
}

/** Reads the configuration of an image from its registry. */
export type ConfigReader = Pick<ClusterImages, "readConfig">;

/**
 * Replaces what a credential says about the configuration of each image with what the server finds out, which may be
 * nothing. The revision stores it, and clients reuse it for any service with the same image.
 */
export async function deriveImageConfigs(
  { view }: Parts,
  project: string,
  services: readonly Definition[],
  reader: ConfigReader | undefined,
): Promise<Definition[]> {
  const own = view.listedServices().filter(({ wanted }) => wanted.runtime.project === project);
  const known = [...view.all("pushed").values(), ...own.flatMap(({ history }) => history)];
  const find = async (image: string) => {
    const recorded = known.find((one) => one.image === image && one.imageConfig !== undefined)?.imageConfig;
    return recorded ?? (isPushed(image) ? undefined : await reader?.readConfig(image));
  };
  const found = new Map<string, Promise<ImageConfig | undefined>>();
  return await Promise.all(
    services.map(async (service) => {
      const { image, imageConfig } = service;
      const isStated = image !== undefined && imageConfig !== undefined;
      return { ...service, imageConfig: isStated ? await found.getOrInsertComputed(image, find) : undefined };
    }),
  );
}
