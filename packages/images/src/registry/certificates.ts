import { readdir, readFile } from "node:fs/promises";
import { join } from "node:path";
import { createSecureContext, getCACertificates } from "node:tls";
import { HttpClient, type HttpClientOptions, type HttpRequest, type HttpResponse } from "@keelson/host/http";
import { RegistryConfigError } from "./errors.ts";

/** Sends requests for a registry, also those to its token server and to hosts that it redirects to. */
export interface RegistryTransport {
  /** @param registry origin of the registry */
  send(request: HttpRequest, registry: string): Promise<HttpResponse>;
}

/** Returns the directories in which podman and docker look for certificates of registries. containers-certs.d(5) */
export function defaultCertificateDirectories(home: string | undefined): string[] {
  const user = home === undefined ? [] : [join(home, ".config/containers/certs.d")];
  return [...user, "/etc/containers/certs.d", "/etc/docker/certs.d"];
}

/** A transport with one HTTP client for all registries, and others for those that have certificates of their own. */
export class CertifiedTransport implements RegistryTransport, Disposable {
  readonly #options: HttpClientOptions;
  readonly #directories: readonly string[];
  readonly #common: HttpClient;
  readonly #clients = new Map<string, Promise<HttpClient>>();

  constructor(options: HttpClientOptions = {}, directories: readonly string[] = []) {
    this.#options = options;
    this.#directories = directories;
    this.#common = new HttpClient(options);
  }

  [Symbol.dispose](): void {
    this.#common[Symbol.dispose]();
    for (const client of this.#clients.values()) {
      client.then(
        (open) => open[Symbol.dispose](),
        () => {},
      );
    }
  }

  /** @throws HttpError, or RegistryConfigError for unusable certificates */
  async send(request: HttpRequest, registry: string): Promise<HttpResponse> {
    const client = this.#clients.get(registry) ?? this.#open(registry);
    this.#clients.set(registry, client);
    return await (await client).send(request);
  }

  async #open(registry: string): Promise<HttpClient> {
    const { protocol, host, port } = new URL(registry);
    if (protocol !== "https:") return this.#common;
    // podman reads those of Docker Hub under the name that its images have.
    const hub = host === "registry-1.docker.io" ? ["docker.io"] : [];
    const names = [...hub, host, ...(port === "" ? [`${host}:443`] : [])];
    for (const path of this.#directories.flatMap((directory) => names.map((name) => join(directory, name)))) {
      const files = await readdir(path).catch(() => undefined);
      if (files !== undefined) return new HttpClient({ ...this.#options, ...(await readCertificates(path, files)) });
    }
    return this.#common;
  }
}

/** Reads `*.crt`, CAs that are trusted too, and `NAME.cert` with `NAME.key`, the client's certificate. */
async function readCertificates(path: string, files: readonly string[]): Promise<HttpClientOptions> {
  const read = async (name: string) => await readFile(join(path, name), "utf8");
  try {
    const own = await Promise.all(files.filter((name) => name.endsWith(".crt")).map(read));
    const ca = [...getCACertificates("default"), ...getCACertificates("system"), ...own].join("\n");
    const name = files.toSorted().find((file) => file.endsWith(".cert"));
    const client = name === undefined ? {} : { cert: await read(name), key: await read(name.replace(/cert$/, "key")) };
    createSecureContext({ ca: own, ...client });
    return { ca, ...client };
  } catch (cause) {
    throw new RegistryConfigError(`the certificates in ${path} cannot be used`, { path }, { cause });
  }
}
