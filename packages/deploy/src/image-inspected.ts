import { parseConfig } from "@keelson/images/internal";
import { describeConfig, namePushedImage } from "@keelson/services/definition";
import type { ResolvedImage } from "./image-resolver.ts";

/** The parts of `docker image inspect` that matter here. */
export interface InspectedImage {
  readonly Id: string;
  readonly Os: string;
  readonly Architecture: string;
  readonly Config: object | null;
}

/** Describes an image of Docker for a dry run, without exporting it. A real push would give it another digest. */
export function describeInspected(project: string, name: string, found: InspectedImage): ResolvedImage {
  const document = {
    os: found.Os,
    architecture: found.Architecture,
    config: found.Config,
    rootfs: { type: "layers", diff_ids: [] },
  };
  const config = parseConfig(Buffer.from(JSON.stringify(document)));
  return { image: namePushedImage(project, name, found.Id), imageConfig: describeConfig(config) };
}
