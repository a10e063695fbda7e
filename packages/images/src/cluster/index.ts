// For the servers of a cluster, which keep the original blobs of its images.

export { BlobStore } from "./blob-store.ts";
export { copyImage } from "./copy.ts";
export { serveDistribution } from "./distribution.ts";
