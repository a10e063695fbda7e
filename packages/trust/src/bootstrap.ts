import { createHmac, createPrivateKey, X509Certificate } from "node:crypto";
import type { KeyPair } from "@keelson/tls/internal";
import type { TrustAgent } from "./agent.ts";
import { keyIdOf } from "./certificates/keys.ts";
import { TrustError } from "./core/errors.ts";
import { checkName, type KeyId } from "./core/ids.ts";
import type { Machine } from "./core/machine/model.ts";
import { whyNotBootstrapped } from "./core/machine/step.ts";
import { FIRST_TOKEN } from "./core/token.ts";

/**
 * Returns the proof that the machine with this key has the secret of the first machine's settings. The operator compares it with the key that the TLS
 * connection shows, so a relay in between is noticed before anything is sent.
 */
export function firstProof(secret: string, machine: KeyId): string {
  return createHmac("sha256", secret).update(`first machine ${machine}`).digest("base64url");
}

/** Returns the proof of a machine that waits for its cluster, or undefined if it does not. */
export function proofOfFirst({ state, settings: { token } }: Machine): string | undefined {
  const isWaiting = token?.id === FIRST_TOKEN && state.caBundle === undefined;
  return isWaiting ? firstProof(token.secret, state.id) : undefined;
}

/**
 * Takes the CA with its key from the first admin, whose key the certificate proves. Resolves when the disk has them.
 * @throws TrustError if the settings name another CA, or the machine has a cluster already
 */
export async function bootstrap(
  agent: TrustAgent,
  operator: X509Certificate,
  request: KeyPair & { readonly name: string; readonly nowMs?: number },
): Promise<void> {
  const { certificate, key, nowMs } = request;
  const name = checkName(request.name);
  let id: KeyId;
  try {
    const ca = new X509Certificate(certificate);
    if (!ca.checkPrivateKey(createPrivateKey(key))) throw new Error("the key belongs to another certificate");
    id = keyIdOf(ca.publicKey);
  } catch (cause) {
    throw new TrustError("ERR_REFUSED", "this is no CA with its key", { cause });
  }
  const problem = whyNotBootstrapped(agent.machine, id);
  if (problem !== undefined) throw new TrustError("ERR_REFUSED", problem);
  const firstAdmin = { id: keyIdOf(operator.publicKey), name };
  await agent.dispatch({
    type: "bootstrapped",
    ca: { id, certificate, key },
    firstAdmin,
    nowMs,
  });
}
