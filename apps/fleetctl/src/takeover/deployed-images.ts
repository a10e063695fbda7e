// Docker starts whichever image has the name in the file. Another version than the deployed one may not be able to read
// the data, or may be the one that the user has rolled back.
import { nameOf } from "@keelson/compose";
import { isSameImage } from "@keelson/deploy";
import type { ServiceEntity } from "@keelson/services/client";
import { serviceName } from "@keelson/services/definition";
import type { Context } from "../io.ts";
import type { Findings } from "./findings.ts";
import { inspectImage } from "./running-images.ts";
import type { Comparison } from "./situation.ts";

export interface DeployedImage {
  readonly image: string;
  /** The ID that Docker had for it, if the takeover has pushed it. */
  readonly dockerId?: string | undefined;
}

/** Returns the image that each service of a project runs, or ran before it was destroyed. */
export async function readDeployedImages(
  { services }: Context,
  project: string,
  present: readonly ServiceEntity[],
): Promise<Map<string, DeployedImage>> {
  const { images: pushed } = await services.call("listImages", {});
  const releases = (await services.releases(project)) ?? [];
  const changes = releases.filter(({ phase }) => phase === "deployed").flatMap((release) => release.changes);
  const uses = [...changes, ...present.map(({ name, image }) => ({ service: name, image }))];
  const images = new Map<string, DeployedImage>();
  for (const { service, image } of uses)
    if (image !== undefined)
      images.set(service, { image, dockerId: pushed.find((one) => one.image === image)?.dockerId });
  return images;
}

/** Refuses the way back if `docker compose up` would start another image than the deployed one. */
export async function checkImages(
  { site, project, docker, forgetData }: Comparison,
  images: ReadonlyMap<string, DeployedImage>,
  findings: Findings,
): Promise<void> {
  for (const container of docker.containers.filter(({ isOneOff }) => !isOneOff)) {
    const service = serviceName(project.name, nameOf(container.service));
    const consent = `${service}:image`;
    const deployed = images.get(service);
    if (deployed === undefined || forgetData.includes(consent)) continue;
    // Compose replaces a container whose image no longer has its name.
    const name = project.services.get(container.service)?.peek("image")?.text ?? container.imageName;
    const found = await inspectImage(site.docker, name);
    if (found !== undefined && (found.Id === deployed.dockerId || (await isSameImage(found, deployed.image)))) continue;
    findings.refuse(
      `${service} was deployed with ${deployed.image}, but Docker's ${name} is not that image, and may not be able to read the data. Name the deployed version in the file, and run docker compose create --force-recreate with --pull always or --build. If Docker has a newer version, deploy that first. To use Docker's image anyway, add --forget-data ${consent}`,
    );
  }
}
