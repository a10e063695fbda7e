import { create } from "@bufbuild/protobuf";
import { type BoundService, implement } from "@keelson/grpc";
import * as cri from "@keelson/proto/cri";
import { imageStatus } from "../core/image-status.ts";
import type { Images } from "../service/images.ts";
import type { Stats } from "../service/stats.ts";

/** Returns CRI's ImageService. */
export function imageService(images: Images, stats: Stats): BoundService {
  return implement(cri.ImageService, {
    async listImages({ filter }) {
      const name = filter?.image?.image ?? "";
      const found = name === "" ? await images.list() : [await images.find(name)].filter((each) => each !== undefined);
      return create(cri.ListImagesResponseSchema, { images: found.map(imageStatus) });
    },
    async imageStatus({ image }) {
      const found = await images.find(image?.image ?? "");
      return create(cri.ImageStatusResponseSchema, found === undefined ? {} : { image: imageStatus(found) });
    },
    async pullImage({ image, auth }, { signal }) {
      return create(cri.PullImageResponseSchema, {
        imageRef: (await images.pull(image?.image ?? "", auth, signal)).id,
      });
    },
    async removeImage({ image }) {
      await images.remove(image?.image ?? "");
      return create(cri.RemoveImageResponseSchema);
    },
    async imageFsInfo() {
      const layers = new Map(
        (await images.list()).flatMap((image) => image.layers.map(({ diffId, size }) => [diffId, size])),
      );
      const usage = stats.filesystem(
        Date.now(),
        BigInt(layers.values().reduce((sum, size) => sum + size, 0)),
        BigInt(layers.size),
      );
      // Without the second, kubelet has no summary of the node.
      return create(cri.ImageFsInfoResponseSchema, { imageFilesystems: [usage], containerFilesystems: [usage] });
    },
  });
}
