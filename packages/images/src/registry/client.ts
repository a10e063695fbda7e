import { type HttpClientOptions, readBody } from "@keelson/host/http";
import {
  ACCEPT_MANIFESTS,
  bareMediaType,
  CONFIG_BYTES_MAX,
  choosePlatform,
  type Descriptor,
  type Digest,
  documentKind,
  formatReference,
  type ImageReference,
  isVerifiable,
  MANIFEST_BYTES_MAX,
  type Manifest,
  MEDIA_TYPES,
  type Platform,
  parseManifest,
} from "@keelson/oci";
import type { CredentialStore } from "./auth-entry.ts";
import { readBlob, sha256, verifyBytes } from "./blob.ts";
import { CertifiedTransport } from "./certificates.ts";
import { noCredentials } from "./credentials.ts";
import { asRegistryError, ContentError, RegistryConfigError, RegistryError } from "./errors.ts";
import { type Endpoint, RegistryConfig } from "./mirrors.ts";
import { RegistrySession, type RetryPolicy } from "./session.ts";

/** Options of {@link RegistryClient}. It reads no settings of the machine itself. */
export interface RegistryClientOptions {
  readonly credentials?: CredentialStore;
  readonly config?: RegistryConfig;
  readonly retry?: RetryPolicy;
  readonly transport?: HttpClientOptions;
  /** Directories with certificates, in `HOST[:PORT]/`. The first one that has the registry counts. Default: none. */
  readonly certificateDirectories?: readonly string[];
}

/** Protections of connections to registries that a pull disables. */
export interface PullSecurity {
  /** Whether to fall back to plain HTTP for a registry without settings that does not answer HTTPS. */
  readonly isPlainHttpAllowed: boolean;
  /** Whether to accept any certificate of a registry. */
  readonly isAnyCertificateAllowed: boolean;
}

/** An image of a registry: its verified manifest, and the endpoint with its blobs. */
export interface RemoteImage {
  /** Digest of the platform's manifest, not of the index. */
  readonly digest: Digest;
  readonly manifest: Manifest;
  readonly manifestBytes: Uint8Array;
  /** The indexes that lead to the manifest, and the manifest itself, each with its content in `data`. */
  readonly documents: readonly Descriptor[];
  /** The registry or mirror that served the manifest. */
  readonly endpoint: Endpoint;
}

/** Maximum depth of nested indexes. */
const DEPTH_MAX = 4;

/**
 * Pulls images from registries (OCI distribution-spec). It tries the configured mirrors before the registry. Concurrent pulls are safe.
 */
export class RegistryClient implements Disposable {
  readonly #http: CertifiedTransport;
  readonly #session: RegistrySession;
  readonly #config: RegistryConfig;

  constructor(options: RegistryClientOptions = {}) {
    this.#http = new CertifiedTransport(options.transport, options.certificateDirectories);
    this.#session = new RegistrySession(this.#http, options.credentials ?? noCredentials, options.retry);
    this.#config = options.config ?? new RegistryConfig();
  }

  [Symbol.dispose](): void {
    this.#http[Symbol.dispose]();
  }

  /** Returns the mirrors of an image, then its registry. @throws RegistryConfigError when it is blocked */
  endpoints(reference: ImageReference): Endpoint[] {
    return this.#config.endpoints(reference);
  }

