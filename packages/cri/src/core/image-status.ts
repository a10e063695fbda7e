import { create } from "@bufbuild/protobuf";
import { type ImageConfig, parseReference } from "@keelson/oci";
import { type Image, ImageSchema } from "@keelson/proto/cri";

/** An image of the store. */
export interface ImageFacts {
  readonly id: string;
  readonly manifestDigest: string;
  readonly names: readonly string[];
  readonly config: ImageConfig;
  readonly size: number;
}

/** Returns an image as kubelet expects it. It checks `runAsNonRoot` with the user. */
export function imageStatus({ id, manifestDigest, names, config, size }: ImageFacts): Image {
  const references = names.map(parseReference);
  const [user = ""] = config.run.user.split(":");
  return create(ImageSchema, {
    id,
    repoTags: names.filter((_, i) => references[i]?.digest === undefined),
    repoDigests: [
      ...new Set(references.map((each) => `${each.registry}/${each.repository}@${each.digest ?? manifestDigest}`)),
    ],
    size: BigInt(size),
    ...(/^\d{0,10}$/.test(user) ? { uid: { value: BigInt(user) } } : { username: user }),
  });
}
