// A takeover runs the images that Docker runs. A tag such as `latest` may have moved to a version that cannot read
// the data.
import { createWriteStream } from "node:fs";
import { mkdtemp, rm } from "node:fs/promises";
import { join } from "node:path";
import { finished } from "node:stream/promises";
import { nameOf } from "@keelson/compose";
import { describeInspected, type ImagePusher, type InspectedImage, type ReadOptions } from "@keelson/deploy";
import { namePushedImage } from "@keelson/services/definition";
import { formatErrorChain } from "@keelson/types";
import { CommandError, type Context } from "../io.ts";
import { type Computer, DOCKER, THIS_MACHINE } from "./computer.ts";
import type { DockerContainer } from "./inventory.ts";
import type { Site } from "./site.ts";

type FindRunning = NonNullable<ReadOptions["findRunning"]>;

/** Returns the function that pushes the image of a service's containers into the cluster. */
export function pushRunningImages(
  context: Context,
  site: Site,
  containers: readonly DockerContainer[],
  pusher: Pick<ImagePusher, "find" | "push">,
  isDryRun: boolean,
): FindRunning {
  const { docker, project } = site;
  const provide = async (container: DockerContainer, name: string) => {
    const inspected = await inspectImage(docker, container.imageId);
    if (inspected === undefined)
      throw new CommandError(`Docker no longer has the image that ${container.name} runs. ${formatRemedy(name)}`);
    const earlier = await pusher.find(project, name);
    if (earlier?.project === project && earlier.dockerId === container.imageId) return earlier;
    if (isDryRun) return describeInspected(project, name, inspected);
    try {
      return await pushImage(context, site, pusher, container.imageId, name);
    } catch (error) {
      if (context.io.signal.aborted) throw error;
      throw new CommandError(
        `the image of ${container.name} cannot be taken over: ${formatErrorChain(error)}\nIf a part of the image is missing, Docker has lost it. ${formatRemedy(name)}`,
      );
    }
  };
  /** By name: the first container with that image, and what the cluster gets. */
  const provided = new Map<string, { container: DockerContainer; image: ReturnType<FindRunning> }>();
  return async (service, name) => {
    let image: Awaited<ReturnType<FindRunning>>;
    for (const container of containers.filter((one) => !one.isOneOff && nameOf(one.service) === service)) {
      await requireImage(site, container, name);
      // A name with a digest means the same image everywhere.
      if (name.includes("@")) continue;
      const first = provided.getOrInsertComputed(name, () => ({ container, image: provide(container, name) }));
      image = await first.image;
      if (first.container.imageId !== container.imageId)
        throw new CommandError(
          `${first.container.name} and ${container.name} run different versions of the image ${name}. Run docker compose up -d, so that they get the same one, and repeat the command`,
        );
    }
    return image;
  };
}

const formatRemedy = (name: string): string =>
  `Build or pull ${name} again, run docker compose up -d --force-recreate, and repeat the command. To start on a new image instead, add --build, or name it in --image`;

/** Returns undefined if Docker has no such image. @throws CommandError */
export async function inspectImage(docker: Computer, image: string): Promise<InspectedImage | undefined> {
  try {
    return JSON.parse(await docker.run(`${DOCKER} image inspect --format '{{json .}}' -- "$1"`, [image]));
  } catch (error) {
    if (error instanceof CommandError && /no such image|not found/i.test(error.message)) return undefined;
    throw error;
  }
}

/** Refuses a container that does not run the image in the file. @throws CommandError */
async function requireImage({ docker, project }: Site, container: DockerContainer, name: string): Promise<void> {
  const stripTag = (image: string) => image.replace(/:latest$/, "");
  // Compose names the image of a build after the project and the service. Version 1 did so with an underscore.
  const ofBuild = ["-", "_"].map((mark) => `${container.project}${mark}${container.service}`.toLowerCase());
  const running = stripTag(container.imageName);
  if (running === stripTag(name)) return;
  if (ofBuild.includes(running) && name === `${project}-${nameOf(container.service)}`) return;
  const named = await inspectImage(docker, name);
  if (named?.Id === container.imageId) return;
  throw new CommandError(
    `Docker runs ${container.name} with the image ${container.imageName}, but the file names ${name}, which may not be able to read the data. Correct the file, or run docker compose up -d first. To change the image during the takeover, add --image ${name}, or --build if the service has build`,
  );
}

/** Exports an image from Docker, and gives it to this machine and to the cluster. @throws CommandError, CoreError */
async function pushImage(
  { io, env }: Context,
  { docker, project }: Site,
  pusher: Pick<ImagePusher, "push">,
  id: string,
  name: string,
): ReturnType<FindRunning> {
  await using parts = new AsyncDisposableStack();
  const directory = await mkdtemp(join(env["TMPDIR"] || "/var/tmp", "fleetctl-image-"));
  parts.defer(() => rm(directory, { recursive: true }));
  const archive = join(directory, "image.tar");
  const output = createWriteStream(archive, { mode: 0o600 });
  const failure = new AbortController();
  const written = finished(output).catch((error: unknown) => failure.abort(error));
  await docker.run(`${DOCKER} save "$1"`, [id], { output, signal: AbortSignal.any([io.signal, failure.signal]) });
  await written;
  failure.signal.throwIfAborted();
  // Unpacking a large image takes longer than everything else in the pause, so it happens while Docker still serves.
  // It comes before the push, because a repetition skips an image that the cluster has.
  const localName = namePushedImage(project, name, id).replace(/@.*/, "");
  await THIS_MACHINE.run('rkt fetch --name="$1" "$2"', [localName, archive], { signal: io.signal });
  return await pusher.push(project, archive, name, id);
}