  /**
   * Calls `use` with each endpoint of the image in order, until one call succeeds.
   *
   * @throws the registry's own error, with those of its mirrors in the message
   */
  async anywhere<T>(
    reference: ImageReference,
    options: Partial<PullSecurity>,
    use: (endpoint: Endpoint) => Promise<T>,
  ): Promise<T> {
    const configured = this.endpoints(reference);
    const endpoints = [
      ...configured.map((each) => (options.isAnyCertificateAllowed === true ? { ...each, verifyTls: false } : each)),
      ...(options.isPlainHttpAllowed === true ? configured.filter(isDefaultTls).map(plainTwin) : []),
    ];
    return await firstThatWorks(
      endpoints,
      (endpoint) => endpoint.origin.replace(/^https?:\/\//, ""),
      async (endpoint) => {
        try {
          return await use(endpoint);
        } catch (error) {
          const { origin, plain } = endpoint;
          if (plain === undefined || !isUnreachable(error) || this.#session.hasAnswered(origin)) throw error;
          return await use(plain);
        }
      },
    );
  }

  /**
   * Calls `use` with each image that a name may mean, until one call succeeds. Only a name without a registry can mean several.
   *
   * @throws the error of the last image, with those before in the message; ImageReferenceError, RegistryConfigError
   */
  async byName<T>(name: string, use: (reference: ImageReference) => Promise<T>): Promise<T> {
    return await firstThatWorks(this.#config.references(name), formatReference, use);
  }

  /** Returns the names that an image may have in the store, in the order of precedence. */
  localNames(name: string): string[] {
    return this.#config.localNames(name);
  }

  /** Fetches the manifest of an image for a platform. @throws RegistryError, ContentError, ImageDocumentError, PlatformError */
  async resolve(
    reference: ImageReference,
    endpoint: Endpoint,
    platform: Platform,
    signal?: AbortSignal,
  ): Promise<RemoteImage> {
    let found = await this.#manifest(
      endpoint,
      reference.digest ?? endpoint.tag ?? reference.tag ?? "latest",
      undefined,
      signal,
    );
    const documents = [found.descriptor];
    for (let depth = 0; found.document.kind === "index"; depth++) {
      if (depth === DEPTH_MAX)
        throw new ContentError("media-type", `${formatReference(reference)}: indexes in indexes without end`);
      const chosen = choosePlatform(found.document.manifests, platform);
      found = await this.#manifest(endpoint, chosen.digest, chosen, signal);
      documents.push(found.descriptor);
    }
    return { digest: found.digest, manifest: found.document, manifestBytes: found.bytes, documents, endpoint };
  }

  /** Returns the digest that a tag denotes: that of the index, if the image has one. @throws RegistryError, ContentError, ImageDocumentError */
  async digestOf(reference: ImageReference, endpoint: Endpoint, signal?: AbortSignal): Promise<Digest> {
    const tag = endpoint.tag ?? reference.tag ?? "latest";
    // Docker Hub counts a GET against its rate limit, but not a HEAD.
    try {
      const headers = { accept: ACCEPT_MANIFESTS };
      const response = await this.#session.request({
        endpoint,
        path: `manifests/${tag}`,
        method: "HEAD",
        headers,
        signal,
      });
      await readBody(response, MANIFEST_BYTES_MAX);
      const digest = String(response.headers["docker-content-digest"]);
      if (/^sha256:[0-9a-f]{64}$/.test(digest)) return digest as Digest;
    } catch (error) {
      // Some registries do not support HEAD, and only the response to a GET explains a refusal.
      if (isUnreachable(error) || signal?.aborted === true) throw error;
    }
    return (await this.#manifest(endpoint, tag, undefined, signal)).digest;
  }

  /** Fetches a small blob, such as a config. @throws RegistryError, ContentError */
  async readSmall(endpoint: Endpoint, descriptor: Descriptor, signal?: AbortSignal): Promise<Uint8Array> {
    if (descriptor.data !== undefined) {
      verifyBytes(descriptor.data, descriptor);
      return descriptor.data;
    }
    if (descriptor.size > CONFIG_BYTES_MAX) {
      throw new ContentError(
        "limit",
        `${descriptor.digest} is ${descriptor.size} bytes long; the limit is ${CONFIG_BYTES_MAX}`,
      );
    }
    const chunks: Uint8Array[] = [];
    for await (const chunk of this.readBlob(endpoint, descriptor, signal)) chunks.push(chunk);
    return Buffer.concat(chunks);
  }

  /** Streams a blob. Do not use the data before the iteration has ended; see {@link readBlob}. */
  readBlob(endpoint: Endpoint, descriptor: Descriptor, signal?: AbortSignal): AsyncIterable<Uint8Array> {
    return readBlob(this.#session, endpoint, descriptor, signal);
  }

  async #manifest(endpoint: Endpoint, name: string, expected: Descriptor | undefined, signal: AbortSignal | undefined) {
    if (expected !== undefined && expected.size > MANIFEST_BYTES_MAX) {
      throw new ContentError(
        "limit",
        `${expected.digest} is ${expected.size} bytes long; the limit is ${MANIFEST_BYTES_MAX}`,
      );
    }
    const path = `manifests/${name}`;
    const response = await this.#session.request({ endpoint, path, headers: { accept: ACCEPT_MANIFESTS }, signal });
    const bytes = await readBody(response, expected?.size ?? MANIFEST_BYTES_MAX).catch((error: unknown) => {
      throw asRegistryError(error, endpoint.origin);
    });
    const digest = checkManifest(bytes, name, expected, response.headers["docker-content-digest"]);
    const document = parseManifest(bytes, mediaTypeOf(response.headers["content-type"], expected));
    const descriptor: Descriptor = {
      mediaType: document.mediaType ?? MEDIA_TYPES[document.kind][0],
      digest: name.includes(":") ? (name as Digest) : digest,
      size: bytes.length,
      data: bytes,
    };
    return { bytes, digest, document, descriptor };
  }
}

/** Calls `use` with each candidate until one call succeeds. Errors of other kinds than those of registries end the search. */
async function firstThatWorks<C, T>(
  candidates: readonly C[],
  nameOf: (candidate: C) => string,
  use: (candidate: C) => Promise<T>,
): Promise<T> {
  const failures: string[] = [];
  for (const candidate of candidates) {
    try {
      return await use(candidate);
    } catch (error) {
      const isOurs =
        error instanceof RegistryError || error instanceof ContentError || error instanceof RegistryConfigError;
      if (!isOurs || candidate === candidates.at(-1)) {
        if (isOurs && failures.length > 0) error.message += ` (tried before: ${failures.join("; ")})`;
        throw error;
      }
      const name = nameOf(candidate);
      failures.push(error.message.includes(name) ? error.message : `${name}: ${error.message}`);
    }
  }
  throw new RegistryError("protocol", "the image has no place to be pulled from");
}

function isUnreachable(error: unknown): boolean {
  return error instanceof RegistryError && error.problem === "unreachable";
}

function isDefaultTls(endpoint: Endpoint): boolean {
  return endpoint.verifyTls;
}

/** Returns the plain HTTP variant of an endpoint, without its credentials. */
function plainTwin(endpoint: Endpoint): Endpoint {
  return { ...endpoint, origin: endpoint.origin.replace(/^https:/, "http:"), credentialHost: "" };
}

function checkManifest(bytes: Uint8Array, name: string, expected: Descriptor | undefined, stated: unknown): Digest {
  if (expected !== undefined) verifyBytes(bytes, expected);
  else if (name.includes(":")) verifyBytes(bytes, { digest: name as Digest, size: bytes.length });
  const digest = sha256(bytes);
  // For a tag, the only digest to compare with is the one in the response.
  const isOther =
    typeof stated === "string" && stated.startsWith("sha256:") && isVerifiable(stated as Digest) && stated !== digest;
  if (isOther && !name.includes(":")) {
    throw new ContentError("digest", `the manifest is ${digest}, but the registry calls it ${stated}`);
  }
  return digest;
}

/** Returns the media type: the expected one, since its digest matched, else that of the response if it is plausible. */
function mediaTypeOf(contentType: string | undefined, expected: Descriptor | undefined): string | undefined {
  if (expected !== undefined && documentKind(expected.mediaType) !== undefined) return expected.mediaType;
  const served = contentType === undefined ? "" : bareMediaType(contentType);
  const isGeneric = ["", "application/json", "text/plain", "application/octet-stream", "binary/octet-stream"].includes(
    served,
  );
  return isGeneric ? undefined : served;
}
