import { HttpClient } from "@keelson/host/http";
import { readAll } from "@keelson/host/read-all";
import type { Keyring } from "@keelson/service-records";
import { decrypt } from "@keelson/service-records";
import { Address, type Receiver } from "@keelson/service-records/schemas";
import { parseRetryAfter } from "@keelson/types";
import type { Failure } from "./core/outbox.ts";
import { formatCall, type Item } from "./formats.ts";

/** Shorter than the time for which `fleetctl notify test` waits. */
const TIMEOUT_MS = 8_000;
const ANSWER_BYTES_MAX = 100;

/** Returns the URL and the token of a receiver, or undefined if this machine lacks their key. */
export async function readAddress(keyring: Keyring, { sealed }: Receiver): Promise<Address | undefined> {
  const key = (await keyring.keys()).find(({ id }) => id === sealed.keyId);
  return key && Address.parse(JSON.parse((await decrypt(sealed.file, key)).toString()));
}

/** Calls a receiver once, and returns why that has failed. Never rejects. */
export async function callReceiver(
  keyring: Keyring,
  receiver: Receiver,
  items: readonly Item[],
  stop: AbortSignal,
): Promise<Failure | undefined> {
  const late = AbortSignal.timeout(TIMEOUT_MS);
  try {
    const address = await readAddress(keyring, receiver);
    if (address === undefined) return { error: "its URL is encrypted with a lost cluster key" };
    const call = formatCall(receiver, items);
    using client = new HttpClient({ keepAlive: false });
    const { status, headers, body } = await client.send({
      ...call,
      url: new URL(address.url),
      headers: { ...call.headers, ...(address.token && { Authorization: `Bearer ${address.token}` }) },
      signal: AbortSignal.any([stop, late]),
    });
    if (status >= 200 && status < 300) return receiver.type === "heartbeat" ? await checkPing(body) : undefined;
    // A redirect could take the token to another host, and the body of an error often quotes the URL.
    const error = `it answers with status ${status}${status < 400 ? ", and redirects are not followed" : ""}`;
    return { error, retryAfterMs: parseRetryAfter(headers["retry-after"] ?? "", Date.now()) };
  } catch (error) {
    if (late.aborted) return { error: `it does not answer within ${TIMEOUT_MS / 1_000} seconds` };
    return { error: `the connection fails with ${findCode(error) ?? "an unknown error"}` };
  }
}

/** Healthchecks.io answers with status 200 even if it has not counted a ping. */
async function checkPing(body: AsyncIterable<Uint8Array>): Promise<Failure | undefined> {
  const answer = (await readAll(body, ANSWER_BYTES_MAX))?.toString().trim();
  if (answer === "OK (not found)") return { error: "it answers that it does not know this check" };
  if (answer === "OK (rate limited)") return { error: "it ignores the ping, because it gets too many" };
  return undefined;
}

/** Returns the code of the innermost cause. Its message would name the host, which is the secret part of some URLs. */
function findCode(error: unknown): string | undefined {
  if (!(error instanceof Error)) return undefined;
  return findCode(error.cause) ?? ("code" in error && typeof error.code === "string" ? error.code : undefined);
}
