// The schemas of the calls that push images.
import { type Digest, isVerifiable } from "@keelson/oci";
import { COLLECTIONS, list, number, text, texts } from "@keelson/service-records/schemas";
import * as z from "zod";

const { project, imageConfig, dockerId } = COLLECTIONS.pushed.shape;
const digest = z.custom<Digest>((value) => /^sha\d+:[0-9a-f]+$/.test(String(value)) && isVerifiable(value as Digest));
const size = z.coerce
  .number<number>()
  .int()
  .min(0)
  .max(2 ** 40);
const blobs = z.array(z.object({ mediaType: z.string().regex(/^[\w.+-]+\/[\w.+-]{1,200}$/), digest, size })).max(1_000);
const contents = z.object({ root: digest, blobs, architectures: z.array(z.string().max(20)).min(1).max(10) });

export const ImageQuery = z.object({ project, name: z.string().max(300) });
/** The ID of the machine to which the server passes a call on, if its plan has named one. */
const server = z.string().max(100).optional();
/** With `mayRelay`, the server may choose another one. */
export const PushPlanRequest = z.object({ project, blobs, server, mayRelay: z.boolean().optional() });
export const PushPlanEntity = z.object({
  /** For each blob the offset from which to send it, or null if the server has all of it. */
  offsets: list(number.nullable()),
  /** Why the rest does not fit on its disk, or null. Missing in 0.5.0. */
  shortage: text.nullable().optional(),
  server,
});
export const BlobQuery = z.object({ project, digest, size, offset: size, server });
/** `isConfined` is set by a server that passes on the call of a project's credential. */
export const PushRequest = ImageQuery.extend({
  contents,
  imageConfig,
  dockerId,
  server,
  isConfined: z.boolean().optional(),
});
export const RestoreImageRequest = z.object({ image: text, contents });

export const PushedImageEntity = z.object({
  project: text,
  /** As the user calls it. */
  name: text,
  /** As machines pull it. */
  image: text,
  imageConfig,
  architectures: texts,
  sizeBytes: number,
  pushedMs: number,
  /** The ID that Docker had for it, if a takeover has pushed it. Missing in 0.6.0. */
  dockerId: text.optional(),
  /** The number of online servers that have it. */
  copies: number,
});
export type PushedImageEntity = z.infer<typeof PushedImageEntity>;

export const ImagesEntity = z.object({
  images: list(PushedImageEntity),
  /** The CPU architectures of the cluster's machines. */
  architectures: texts,
  /** The number of online servers. */
  servers: number,
});
export type ImagesEntity = z.infer<typeof ImagesEntity>;
