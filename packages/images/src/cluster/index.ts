// For the servers of a cluster, which keep the original blobs of its images.

export { ContentError } from "../registry/errors.ts";
export { StoreError, StoreFullError } from "../store/errors.ts";
export { BlobStore } from "./blob-store.ts";
export { copyImage, readRegistryConfig } from "./copy.ts";
export { serveDistribution } from "./distribution.ts";
export { Uploads } from "./uploads.ts";
