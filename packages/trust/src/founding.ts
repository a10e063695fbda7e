import { createHmac, createPrivateKey, X509Certificate } from "node:crypto";
import { parseJsonObject } from "@keelson/types";
import type { TrustAgent } from "./agent.ts";
import { keyIdOf } from "./certificates/keys.ts";
import { TrustError } from "./core/errors.ts";
import { isName, type KeyId } from "./core/ids.ts";
import type { Machine } from "./core/machine/model.ts";
import { whyNotFounded } from "./core/machine/step.ts";
import { FIRST_TOKEN } from "./core/token.ts";

/**
 * Returns the proof that the machine with this key has the secret of the first machine's settings. The operator compares it with the key that the TLS
 * connection shows, so a relay in between is noticed before anything is sent.
 */
export function firstProof(secret: string, machine: KeyId): string {
  return createHmac("sha256", secret).update(`first machine ${machine}`).digest("base64url");
}

/** Returns the proof of a machine that waits for its cluster, or undefined if it does not. */
export function proofOfFirst({ memory, settings: { token } }: Machine): string | undefined {
  const isWaiting = token?.id === FIRST_TOKEN && memory.authorities === undefined;
  return isWaiting ? firstProof(token.secret, memory.id) : undefined;
}

/**
 * Takes the authority with its key from the operator, whose certificate proves his key. Resolves when the disk has them. `body` is JSON with `certificate`, `key`, and the
 * operator's `name` and time, `nowMs`. @throws TrustError if the settings name another authority, or the machine has a cluster already
 */
export async function found(agent: TrustAgent, operator: X509Certificate, body: string): Promise<void> {
  const { certificate, key, name, nowMs } = parseJsonObject(body) ?? {};
  if (typeof certificate !== "string" || typeof key !== "string" || !isName(name)) {
    throw new TrustError("ERR_REFUSED", "the request needs certificate, key and name");
  }
  let id: KeyId;
  try {
    const authority = new X509Certificate(certificate);
    if (!authority.checkPrivateKey(createPrivateKey(key))) throw new Error("the key belongs to another certificate");
    id = keyIdOf(authority.publicKey);
  } catch (cause) {
    throw new TrustError("ERR_REFUSED", "this is no authority with its key", { cause });
  }
  const problem = whyNotFounded(agent.machine, id);
  if (problem !== undefined) throw new TrustError("ERR_REFUSED", problem);
  const founder = { id: keyIdOf(operator.publicKey), name };
  await agent.dispatch({
    type: "founded",
    authority: { id, certificate, key },
    founder,
    nowMs: typeof nowMs === "number" ? nowMs : undefined,
  });
}
