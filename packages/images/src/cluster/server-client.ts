import { readFile } from "node:fs/promises";
import { setTimeout as sleep } from "node:timers/promises";
import { discardBody, HttpClient, type HttpClientOptions } from "@keelson/host/http";
import type { Descriptor } from "@keelson/oci";
import { RegistryClient } from "../registry/client.ts";
import type { Endpoint } from "../registry/endpoint.ts";
import { RegistryError } from "../registry/errors.ts";
import { refusalOf } from "../registry/refusal.ts";
import { type ClusterTls, PROGRESS_HEADER } from "./sources.ts";

/** A server is given up when it is silent for `windowMs`, or transfers fewer than `bytesMin` in that time. */
export interface Pace {
  readonly windowMs: number;
  readonly bytesMin: number;
}

/** A server works, but does not keep the {@link Pace}. */
export class SlowServerError extends RegistryError {
  constructor(origin: string) {
    super("unreachable", `${origin} is too slow`);
  }
}

const POLL_MS = 100;

/** A client for a server of the cluster. It sends no registry credentials, uses no proxy, and gives up early, because there are other sources. */
export class ServerClient extends RegistryClient {
  readonly #transport: HttpClientOptions;
  readonly #pace: Pace;

  private constructor(transport: HttpClientOptions, pace: Pace) {
    super({ transport, retry: { retries: 0, delayMs: POLL_MS } });
    this.#transport = transport;
    this.#pace = pace;
  }

  static async open(tls: ClusterTls | undefined, pace: Pace): Promise<ServerClient> {
    const paths = [tls?.caFile, tls?.certFile, tls?.keyFile];
    const [ca, cert, key] = await Promise.all(paths.map(async (path) => path && (await readFile(path))));
    return new ServerClient({ ca, cert, key, env: {}, idleMs: pace.windowMs }, pace);
  }

  /** Waits until the server has an image, for as long as its download makes progress. @throws RegistryError, HttpError */
  async awaitImage({ origin, repository }: Endpoint, name: string, signal: AbortSignal | undefined): Promise<void> {
    using http = new HttpClient(this.#transport);
    const url = new URL(`/v2/${repository}/manifests/${name}`, origin);
    let mark: { atMs: number; bytes: number } | undefined;
    for (;;) {
      const response = await http.send({ url, signal });
      const bytes = Number(response.headers[PROGRESS_HEADER]);
      if (response.status !== 200 && Number.isNaN(bytes)) throw await refusalOf(`${origin}: ${repository}`, response);
      discardBody(response);
      if (response.status === 200) return;
      const atMs = performance.now();
      if (mark === undefined || bytes - mark.bytes >= this.#pace.bytesMin) mark = { atMs, bytes };
      if (atMs - mark.atMs > this.#pace.windowMs)
        throw bytes > mark.bytes
          ? new SlowServerError(origin)
          : new RegistryError("unreachable", `${origin} makes no progress with its download`);
      await sleep(POLL_MS, undefined, { signal });
    }
  }

  override async *readBlob(endpoint: Endpoint, blob: Descriptor, signal?: AbortSignal): AsyncIterable<Uint8Array> {
    let [bytes, waitedMs, askedMs] = [0, 0, performance.now()];
    for await (const chunk of super.readBlob(endpoint, blob, signal)) {
      // The time that the caller spends on a chunk is not the server's fault.
      waitedMs += performance.now() - askedMs;
      bytes += chunk.length;
      if (waitedMs > this.#pace.windowMs) throw new SlowServerError(endpoint.origin);
      if (bytes >= this.#pace.bytesMin) [bytes, waitedMs] = [0, 0];
      yield chunk;
      askedMs = performance.now();
    }
  }
}
