import { verify } from "node:crypto";
import { join } from "node:path";
import { makeDirectories, replaceFile } from "@keelson/host/files";
import { requestText } from "@keelson/host/http";
import { readOptional } from "@keelson/host/optional";
import { parsePublicKey } from "@keelson/ostree/internal/keys";
import { type Clock, parseJsonObject } from "@keelson/types";
import type { Graph } from "../core/graph-node.ts";
import { RELEASES_BYTES_MAX } from "../core/limits.ts";
import { parseReleases, releasesFileName, type StreamReleases, signatureFileName } from "../core/release.ts";
import { checkGraph, fixesOf, type Running, whyRefused } from "../core/signed.ts";
import { ServerAnswerError, ServerUnreachableError } from "../errors.ts";
import type { GraphClient, GraphQuery, ReleaseFacts } from "../ports.ts";

const TIMEOUT_MS = 120_000;
const SIGNATURES_BYTES_MAX = 8_192;

/** Options of {@link SignedGraphClient}. */
export interface SignedGraphOptions {
  /** URL of the update server. */
  readonly baseUrl: string;
  readonly stream: string;
  /** Returns the trusted public keys. */
  readonly keys: () => Promise<readonly string[]>;
  /** Directory for the last accepted metadata of each stream. */
  readonly directory: string;
  readonly clock: Pick<Clock, "wallMs">;
}

/** The two files of a stream. */
interface Signed {
  readonly text: string;
  readonly signatures: string;
}

/** Restricts the graphs of an update server to what the signed metadata of the stream offers. */
export class SignedGraphClient implements GraphClient {
  readonly #graphs: GraphClient;
  readonly #options: SignedGraphOptions;
  /** The metadata with the highest serial so far. */
  #accepted: { readonly stream: StreamReleases; readonly signatures: string } | undefined;
  /** Ends with the last check. Of two at once, the slower one could look like a replay. */
  #turn: Promise<unknown> = Promise.resolve();
  #running: Running | undefined;
  #problem: string | undefined;

  constructor(graphs: GraphClient, options: SignedGraphOptions) {
    this.#graphs = graphs;
    this.#options = options;
  }

  fetch(query: GraphQuery, signal: AbortSignal): Promise<Graph> {
    const checked = this.#turn.then(() => this.#check(query, signal));
    this.#turn = Promise.allSettled([checked]);
    return checked;
  }

  release(): ReleaseFacts {
    const [stream, running] = [this.#accepted?.stream, this.#running];
    return {
      publishedAt: stream?.releases.find(({ commit }) => commit === running?.commit)?.timestamp,
      expires: stream?.expires,
      fixes: stream && running && fixesOf(stream, running),
      problem: this.#problem,
    };
  }

  async #check(query: GraphQuery, signal: AbortSignal): Promise<Graph> {
    const running = {
      commit: query.osChecksum,
      architecture: query.basearch,
      version: query.osVersion,
      nodeId: query.nodeUuid,
      wariness: query.rolloutWariness,
    };
    this.#running = running;
    if (this.#accepted === undefined) await this.#load();
    const graph = await this.#graphs.fetch(query, signal);
    // A publication between the requests for the two files makes them differ.
    const refusal = (await this.#refresh(signal)) && (await this.#refresh(signal));
    if (refusal !== undefined) {
      this.#problem = `refused the release metadata: ${refusal}`;
      throw new ServerAnswerError(this.#problem, "invalid_metadata");
    }
    const checked =
      this.#accepted === undefined
        ? {
            graph,
            problem: "the update server has no signed metadata; to accept that, set updates.verify_metadata = false",
          }
        : checkGraph(graph, this.#accepted.stream, running, this.#options.clock.wallMs() / 1_000);
    this.#problem = checked.problem;
    return checked.graph;
  }

  /** Accepts the server's metadata, or returns why not. Other Cincinnati servers have none. */
  async #refresh(signal: AbortSignal): Promise<string | undefined> {
    const { stream: name, directory } = this.#options;
    const signatures = await this.#get(signatureFileName(name), SIGNATURES_BYTES_MAX, signal);
    if (signatures === undefined && this.#accepted === undefined) return undefined;
    // One signature stands for one content. During a publication the file has those of two.
    if (signatures === this.#accepted?.signatures && !signatures?.trim().includes("\n")) return undefined;
    const text = await this.#get(releasesFileName(name), RELEASES_BYTES_MAX, signal);
    if (signatures === undefined || text === undefined) return "the server lacks it, or its signature";
    if (!(await this.#isSigned({ text, signatures }))) return "no trusted key has signed it";
    const stream = parseReleases(text);
    const refusal = whyRefused(name, stream, this.#accepted?.stream);
    if (refusal !== undefined) return refusal;
    await makeDirectories(directory, 0o700);
    await replaceFile(this.#path, JSON.stringify({ text, signatures }), { temporary: `${this.#path}.new` });
    this.#accepted = { stream, signatures };
    return undefined;
  }

  /** Reads the saved metadata. That of a key which is no longer trusted does not count, since an attacker with it could have chosen any serial. */
  async #load(): Promise<void> {
    const { text, signatures } = parseJsonObject((await readOptional(this.#path)) ?? "") ?? {};
    if (typeof text === "string" && typeof signatures === "string" && (await this.#isSigned({ text, signatures })))
      this.#accepted = { stream: parseReleases(text), signatures };
  }

  async #isSigned({ text, signatures }: Signed): Promise<boolean> {
    const keys = (await this.#options.keys()).map((key) => parsePublicKey(key).key);
    return signatures
      .trim()
      .split("\n")
      .some((line) => keys.some((key) => verify(null, Buffer.from(text), key, Buffer.from(line, "base64"))));
  }

  async #get(name: string, bytesMax: number, signal: AbortSignal): Promise<string | undefined> {
    const url = new URL(`${this.#options.baseUrl.replace(/\/+$/, "")}/releases/${name}`);
    const headers = { "Cache-Control": "no-cache" };
    const { status, body } = await requestText({ url, headers, timeoutMs: TIMEOUT_MS, bytesMax, signal }).catch(
      (cause: unknown) => {
        throw new ServerUnreachableError(`GET ${url.origin}${url.pathname}`, { url: url.origin }, { cause });
      },
    );
    if (status === 200) return body;
    // Object stores answer 403 for a missing file.
    if (status === 404 || status === 403) return undefined;
    throw new ServerAnswerError(`the update server answered ${status} for ${url.pathname}`, `http_${status}`);
  }

  get #path(): string {
    return join(this.#options.directory, releasesFileName(this.#options.stream));
  }
}
