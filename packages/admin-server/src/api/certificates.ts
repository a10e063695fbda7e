import type { X509Certificate } from "node:crypto";
import { ApiError, type ApiRequest } from "@keelson/fleet";
import { readAll } from "@keelson/host/read-all";
import type { RefusalLog } from "@keelson/tls/internal";
import { handleCertificate, hashOf, keyIdOf, parseReleased, REQUEST_BYTES_MAX } from "@keelson/trust";
import { isJsonObject, parseJsonObject } from "@keelson/types";
import type { Parts } from "./call.ts";

/** Maximum number of running requests with a key and a token that this machine has not heard of. Each reads the records from etcd. */
const DOUBTFUL_MAX = 2;

/** Serves the call for joining, renewing and logging in. A client that guesses tokens delays nobody who has one. */
export class CertificateCalls {
  readonly #parts: Parts;
  readonly #refusals: RefusalLog;
  #doubtful = 0;

  constructor(parts: Parts, refusals: RefusalLog) {
    this.#parts = parts;
    this.#refusals = refusals;
  }

  /** @throws ApiError */
  async serve(
    { raw, response }: Pick<ApiRequest, "raw" | "response">,
    certificate: X509Certificate | undefined,
  ): Promise<void> {
    const { remoteAddress = "" } = raw.socket;
    const body = (await readAll(raw, REQUEST_BYTES_MAX))?.toString();
    if (body === undefined) throw new ApiError(413, `the request is larger than ${REQUEST_BYTES_MAX} bytes`);
    const { state } = this.#parts.agent.machine;
    if (state.role !== "server" || state.own === undefined)
      throw new ApiError(503, "this machine issues no certificates");
    const cost = this.#isKnown(certificate, body) ? 0 : 1;
    if (this.#doubtful + cost > DOUBTFUL_MAX) throw new ApiError(429, "too many requests with unknown keys; try again");
    this.#doubtful += cost;
    try {
      const answer = await handleCertificate(this.#parts, state, { certificate, remoteAddress, body });
      const { kind, name, role, message: reason } = parseReleased(answer.body) ?? {};
      if (kind === "certificate") this.#parts.logger.info("issued a certificate", { name, role, to: remoteAddress });
      else
        this.#refusals.warn(`${remoteAddress} ${String(reason)}`, { from: remoteAddress, call: "certificate", reason });
      response.writeHead(answer.status, { "Content-Type": "application/json" }).end(answer.body);
    } finally {
      this.#doubtful -= cost;
    }
  }

  #isKnown(certificate: X509Certificate | undefined, body: string): boolean {
    const { view } = this.#parts.agent.machine;
    const token = parseJsonObject(body)?.["token"];
    const record = certificate && view?.keys.get(keyIdOf(certificate.publicKey));
    if (record !== undefined) return record.revokedMs === undefined;
    return isJsonObject(token) && view?.tokens.get(String(token["id"]))?.hash === hashOf(String(token["secret"]));
  }
}
