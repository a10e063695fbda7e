import { chmod, link, mkdir, readFile, rm, symlink } from "node:fs/promises";
import { join } from "node:path";
import { replaceFile } from "@keelson/host/files";
import { isMissing, pathExists } from "@keelson/host/optional";
import { readUserFiles, type StoredImage } from "@keelson/images";
import type { PlanImage } from "@keelson/pods/sandbox";
import type { ContainerConfig } from "@keelson/proto/cri";
import { imageOf } from "../core/container-mounts.ts";
import { type ContainerInput, containerPlan } from "../core/container-plan.ts";
import { seccompFile } from "../core/container-security.ts";
import { filesOf, unitOf } from "../core/container-unit.ts";
import { imageStatus } from "../core/image-status.ts";
import { type ContainerRecord, formatContainer, RECORD_FILE } from "../core/records.ts";
import { resourceSettings } from "../core/resources.ts";
import { ConfigError, NotFoundError } from "../errors.ts";
import { type Context, writeFiles } from "./context.ts";
import { makeDevices } from "./devices.ts";
import type { Sandbox } from "./sandbox.ts";

/** A container to create. */
export interface ContainerRequest {
  readonly id: string;
  readonly config: ContainerConfig;
  readonly sandbox: Sandbox;
  readonly image: StoredImage;
  /** The images that it mounts, by the names in its configuration. */
  readonly volumeImages: ReadonlyMap<string, StoredImage>;
  readonly targetPid: number | undefined;
}

/** Writes the files of a container and returns its record. After an error nothing is left. @throws ConfigError, NotFoundError, StateError */
export async function createContainer({ machine }: Context, request: ContainerRequest): Promise<ContainerRecord> {
  const { id, config, sandbox, image, targetPid } = request;
  const directory = join(sandbox.directory, "apps", id);
  const context = config.linux?.securityContext;
  resourceSettings(config.linux?.resources);
  try {
    const input: ContainerInput = {
      id,
      directory,
      config,
      machine,
      targetPid,
      sandbox: { id: sandbox.id, directory: sandbox.directory, config: sandbox.config, pid: sandbox.pid() },
      image: await ownImage(image, join(directory, "layers")),
      seccompText: await readProfile(seccompFile(context)),
      devices: await makeDevices(config, join(directory, "dev")),
      volumeImages: await ownVolumeImages(request.volumeImages, join(directory, "images")),
    };
    const plan = containerPlan(input);
    // As with containerd, a missing path becomes a directory.
    for (const { hostPath } of config.mounts.filter((mount) => imageOf(mount) === undefined))
      if (!(await pathExists(hostPath))) await mkdir(hostPath, { recursive: true, mode: 0o755 });
    await writeFiles(sandbox.directory, filesOf(input, plan));
    // cAdvisor counts what the container writes in `diff`, and follows no link.
    for (const name of ["diff", "rootfs"]) await mkdir(join(directory, name), { mode: 0o755 });
    await chmod(join(directory, "diff"), 0o755);
    await symlink("../diff", join(directory, "rootfs/upper"));
    const { repoTags, repoDigests } = imageStatus(image);
    const record: ContainerRecord = {
      version: 1,
      id,
      createdAtMs: Date.now(),
      config,
      image: {
        id: image.id,
        name: nameOf(config, [...repoTags, ...repoDigests]) ?? image.id,
        digest: repoDigests[0] ?? image.id,
      },
      user: plan.process.user,
      stopSignal: plan.stop.signal,
      unit: unitOf(input, plan),
    };
    await replaceFile(join(directory, RECORD_FILE), formatContainer(record), { mode: 0o600 });
    return record;
  } catch (error) {
    await rm(directory, { recursive: true, force: true });
    throw error;
  }
}

/** Returns the name of an image that the user has asked for, or any. */
function nameOf(config: ContainerConfig, names: readonly string[]): string | undefined {
  const asked = config.image?.userSpecifiedImage || config.image?.image || "";
  return names.find((name) => `/${name}`.endsWith(`/${asked}`) || `/${name}`.endsWith(`/${asked}:latest`)) ?? names[0];
}

/** Returns an image with hard links to its layers, so that the container keeps them when the image is removed. */
async function ownImage(image: StoredImage, directory: string): Promise<PlanImage> {
  await mkdir(directory, { recursive: true, mode: 0o700 });
  const paths = new Map<string, string>();
  for (const { diffId, erofsPath } of image.layers) {
    if (paths.has(diffId)) continue;
    const path = join(directory, String(paths.size));
    const linked = await link(erofsPath, path).then(
      () => path,
      (cause: unknown) => {
        if (isMissing(cause)) throw new NotFoundError(`the image ${image.id} was removed just now`, {}, { cause });
        // The store is on another file system, or the file has too many links.
        return erofsPath;
      },
    );
    paths.set(diffId, linked);
  }
  const layers = image.layers.map(({ diffId }) => ({ diffId, path: paths.get(diffId) ?? "" }));
  const files = readUserFiles(layers.map(({ path }) => path));
  return { id: image.id, name: image.names[0] ?? image.id, config: image.config, layers, files };
}

async function ownVolumeImages(
  images: ReadonlyMap<string, StoredImage>,
  directory: string,
): Promise<Map<string, PlanImage>> {
  const own = new Map<string, PlanImage>();
  for (const [name, image] of images) own.set(name, await ownImage(image, join(directory, String(own.size))));
  return own;
}

async function readProfile(path: string | undefined): Promise<string | undefined> {
  if (path === undefined) return undefined;
  return await readFile(path, "utf8").catch((cause: unknown) => {
    throw new ConfigError(`the seccomp profile ${path} cannot be read`, { path }, { cause });
  });
}
