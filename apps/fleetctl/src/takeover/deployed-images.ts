// Docker starts the images that the files name. Another version than the deployed one may not be able to read the data,
// or may be the one that the user has rolled back.
import type { ReleaseEntity } from "@keelson/services/client";
import { namePushedImage, spellImage } from "@keelson/services/definition";

const stripDigest = (image: string): string => image.replace(/@.*/, "");

/** Reports whether a name in a file stands for an image of the cluster, which came from a registry or was pushed. */
function isNameOf(name: string, image: string): boolean {
  if (name.includes("@")) return image.endsWith(name.slice(name.indexOf("@")));
  if (spellImage(name) === spellImage(image)) return true;
  // An image may have been pushed for another project than that of the service.
  const [, project, digest] = /^[^/]+\/([^/]+)\/.*@(.+)$/.exec(image) ?? [];
  return project !== undefined && digest !== undefined && namePushedImage(project, name, digest) === image;
}

/**
 * Returns why Docker would start another image than a service runs, or undefined if nothing says so.
 * @param name of the image in the file
 */
export function explainOtherImage(
  service: { readonly name: string; readonly image: string },
  name: string,
  releases: readonly Pick<ReleaseEntity, "cause" | "changes">[],
): string | undefined {
  if (!isNameOf(name, service.image))
    return `${service.name} runs ${stripDigest(service.image)}, but the files here name ${name}`;
  // A build or a tag such as `latest` gives several images the same name.
  const deploys = releases.filter(({ cause }) => cause === undefined);
  const last = deploys.flatMap(({ changes }) => changes).findLast((change) => change.service === service.name)?.image;
  if (last === undefined || last === service.image || !isNameOf(name, last)) return undefined;
  return `${service.name} has returned to an earlier version of ${name} since its last deploy`;
}
