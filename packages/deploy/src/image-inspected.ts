import { ImageNotFoundError, openImageStore } from "@keelson/images";
import { parseConfig } from "@keelson/images/internal";
import { describeConfig, namePushedImage } from "@keelson/services/definition";
import type { ResolvedImage } from "./image-resolver.ts";

/** The parts of `docker image inspect` that matter here. */
export interface InspectedImage {
  readonly Id: string;
  readonly Os: string;
  readonly Architecture: string;
  readonly Config: object | null;
  readonly RepoDigests?: readonly string[] | null;
  readonly RootFS?: { readonly Layers?: readonly string[] };
}

function readConfig(found: InspectedImage) {
  const document = {
    os: found.Os,
    architecture: found.Architecture,
    config: found.Config,
    rootfs: { type: "layers", diff_ids: found.RootFS?.Layers ?? [] },
  };
  return parseConfig(Buffer.from(JSON.stringify(document)));
}

/** Describes an image of Docker for a dry run, without exporting it. A real push would give it another digest. */
export function describeInspected(project: string, name: string, found: InspectedImage): ResolvedImage {
  return { image: namePushedImage(project, name, found.Id), imageConfig: describeConfig(readConfig(found)) };
}

/** Labels and times are left out, because Docker Compose and fleetctl give different ones to the same build. */
function describeContents({ diffIds, run }: ReturnType<typeof parseConfig>): string {
  return JSON.stringify([diffIds, run.env, run.entrypoint, run.cmd, run.user]);
}

/**
 * Reports whether an image of Docker has the same files and commands as an image that the cluster has deployed.
 * @param deployed a name with a digest
 * @param root of this machine's store of images
 */
export async function isSameImage(found: InspectedImage, deployed: string, root?: string): Promise<boolean> {
  const digest = deployed.replace(/^.*@/, "");
  if (found.RepoDigests?.some((name) => name.endsWith(`@${digest}`))) return true;
  try {
    const store = await openImageStore({ root });
    const { config } = await store.get(deployed);
    return describeContents(config) === describeContents(readConfig(found));
  } catch (error) {
    if (error instanceof ImageNotFoundError) return false;
    throw error;
  }
}
