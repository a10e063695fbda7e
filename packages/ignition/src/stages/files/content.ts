import { createHash } from "node:crypto";
import { Readable } from "node:stream";
import { createGunzip } from "node:zlib";
import { followRedirects, HttpClient, type HttpResponse } from "@keelson/host/http";
import { holdProcess } from "@keelson/log/system";
import { CoreError } from "@keelson/types";
import { decodeDataUrl } from "../../core/data-url.ts";
import type { Config, Resource } from "../../core/schema.ts";
import { PassingFault, type RepeatOptions, repeatRequest } from "../../repeat.ts";

/** Maximum size of a configuration, a certificate or a key, which are held in memory. */
const READ_BYTES_MAX = 128 * 2 ** 20;
const ANSWER_MS = 10_000;
const CONFIG_TYPE = "application/vnd.coreos.ignition+json;version=3.6.0, */*;q=0.1";

/** Content could not be had, or is not what the configuration says. */
export class ContentError extends CoreError<"ERR_IGNITION_CONTENT"> {
  readonly code = "ERR_IGNITION_CONTENT";
}

export interface ContentOptions extends RepeatOptions {
  readonly ignition: Config["ignition"];
}

/** Reads what resources refer to, with the proxies, CAs and timeouts of a configuration. */
export class Contents implements Disposable {
  readonly #options: ContentOptions;
  readonly #client: HttpClient;
  /** Timeout for each resource with all attempts; 0 for none. */
  readonly #totalMs: number;

  /** @param cas certificates in PEM, in addition to those of the system */
  constructor(options: ContentOptions, cas: readonly string[] = []) {
    const { ignition } = options;
    const { httpProxy, httpsProxy, noProxy } = ignition.proxy;
    const { httpResponseHeaders, httpTotal = 0 } = ignition.timeouts;
    const hasProxy = httpProxy !== undefined || httpsProxy !== undefined;
    this.#options = options;
    this.#client = new HttpClient({
      idleMs: httpResponseHeaders === undefined ? ANSWER_MS : httpResponseHeaders * 1000,
      ...(cas.length === 0 ? {} : { ca: cas.join("\n") }),
      ...(hasProxy ? { env: { http_proxy: httpProxy, https_proxy: httpsProxy, no_proxy: noProxy.join(",") } } : {}),
    });
    this.#totalMs = httpTotal * 1000;
  }

  [Symbol.dispose](): void {
    this.#client[Symbol.dispose]();
  }

  /** Returns the whole content. @throws ContentError above {@link READ_BYTES_MAX} */
  async read(resource: Resource): Promise<Buffer> {
    const pieces: Uint8Array[] = [];
    let bytes = 0;
    for await (const piece of this.open(resource)) {
      if ((bytes += piece.length) > READ_BYTES_MAX)
        throw new ContentError(
          `${nameOf(resource.source ?? "")} has more than ${READ_BYTES_MAX / 2 ** 20} MiB: give large files a source of their own`,
        );
      pieces.push(piece);
    }
    return Buffer.concat(pieces);
  }

  /** Reads content in pieces, decompressed. Its end throws if the hash is another one. */
  async *open(resource: Resource): AsyncGenerator<Uint8Array> {
    const { source = "", compression, verification } = resource;
    const [, algorithm = "", wanted = ""] = /^([^-]*)-(.*)$/.exec(verification.hash ?? "") ?? [];
    const hash = algorithm === "" ? undefined : createHash(algorithm);
    const sent =
      source === "" ? [] : source.startsWith("data:") ? [decodeDataUrl(source)] : await this.#fetch(resource);
    const pieces: AsyncIterable<Uint8Array> | Iterable<Uint8Array> =
      compression === "gzip" ? (Readable.from(sent).compose(createGunzip()) as AsyncIterable<Uint8Array>) : sent;
    for await (const piece of pieces) {
      hash?.update(piece);
      yield piece;
    }
    const found = hash?.digest("hex");
    if (found !== undefined && found !== wanted.toLowerCase())
      throw new ContentError(`${nameOf(source)} has the hash ${algorithm}-${found}, not ${verification.hash}`);
  }

  async #fetch({ source = "", httpHeaders }: Resource): Promise<AsyncIterable<Uint8Array>> {
    const url = URL.parse(source);
    if (url === null || !["http:", "https:"].includes(url.protocol))
      throw new ContentError(`${nameOf(source)} is not supported: use https://, http:// or data:`);
    const signals = [this.#options.signal, this.#totalMs === 0 ? undefined : AbortSignal.timeout(this.#totalMs)];
    const signal = AbortSignal.any(signals.filter((one) => one !== undefined));
    const own = Object.fromEntries(httpHeaders.map(({ name, value = "" }) => [name, value]));
    const common = { "user-agent": "Ignition/3.6", accept: CONFIG_TYPE };
    const send = (target: URL) =>
      // Headers may hold a secret, so only the address of the configuration gets them.
      this.#client.send({ url: target, headers: { ...common, ...(target === url ? own : {}) }, signal });
    const request = async () => checked(await followRedirects(url, send));
    // Between two attempts there is only a timer, which would let the program end.
    using _hold = holdProcess();
    return (await repeatRequest(nameOf(source), request, { signal, log: this.#options.log })).chunks();
  }
}

/** Returns a response with content, which is empty for 204. Answers below 500 are final. */
function checked(response: HttpResponse): HttpResponse {
  if (response.status === 200 || response.status === 204) return response;
  response.body.destroy();
  const problem = `${response.origin} answers ${response.status}`;
  throw response.status >= 500 ? new PassingFault(problem) : new ContentError(problem);
}

/** Returns an address for messages, without what may be secret in it. */
export const nameOf = (source: string): string =>
  source.startsWith("data:") ? "embedded content" : source.replace(/\/\/[^/@]*@/, "//").replace(/[?#].*$/s, "");
