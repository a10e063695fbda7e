// The calls that push images into the cluster.

import type { ClusterImages } from "@keelson/cluster-images";
import {
  hashName,
  listDisplaced,
  listHolders,
  listImageServers,
  listRetainedImages,
  namePushedImage,
  type PushedImage,
  spellImage,
} from "@keelson/cluster-images/core";
import { ApiError } from "@keelson/fleet";
import { isPushed } from "@keelson/images/cluster-sources";
import { ImageReferenceError, normalisePlatform } from "@keelson/oci";
import type { Parts } from "@keelson/service-records";
import type { ServiceView } from "@keelson/service-records/core";
import { requireFeature } from "@keelson/service-records/core";
import { ServiceError } from "@keelson/service-records/schemas";
import type { PushedImageEntity } from "../api/entities.ts";
import type { CallRequest, Handlers } from "../api/validation.ts";

type ImageCall = "listImages" | "planPush" | "pushBlob" | "pushImage" | "restoreImage" | "removeImage";

function listArchitectures(view: ServiceView): string[] {
  const own = normalisePlatform({ os: "linux", architecture: process.arch }).architecture;
  return [
    ...new Set([
      own,
      ...view
        .all("proxy")
        .values()
        .flatMap(({ architecture = own }) => [architecture]),
    ]),
  ].sort();
}

function describeImage(view: ServiceView, pushed: PushedImage): PushedImageEntity {
  return { ...pushed, copies: listHolders(listImageServers(view), hashName(pushed.image)).length };
}

/** Runs a function that parses the name of an image. @throws ServiceError */
function parsing<T>(parse: () => T): T {
  try {
    return parse();
  } catch (error) {
    throw error instanceof ImageReferenceError ? new ServiceError(error.message) : error;
  }
}

const findKey = ({ project, name }: CallRequest<"removeImage">): string =>
  hashName(`${project} ${parsing(() => spellImage(name))}`);

export function createImageHandlers(parts: Parts, images: ClusterImages | undefined): Pick<Handlers, ImageCall> {
  const { view, writer, clock, registry } = parts;
  const requireImages = () => {
    if (images === undefined)
      throw new ServiceError("images need machines with systemd: keelson cluster up --container");
    requireFeature(view, "imageStore");
    return images;
  };
  const openReceiver = () => requireImages().openReceiver();
  const openRelay = () => requireImages().openRelay();
  return {
    listImages: () => ({
      images: [...view.all("pushed").values()].map((pushed) => describeImage(view, pushed)),
      architectures: listArchitectures(view),
      servers: listImageServers(view).length,
    }),
    async planPush({ server, mayRelay, ...request }) {
      if (server !== undefined) return await (await openRelay()).plan(server, request);
      const own = await (await openReceiver()).planRoom(request);
      return mayRelay === true ? await (await openRelay()).choose(request, own) : own;
    },
    async pushBlob({ server, ...query }, _, { raw }) {
      if (server === undefined) await (await openReceiver()).receive(query, raw);
      else await (await openRelay()).sendBlob(server, query, raw);
      return {};
    },
    async pushImage({ contents, server, ...request }, _, { project: limit }) {
      const isConfined = limit !== undefined || request.isConfined === true;
      if (server !== undefined) {
        const pushed = await (await openRelay()).commit(server, { ...request, contents, isConfined });
        // The client's next call expects this server to know the image.
        await registry.sync();
        return pushed;
      }
      const [key, pushedMs] = [findKey(request), clock.wallMs()];
      const image = parsing(() => namePushedImage(request.project, request.name, contents.root));
      const receiver = await openReceiver();
      const found = await receiver.inspect(request.project, contents, listArchitectures(view));
      await receiver.commit(image, found.contents, pushedMs);
      const { architectures, blobs } = found.contents;
      const sizeBytes = blobs.reduce((sum, { size }) => sum + size, 0);
      const record = {
        ...request,
        name: spellImage(request.name),
        image,
        imageConfig: found.imageConfig,
        architectures,
        sizeBytes,
        pushedMs,
        isConfined,
      };
      await writer.attempt(() => {
        const displaced = listDisplaced(view.all("pushed"), record).slice(0, 100);
        const writes = [view.put("pushed", key, record), ...displaced.map((old) => view.put("pushed", old, undefined))];
        return { conditions: [view.unchanged("pushed", key)], writes, then: undefined };
      });
      return describeImage(view, record);
    },
    async restoreImage({ image, contents }) {
      await registry.sync();
      if (!isPushed(image) || !image.endsWith(`@${contents.root}`))
        throw new ServiceError(`${image} is not this image`);
      const retained = listRetainedImages(view).get(image);
      if (retained !== undefined) await (await openReceiver()).commit(image, contents, retained.deployedMs);
    },
    removeImage: (query) =>
      writer.attempt(() => {
        const key = findKey(query);
        if (view.get("pushed", key) === undefined)
          throw new ApiError(404, `the project ${query.project} has no image ${query.name} (see: fleetctl image ls)`);
        return {
          conditions: [view.unchanged("pushed", key)],
          writes: [view.put("pushed", key, undefined)],
          then: undefined,
        };
      }),
  };
}
