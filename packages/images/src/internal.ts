// For @keelson/pods and @keelson/cri, which find out whether images have changed, and bring credentials of their own.

export { parseConfig } from "@keelson/oci";
export { inspectImage, resolveDigest } from "./machine-images.ts";
export { decodeEntry } from "./registry/auth-entry.ts";
export { isShort } from "./registry/registries-conf.ts";
export {
  createIndex,
  describeLayerImages,
  type OutgoingBlob,
  type OutgoingImage,
  openOutgoingImage,
} from "./sources/outgoing.ts";
export { StoreLayout } from "./store/layout.ts";
