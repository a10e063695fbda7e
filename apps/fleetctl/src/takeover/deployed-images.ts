// Docker starts whichever image has the name in the file. Another version than the deployed one may not be able to read
// the data, or may be the one that the user has rolled back.
import { type InspectedImage, isSameImage } from "@keelson/deploy";
import type { PushedImageEntity, ServiceEntity } from "@keelson/services/client";
import { serviceName, spellImage } from "@keelson/services/definition";
import type { Findings } from "./findings.ts";
import { listSuccessions } from "./matching.ts";
import { inspectImage } from "./running-images.ts";
import type { Comparison } from "./situation.ts";

/** Refuses the way back if `docker compose up` would start another image than the deployed one. */
export async function checkImages(
  { site, project, docker, replicas, forgetData }: Comparison,
  services: readonly ServiceEntity[],
  pushed: readonly PushedImageEntity[],
  findings: Findings,
): Promise<void> {
  for (const { container, replica } of listSuccessions(replicas, docker.containers)) {
    const service = serviceName(project.name, replica.service);
    const consent = `${service}:image`;
    const running = services.find((one) => one.name === service)?.image;
    const hasData = replica.mounts.some(({ kind }) => kind === "data");
    if (forgetData.includes(consent) || project.leftOut.has(container.service)) continue;
    if (running === undefined && !hasData) continue;
    // Compose replaces a container whose image no longer has its name.
    const name = project.services.get(container.service)?.peek("image")?.text ?? container.imageName;
    // The cluster forgets the image of a destroyed service, but still knows what was last pushed under that name.
    const deployed =
      running ?? pushed.find((one) => one.project === project.name && one.name === spellImage(name))?.image;
    const found = await inspectImage(site.docker, name);
    if (deployed === undefined)
      findings.refuse(
        `${service} is not deployed, so the cluster cannot tell which image has written its data. Deploy it again, or make sure that Docker's ${name} is that version and add --forget-data ${consent}`,
      );
    else if (found === undefined || !(await isDeployedImage(found, deployed, pushed)))
      findings.refuse(
        `${service} was deployed with ${deployed}, but Docker's ${name} is not that image, and may not be able to read the data. Name the deployed version in the file, and run docker compose create --force-recreate with --pull always or --build. If Docker has a newer version, deploy that first. To use Docker's image anyway, add --forget-data ${consent}`,
      );
  }
}

async function isDeployedImage(found: InspectedImage, deployed: string, pushed: readonly PushedImageEntity[]) {
  const wasTakenOver = pushed.some(({ image, dockerId }) => image === deployed && dockerId === found.Id);
  return wasTakenOver || (await isSameImage(found, deployed));
}
