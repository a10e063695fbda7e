import {
  type Descriptor,
  type Digest,
  formatReference,
  type ImageConfig,
  PlatformError,
  parseReference,
} from "@keelson/oci";
import { forEachParallel, parseJsonObject } from "@keelson/types";
import { inspectWith } from "../machine-images.ts";
import { decodeAuthFile } from "../registry/auth-file.ts";
import type { RegistryClient } from "../registry/client.ts";
import { RegistryConfigError, RegistryError } from "../registry/errors.ts";
import { openMachineClient } from "../registry/machine-client.ts";
import { defaultPolicyPaths, PolicyFile } from "../registry/policy-file.ts";
import { StoreFullError } from "../store/errors.ts";
import { findOrigin } from "../store/origins.ts";
import type { BlobStore, ImageCopy } from "./blob-store.ts";
import { type ClusterPull, type PullSource, pullFromAnySource } from "./pull.ts";
import { ServerClient } from "./server-client.ts";

/** Options of {@link copyImage}. */
export interface CopyRequest
  extends Pick<ClusterPull, "servers" | "tls" | "signal" | "onWarning">,
    Pick<ImageCopy, "architectures" | "deployedMs"> {
  /** The image as a service names it. */
  readonly image: string;
  /** Returns a containers-auth.json(5) that takes precedence over the machine's credentials. Called only if the registry wants a login. */
  readonly readAuth: () => Promise<Uint8Array | undefined>;
  readonly hasRoom: (bytes: number) => Promise<boolean>;
}

const PARALLEL = 3;
/** The sandbox of fleetd denies access to home directories, so only the system-wide settings apply. */
const HOME = "/nonexistent";

/** Returns a client with this machine's registry settings and the cluster's logins. */
function openClusterClient(readAuth: CopyRequest["readAuth"]): Promise<RegistryClient> {
  return openMachineClient({
    home: HOME,
    // Machines are waiting, and will try the registry themselves.
    retry: { retries: 2, delayMs: 200, delayMaxMs: 2_000 },
    extraCredentials: {
      async find(...wanted) {
        const file = parseJsonObject(new TextDecoder().decode(await readAuth()));
        const found = await decodeAuthFile(file, "the secret registry-auth", process.env).find(...wanted);
        return found?.kind === "unusable" ? undefined : found;
      },
    },
  });
}

/** Reads the configuration of an image from its registry, for the first architecture that the image has. */
export async function readRegistryConfig(
  request: Pick<CopyRequest, "image" | "architectures" | "readAuth" | "signal">,
): Promise<ImageConfig | undefined> {
  const policy = await PolicyFile.load(defaultPolicyPaths(HOME));
  policy?.checkImage(parseReference(request.image));
  using client = await openClusterClient(request.readAuth);
  return (await inspectWith(client, request.image, request.architectures, request.signal)).config;
}

/** Copies an image from other servers, or else from its registry, with this machine's registry settings and policy. */
export async function copyImage(store: BlobStore, request: CopyRequest): Promise<void> {
  const name = formatReference(parseReference(request.image));
  await requireRoom(request, 0);
  const policy = await PolicyFile.load(defaultPolicyPaths(HOME));
  using client = await openClusterClient(request.readAuth);
  const copy = await client.byName(request.image, async (reference) => {
    if (formatReference(reference) !== name)
      throw new RegistryConfigError(`${request.image} is a short name, which must be written with its registry`);
    policy?.checkImage(reference);
    const isUpdate = store.copies.has(name);
    return await pullFromAnySource({ ...request, client, reference, isUpdate }, async (source) => {
      // While the registry is down, a first copy that lacks an architecture is better than none.
      const listed = await listBlobs(source, request, !isUpdate && source.client instanceof ServerClient);
      await addBlobs(store, source, listed.blobs, request);
      return listed;
    });
  });
  await store.addImage({ ...copy, name, deployedMs: request.deployedMs });
}

async function requireRoom({ hasRoom }: CopyRequest, bytes: number): Promise<void> {
  if (!(await hasRoom(bytes))) throw new StoreFullError("the disk has too little free space");
}

async function addBlobs(
  store: BlobStore,
  { client, endpoint, reference }: PullSource,
  blobs: readonly Descriptor[],
  request: CopyRequest,
): Promise<void> {
  const missing = await store.listMissing(blobs);
  const checkRoom = (bytes: number) => requireRoom(request, bytes);
  await checkRoom(missing.reduce((sum, { size }) => sum + size, 0));
  // A server offers only images whose origin has delivered every blob.
  const origin = client instanceof ServerClient ? undefined : findOrigin(reference);
  await forEachParallel(blobs, PARALLEL, (blob) => {
    const read = () => (blob.data ? [blob.data] : client.readBlob(endpoint, blob, request.signal));
    return store.addBlob(blob, read, checkRoom, origin);
  });
}

/** Fetches the manifests of an image, and returns everything that machines of the requested architectures pull. */
async function listBlobs(
  { client, endpoint, reference }: PullSource,
  request: CopyRequest,
  mayBeIncomplete: boolean,
): Promise<Pick<ImageCopy, "root" | "blobs" | "architectures">> {
  // Resolved once, because a tag may move between two architectures.
  const root = reference.digest ?? (await client.digestOf(reference, endpoint, request.signal));
  const blobs = new Map<Digest, Descriptor>();
  const architectures: string[] = [];
  let problem: unknown;
  for (const architecture of request.architectures) {
    try {
      const platform = { os: "linux", architecture };
      const image = await client.resolve({ ...reference, digest: root }, endpoint, platform, request.signal);
      for (const blob of [image.manifest.config, ...image.manifest.layers, ...image.documents])
        blobs.set(blob.digest, blob);
    } catch (error) {
      if (mayBeIncomplete && error instanceof RegistryError && error.problem === "not-found") {
        problem = error;
        continue;
      }
      if (!(error instanceof PlatformError)) throw error;
      problem ??= error;
    }
    architectures.push(architecture);
  }
  if (blobs.size === 0) throw problem;
  return { root, blobs: [...blobs.values()], architectures };
}
