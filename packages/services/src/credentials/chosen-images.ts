// With `Pull=missing`, a client keeps the image that a service has, which the project's credential may have chosen.
import { ApiError } from "@keelson/fleet";
import type { Parts } from "@keelson/service-records";
import type { Definition, ServiceRecord } from "@keelson/service-records/schemas";
import { describeDefinition, readConfinement } from "./candidates.ts";
import { explainPrivilege } from "./core/service.ts";

/** A client of version 0.6.0 states nothing, and may give the image of a service to a one-off command. */
function isChosenByCredential({ view }: Parts, { name, image, runtime, isImageConfined }: Definition): boolean {
  if (isImageConfined !== undefined) return isImageConfined;
  const findEntry = (record: ServiceRecord | undefined) => record?.history.findLast((entry) => entry.image === image);
  const own = findEntry(view.listedService(name));
  const members = view.listedServices().filter(({ wanted }) => wanted.runtime.project === runtime.project);
  return (own === undefined ? members.map(findEntry) : [own]).some((entry) => entry?.isImageConfined === true);
}

/** Keeps an admin's deploy from giving privileges to an image that only a credential has chosen. @throws ApiError */
export async function checkChosenImages(parts: Parts, services: readonly Definition[]): Promise<void> {
  for (const definition of services.filter((one) => isChosenByCredential(parts, one))) {
    const { name, image, runtime, places } = definition;
    const excess = explainPrivilege(describeDefinition(definition), await readConfinement(parts, runtime.project));
    if (excess !== undefined)
      throw new ApiError(
        409,
        `${places[""] ?? name}: the credential of a project has chosen the image ${image}, so it must not have ${excess}. Name the image that you want in --image, with fleetctl 0.7.0 or later`,
      );
  }
}
