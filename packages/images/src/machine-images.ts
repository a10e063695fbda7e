import { userInfo } from "node:os";
import type { Digest } from "@keelson/oci";
import { formatReference, type ImageConfig, PlatformError, parseConfig } from "@keelson/oci";
import type { CredentialStore } from "./registry/auth-entry.ts";
import { defaultCertificateDirectories } from "./registry/certificates.ts";
import { type PullSecurity, RegistryClient } from "./registry/client.ts";
import { type CredentialPaths, defaultCredentialPaths, loadCredentials } from "./registry/credentials.ts";
import { REGISTRY_CONFIG_DIRECTORIES, RegistryConfig } from "./registry/mirrors.ts";
import { defaultPolicyPaths, PolicyFile } from "./registry/policy-file.ts";
import { defaultRegistriesConfPaths } from "./registry/registries-conf-files.ts";
import type { RetryPolicy } from "./registry/session.ts";
import { ImageNotFoundError } from "./store/errors.ts";
import { type ImageStore, type ImageStoreOptions, openImageStore, type StoredImage } from "./store/store.ts";

/** Options of {@link openMachineImages}, in place of the settings of this machine. */
export interface MachineImagesOptions extends Omit<ImageStoreOptions, "client"> {
  /** Home directory with credentials and registries.conf. Default: `HOME`, or that of /etc/passwd, since system services have no `HOME`. */
  readonly home?: string;
  /** Environment, which can name files with credentials and registries. Default: that of the process. */
  readonly environment?: NodeJS.ProcessEnv;
  /** Default: {@link defaultCredentialPaths}. */
  readonly credentials?: CredentialPaths;
  /** Credentials that count before those of the machine's files. */
  readonly extraCredentials?: CredentialStore;
  /** Default: {@link REGISTRY_CONFIG_DIRECTORIES} and registries.conf, which is not read if this is set. */
  readonly registryDirectories?: readonly string[];
  readonly retry?: RetryPolicy;
}

/** Image store and registry client with the credentials and mirrors of the machine. Disposing it closes the connections. */
export interface MachineImages extends Disposable {
  readonly store: ImageStore;
}

/** Opens the machine's image store with its registry settings, as `rkt` does. @throws StoreError */
export async function openMachineImages(options: MachineImagesOptions = {}): Promise<MachineImages> {
  const { environment = process.env, credentials, extraCredentials, registryDirectories, retry, ...others } = options;
  const { home = homeOf(environment), ...store } = others;
  const client = await machineClient({ environment, home, credentials, extraCredentials, registryDirectories, retry });
  return {
    store: await openImageStore({ policy: await PolicyFile.load(defaultPolicyPaths(home)), ...store, client }),
    [Symbol.dispose]: () => client[Symbol.dispose](),
  };
}

async function machineClient(options: MachineImagesOptions): Promise<RegistryClient> {
  const {
    environment = process.env,
    home = homeOf(environment),
    credentials,
    extraCredentials,
    registryDirectories,
    retry,
  } = options;
  const config = await RegistryConfig.loadForPulls(
    registryDirectories ?? REGISTRY_CONFIG_DIRECTORIES,
    registryDirectories === undefined ? defaultRegistriesConfPaths(home, environment) : undefined,
  );
  const { credentialHelpers } = config;
  const stored = await loadCredentials({
    ...(credentials ?? defaultCredentialPaths(home, environment)),
    ...(credentialHelpers === undefined ? {} : { credentialHelpers }),
  });
  return new RegistryClient({
    credentials: {
      find: async (...wanted) => (await extraCredentials?.find(...wanted)) ?? (await stored.find(...wanted)),
    },
    config,
    certificateDirectories: defaultCertificateDirectories(home),
    retry,
  });
}

/** Returns the name of an image with the digest that its tag has now, by the registry settings of this machine. @throws RegistryError */
export async function resolveDigest(name: string, signal?: AbortSignal): Promise<string> {
  using client = await machineClient({});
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
  using client = await machineClient({});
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

function homeOf(environment: NodeJS.ProcessEnv): string | undefined {
  const { HOME } = environment;
  if (HOME !== undefined && HOME !== "") return HOME;
  try {
    return userInfo().homedir;
  } catch {
    return undefined; // the user is not in /etc/passwd
  }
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
