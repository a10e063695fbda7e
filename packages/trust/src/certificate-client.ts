import { networkInterfaces } from "node:os";
import { readAll } from "@keelson/host/read-all";
import { isJsonObject } from "@keelson/types";
import { keyIdOf } from "./certificates/keys.ts";
import { bareCertificate } from "./certificates/statements.ts";
import { type Chain, foreign, isSignedBy, post } from "./connection.ts";
import type { Answer } from "./core/answer.ts";
import { TrustError } from "./core/errors.ts";
import type { KeyId } from "./core/ids.ts";
import { parseReleased } from "./core/released.ts";
import { formatAddress } from "./core/token.ts";
import { identityOf } from "./identity.ts";
import type { CertificateClient, Question } from "./ports.ts";

/** The call for joining, renewing and logging in. */
export const CERTIFICATE_PATH = "/trust/v1/certificate";
const ANSWER_BYTES_MAX = 1 << 20;
const TIMEOUT_MS = 20_000;

/** Options of {@link HttpsCertificateClient}. */
export interface CertificateClientOptions {
  /** Whether a person asks, not a machine. */
  readonly isUser?: boolean;
  /** Keys of servers that count with any certificate, as after the compromise of a CA. */
  readonly serverKeys?: readonly KeyId[];
  readonly connectMs?: number;
}

/** Asks servers over HTTPS. Shows the caller's key by a certificate that may have expired, and verifies the server without looking at the clock. */
export class HttpsCertificateClient implements CertificateClient {
  readonly #options: CertificateClientOptions;

  constructor(options: CertificateClientOptions = {}) {
    this.#options = options;
  }

  async ask(question: Question, signal: AbortSignal): Promise<Answer> {
    const { server, state, machineId } = question;
    const { isUser = false, serverKeys = [], connectMs = TIMEOUT_MS } = this.#options;
    const response = await post({
      server,
      path: CERTIFICATE_PATH,
      cert: state.own?.certificate ?? bareCertificate(state.name || "user", state.key),
      key: state.key,
      from: ownAddresses().find((own) => own === question.host),
      connectMs,
      signal: AbortSignal.any([signal, AbortSignal.timeout(TIMEOUT_MS)]),
      bodyFor: (chain) => {
        const { id, secret } = (proofOf(chain, question, serverKeys) === "token" && question.token) || {};
        const token = id === undefined ? undefined : { id, secret };
        return JSON.stringify({ name: state.name, isMachine: !isUser, machineId, token });
      },
    });
    const text = await readAll(response, ANSWER_BYTES_MAX).catch(() => undefined);
    const answer = parseReleased(text?.toString() ?? "");
    if (isJsonObject(answer) && typeof answer["kind"] === "string") return answer as unknown as Answer;
    throw new TrustError("ERR_NO_ANSWER", `${formatAddress(server)} did not answer as a machine of a cluster does`);
  }
}

function ownAddresses(): string[] {
  return Object.values(networkInterfaces()).flatMap((all = []) => all.map(({ address }) => address));
}

/** Returns by what the server has proved to be a server of the cluster. Any server may answer, at any address. @throws TrustError if it has not */
function proofOf(
  chain: Chain,
  { server, trusted, token, state }: Question,
  serverKeys: readonly KeyId[],
): "token" | "known" {
  const who = identityOf(chain[0].x509);
  if (who?.role !== "server" || state.revoked.includes(who.key)) throw foreign(server);
  const named = chain.filter(({ x509 }) => token !== undefined && keyIdOf(x509.publicKey) === token.ca);
  if (isSignedBy(chain, named.slice(-1))) return "token";
  if (serverKeys.includes(who.key) || isSignedBy(chain, trusted)) return "known";
  throw foreign(server);
}
