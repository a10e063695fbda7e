import { mkdir, readFile, stat } from "node:fs/promises";
import { basename, join } from "node:path";
import { syncPath } from "@keelson/host/files";
import { isMissing } from "@keelson/host/optional";
import { readUserFiles } from "@keelson/images";
import type { Logger } from "@keelson/types";
import { type PlanInput, requestedName } from "../core/make-plan.ts";
import { type NetworkConfig, type NetworkFile, selectNetworks } from "../core/network-config.ts";
import type { PlanImage } from "../core/plan-app.ts";
import { type AppRequest, type PodRequest, pullSecurity } from "../core/request.ts";
import { parseVariablesFile } from "../core/variables-file.ts";
import { NetworkError, PodError, RequestError } from "../errors.ts";
import type { ImageSource, RuntimeImage } from "./images.ts";
import type { PodStore } from "./pod-store.ts";
import { networkFiles } from "./unit-inputs.ts";

/** What a pod needs of its machine. */
export interface InputContext {
  readonly pods: PodStore;
  readonly images: ImageSource;
  /** Directories with network configurations. A file in a later directory replaces one of the same name, as in systemd. */
  readonly networkDirectories: readonly string[];
  /** Variables for `--inherit-env`. */
  readonly environment: Readonly<Record<string, string | undefined>>;
  readonly logger?: Logger;
}

/** Reads the networks and variables of a request, and checks its volumes. @throws RequestError, NetworkError */
export async function readMachine(
  context: InputContext,
  request: PodRequest,
): Promise<Pick<PlanInput, "networks" | "environment" | "owner">> {
  const wanted = request.net.kind === "cni" ? request.net.networks.map(({ name }) => name) : [];
  const networks = await loadNetworks(context.networkDirectories, wanted);
  const environment = await environmentOf(context, request);
  await checkVolumes(context.pods.root, request);
  return { networks, environment, owner: await findOwner(context.pods, request.networkOf) };
}

/** Returns the plan of the unit whose network a pod joins. A service that rkt does not run has none. */
async function findOwner(pods: PodStore, name: string | undefined): Promise<PlanInput["owner"]> {
  const uuid = name === undefined ? undefined : await pods.named(name);
  const place = uuid === undefined ? undefined : await pods.find(uuid);
  return place === undefined ? undefined : await pods.plan(place);
}

/** Returns the images of a request in the order of its apps. Pulls those that its policy demands. */
export async function findImages(
  context: InputContext,
  request: PodRequest,
  isUnit: boolean,
): Promise<readonly RuntimeImage[]> {
  const find = isUnit ? findUnitImage : findImage;
  return await Promise.all(request.apps.map(async (app) => await find(context, app, request)));
}

/** As {@link findImage}. With `update`, a unit uses the stored image when the pull fails, as with podman's `--pull=newer`. */
async function findUnitImage(context: InputContext, app: AppRequest, request: PodRequest): Promise<RuntimeImage> {
  try {
    return await findImage(context, app, request);
  } catch (error) {
    if (request.pullPolicy !== "update") throw error;
    const stored = await context.images.get(app.image);
    if (stored === undefined)
      throw new PodError(`failed to pull the image ${app.image}, and none is stored`, {}, { cause: error });
    context.logger?.warn(`failed to update the image ${app.image}, using the stored one`, { error });
    return stored;
  }
}

async function findImage({ images }: InputContext, app: AppRequest, request: PodRequest): Promise<RuntimeImage> {
  const name = app.image;
  const { pullPolicy } = request;
  const here = pullPolicy === "update" || pullPolicy === "always" ? undefined : await images.get(name);
  if (here !== undefined) return here;
  if (pullPolicy === "never")
    throw new RequestError(
      `the image ${name} is not here, and --pull-policy=never forbids to get it (rkt fetch ${name})`,
    );
  return await images.pull(name, pullSecurity(request.insecure));
}

/** Returns an image as {@link makePlan} needs it. `requested` is its name in the request. */
export function planImage(image: RuntimeImage, requested: string): PlanImage {
  const layers = image.layers.map(({ diffId, erofsPath }) => ({ diffId, path: erofsPath }));
  const files = readUserFiles(layers.map(({ path }) => path));
  return { id: image.id, name: requestedName(image.names, requested), config: image.config, layers, files };
}

/** Checks that host volumes exist, and creates the named ones. */
async function checkVolumes(root: string, request: PodRequest): Promise<void> {
  const own = join(root, "volumes");
  for (const volume of request.volumes) {
    if (volume.kind !== "host") continue;
    if (volume.source.startsWith(`${own}/`) && !volume.source.slice(own.length + 1).includes("/")) {
      await mkdir(volume.source, { recursive: true, mode: 0o755 });
      await syncPath(own);
      continue;
    }
    try {
      await stat(volume.source);
    } catch (cause) {
      throw new RequestError(
        `--volume: the source of ${volume.name} is not there: ${volume.source}`,
        { volume: volume.name },
        { cause },
      );
    }
  }
}

async function environmentOf(context: InputContext, request: PodRequest): Promise<string[]> {
  const inherited = request.isEnvironmentInherited
    ? Object.entries(context.environment).flatMap(([name, value]) => (value === undefined ? [] : [`${name}=${value}`]))
    : [];
  const fromFiles: string[] = [];
  for (const path of request.environmentFiles) {
    let text: string;
    try {
      text = await readFile(path, "utf8");
    } catch (cause) {
      throw new RequestError(`--set-env-file: ${path} cannot be read`, { path }, { cause });
    }
    fromFiles.push(...parseVariablesFile(text, path, context.environment));
  }
  return [...inherited, ...fromFiles];
}

/**
 * Returns the networks by name, without those of invalid files.
 *
 * @throws NetworkError with the name of the file when it defines one of the `wanted` networks
 */
export async function loadNetworks(
  directories: readonly string[],
  wanted: readonly string[] = [],
): Promise<ReadonlyMap<string, NetworkConfig>> {
  const paths = new Map<string, string>();
  for (const directory of directories) {
    for (const path of await networkFiles(directory)) paths.set(basename(path), path);
  }
  const files: NetworkFile[] = [];
  for (const [, path] of [...paths].toSorted(([a], [b]) => (a < b ? -1 : 1))) {
    const content = await readFile(path, "utf8").catch((error: unknown) =>
      isMissing(error) ? "" : new NetworkError(`${path} cannot be read`, { path }, { cause: error }),
    );
    files.push({ path, content });
  }
  return selectNetworks(files, wanted);
}
