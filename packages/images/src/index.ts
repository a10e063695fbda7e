// The store of this machine, with its registries, credentials and policy.

export {
  digestsInUse,
  type MachineImages,
  type MachineImagesOptions,
  openMachineImages,
  podImages,
} from "./machine-images.ts";
export { readImageFile, readUserFiles } from "./read-image-file.ts";

// A store.

export { ArchiveError, ImageInUseError, ImageNotFoundError, StoreError, StoreFullError } from "./store/errors.ts";
export { STORE_ROOT } from "./store/layout.ts";
export type { ImageProgress } from "./store/source.ts";
export {
  ImageStore,
  type ImageStoreOptions,
  type ImportRequest,
  openImageStore,
  type StoreDamage,
  type StoredImage,
  type StoreRequest,
  thisPlatform,
} from "./store/store.ts";

// Registries.

export type { CredentialStore, Credentials } from "./registry/auth-entry.ts";
export { type PullSecurity, RegistryClient, type RegistryClientOptions, type RemoteImage } from "./registry/client.ts";
export {
  type CredentialPaths,
  defaultCredentialPaths,
  loadCredentials,
  noCredentials,
} from "./registry/credentials.ts";
export {
  ContentError,
  type ContentProblem,
  RegistryConfigError,
  RegistryError,
  type RegistryProblem,
} from "./registry/errors.ts";
export type { MachineClientOptions } from "./registry/machine-client.ts";
export { type Endpoint, REGISTRY_CONFIG_DIRECTORIES, RegistryConfig, type TlsMode } from "./registry/mirrors.ts";
export type { RetryPolicy } from "./registry/session.ts";
