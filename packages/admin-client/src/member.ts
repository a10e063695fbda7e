import { readAll } from "@keelson/host/read-all";
import { type Chain, foreign, type KeyId, keyIdOf, post, TrustError } from "@keelson/trust";
import { isJsonObject, type JsonObject, parseJsonObject } from "@keelson/types";
import { ETCD_PORT } from "./places.ts";
import type { Profile } from "./profile.ts";

const CALL_MS = 10_000;
const ANSWER_BYTES_MAX = 1 << 16;

/** What an etcd member says about itself. */
export interface MemberAnswer {
  /** Revision of the last write that it has applied. */
  readonly revision: number;
  /** Whether it has served a linearizable read. */
  readonly hasQuorum: boolean;
}

/** Asks an etcd member by its JSON gateway. It must prove the key of its machine. Returns undefined if it does not answer. */
export async function askMember(
  own: Pick<Profile, "key" | "certificate">,
  host: string,
  key: KeyId,
  signal: AbortSignal,
): Promise<MemberAnswer | undefined> {
  const server = { host, port: ETCD_PORT };
  const ask = async (path: string, request: JsonObject): Promise<JsonObject | undefined> => {
    const bodyFor = ([{ x509 }]: Chain) => {
      if (keyIdOf(x509.publicKey) !== key) throw foreign(server);
      return JSON.stringify(request);
    };
    const limit = AbortSignal.any([signal, AbortSignal.timeout(CALL_MS)]);
    const call = { server, path, cert: own.certificate, key: own.key, bodyFor, connectMs: CALL_MS, signal: limit };
    const response = await post(call).catch((error: unknown) => {
      if (!(error instanceof TrustError) || signal.aborted) throw error;
    });
    const text = response && (await readAll(response, ANSWER_BYTES_MAX))?.toString();
    return response?.statusCode === 200 ? parseJsonObject(text ?? "") : undefined;
  };
  const [status, read] = await Promise.all([
    ask("/v3/maintenance/status", {}),
    ask("/v3/kv/range", { key: Buffer.from("health").toString("base64") }),
  ]);
  const header = (status ?? read)?.["header"];
  return isJsonObject(header) ? { revision: Number(header["revision"]), hasQuorum: read !== undefined } : undefined;
}
