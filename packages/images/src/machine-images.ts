import type { Digest } from "@keelson/oci";
import { formatReference, type ImageConfig, PlatformError, parseConfig } from "@keelson/oci";
import { CLUSTER_SOURCES_FILE } from "./cluster/sources.ts";
import type { PullSecurity, RegistryClient } from "./registry/client.ts";
import { findHome, type MachineClientOptions, openMachineClient } from "./registry/machine-client.ts";
import { defaultPolicyPaths, PolicyFile } from "./registry/policy-file.ts";
import { ImageNotFoundError } from "./store/errors.ts";
import { type ImageStore, type ImageStoreOptions, openImageStore, type StoredImage } from "./store/store.ts";

/** Options of {@link openMachineImages}, in place of the settings of this machine. */
export interface MachineImagesOptions extends Omit<ImageStoreOptions, "client">, MachineClientOptions {}

/** Image store and registry client with the credentials and mirrors of the machine. Disposing it closes the connections. */
export interface MachineImages extends Disposable {
  readonly store: ImageStore;
}

/** Opens the machine's image store with its registry settings, as `rkt` does. @throws StoreError */
export async function openMachineImages(options: MachineImagesOptions = {}): Promise<MachineImages> {
  const { environment = process.env, credentials, extraCredentials, registryDirectories, retry, ...others } = options;
  const { home = findHome(environment), ...store } = others;
  const client = await openMachineClient({
    environment,
    home,
    credentials,
    extraCredentials,
    registryDirectories,
    retry,
  });
  return {
    store: await openImageStore({
      policy: await PolicyFile.load(defaultPolicyPaths(home)),
      clusterSourcesFile: CLUSTER_SOURCES_FILE,
      ...store,
      client,
    }),
    [Symbol.dispose]: () => client[Symbol.dispose](),
  };
}

/** Returns the name of an image with the digest that its tag has now, by the registry settings of this machine. @throws RegistryError */
export async function resolveDigest(name: string, signal?: AbortSignal): Promise<string> {
  using client = await openMachineClient({});
  return await client.byName(name, async (reference) => {
    const digest = await client.anywhere(reference, {}, (endpoint) => client.digestOf(reference, endpoint, signal));
    return `${formatReference(reference)}@${digest}`;
  });
}

/**
 * Returns what machines of some CPU architectures would run of an image: the digest of each one's manifest, and the configuration of the first one.
 * An architecture for which the image is not built is left out. @throws RegistryError
 */
export async function inspectImage(
  name: string,
  architectures: readonly string[],
  signal?: AbortSignal,
): Promise<{ manifests: Digest[]; config: ImageConfig | undefined }> {
  using client = await openMachineClient({});
  return await inspectWith(client, name, architectures, signal);
}

/** Does the work of {@link inspectImage} with a given client. */
export async function inspectWith(
  client: RegistryClient,
  name: string,
  architectures: readonly string[],
  signal?: AbortSignal,
): Promise<{ manifests: Digest[]; config: ImageConfig | undefined }> {
  return await client.byName(name, (reference) =>
    client.anywhere(reference, {}, async (endpoint) => {
      const manifests: Digest[] = [];
      let config: ImageConfig | undefined;
      for (const architecture of architectures) {
        try {
          const { digest, manifest } = await client.resolve(reference, endpoint, { os: "linux", architecture }, signal);
          manifests.push(digest);
          config ??= parseConfig(await client.readSmall(endpoint, manifest.config, signal));
        } catch (error) {
          if (!(error instanceof PlatformError)) throw error;
        }
      }
      return { manifests, config };
    }),
  );
}

/** Adapts the store to the preparation of pods, where a missing image is not an error, since it can be pulled. */
export function podImages(store: ImageStore): {
  get(name: string): Promise<StoredImage | undefined>;
  pull(name: string, options: PullSecurity): Promise<StoredImage>;
} {
  return {
    async get(name) {
      try {
        return await store.get(name);
      } catch (error) {
        if (error instanceof ImageNotFoundError) return undefined;
        throw error;
      }
    },
    pull: (name, security) => store.pull(name, security),
  };
}

/** Returns ids and layers for {@link ImageStoreOptions.inUse}. */
export function digestsInUse(pods: Iterable<{ readonly id: string; readonly diffIds: readonly string[] }>): Digest[] {
  return [...pods].flatMap(({ id, diffIds }) => [id as Digest, ...(diffIds as readonly Digest[])]);
}
