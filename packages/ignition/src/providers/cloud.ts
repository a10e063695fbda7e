import { HttpClient, type HttpRequest, type HttpResponse } from "@keelson/host/http";
import { readAll } from "@keelson/host/read-all";
import type { Cloud } from "../core/clouds.ts";
import { PassingFault, repeatRequest } from "../repeat.ts";
import { SourceError } from "./found.ts";
import type { Search } from "./search.ts";

const BYTES_MAX = 16 * 1024 * 1024;
const ANSWER_MS = 10_000;

/** A request to a metadata service. */
export interface MetadataRequest extends Pick<HttpRequest, "method" | "body"> {
  readonly path: string;
  readonly headers?: Readonly<Record<string, string>>;
}

/** The metadata service of a cloud. Requests are repeated until it answers. */
export class MetadataService implements Disposable {
  readonly what: string;
  readonly #cloud: Cloud;
  readonly #addresses: readonly string[];
  #failures = 0;
  // The service belongs to the host of this machine: no proxy leads to it.
  readonly #client = new HttpClient({ idleMs: ANSWER_MS, env: {} });
  #headers: Readonly<Record<string, string>> | undefined;

  /** @param addresses such as `http://[fd00::1]`. When one is unreachable, the next one is tried */
  constructor(cloud: Cloud, ...addresses: readonly string[]) {
    this.what = `the metadata service of ${cloud.name}`;
    this.#cloud = cloud;
    this.#addresses = addresses;
  }

  /** Returns the configuration that was given when the machine was created; undefined if there is none. */
  async userData(search: Search): Promise<Uint8Array | undefined> {
    const body = await this.ask({ path: this.#cloud.path }, search);
    const decoded = this.#cloud.isBase64 === true && body !== undefined ? Buffer.from(body.toString(), "base64") : body;
    return decoded?.length === 0 ? undefined : decoded;
  }

  /** Returns the body of the answer; undefined if the path has nothing. */
  async ask(request: MetadataRequest, search: Search): Promise<Buffer | undefined> {
    const { token, headers } = this.#cloud;
    search.status = `waiting for ${this.what}`;
    if (this.#headers === undefined) {
      const secret = token && (await this.#send({ ...token, method: "PUT" }, search));
      this.#headers = { ...headers, ...(token && secret && { [token.header]: secret.toString() }) };
    }
    return await this.#send({ ...request, headers: { ...this.#headers, ...request.headers } }, search);
  }

  async #send(request: MetadataRequest, search: Search): Promise<Buffer | undefined> {
    const { signal } = search;
    const send = async () => {
      const url = new URL(request.path, this.#addresses[this.#failures % this.#addresses.length]);
      const response = await this.#client.send({ ...request, url, signal }).catch((error: unknown) => {
        this.#failures++;
        throw error;
      });
      return await bodyOf(this.#cloud, response, url);
    };
    return await repeatRequest(this.what, send, { signal, log: (message) => void (search.status = message) });
  }

  [Symbol.dispose](): void {
    this.#client[Symbol.dispose]();
  }
}

async function bodyOf(cloud: Cloud, response: HttpResponse, url: URL): Promise<Buffer | undefined> {
  const { status, body } = response;
  // A slow service is better than none: only a pause ends the attempt, not a low speed.
  const content = await readAll(body, BYTES_MAX).catch((cause: unknown) => {
    throw new PassingFault("the answer broke off", {}, { cause });
  });
  if (status >= 500 || status === 408 || status === 429 || cloud.repeated?.includes(status) === true)
    throw new PassingFault(`status ${status}`);
  if (status === 404 || status === 204) return undefined;
  if (status !== 200) throw new SourceError(`${cloud.name}: ${url.href} answers ${status}`);
  if (content === undefined) throw new SourceError(`${cloud.name}: the configuration has more than 16 MiB`);
  return content;
}
