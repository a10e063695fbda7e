import { once } from "node:events";
import { connect } from "node:net";
import { pipeline } from "node:stream/promises";
import { ApiError } from "@keelson/fleet";
import { isMachineRole } from "@keelson/trust";
import type { Handlers } from "./call.ts";

const CONNECT_MS = 5_000;
/** The first byte of a TLS handshake. */
const HANDSHAKE = 0x16;

/** Machines report their own addresses, so a caller must not be able to send a plain request to whatever listens there. */
async function* requireTls(input: AsyncIterable<Uint8Array>): AsyncIterable<Uint8Array> {
  let first: number | undefined;
  for await (const chunk of input) {
    first ??= chunk[0];
    if (first !== undefined && first !== HANDSHAKE) throw new ApiError(400, "only TLS is relayed");
    yield chunk;
  }
}

/** Passes a connection on to another machine, which checks the caller's certificate itself. */
export const RELAY: Handlers<"relay"> = {
  async *relay({ agent, input, signal }, { key }) {
    const { view } = agent.machine;
    const [record, address] = [view?.keys.get(key), view?.seen.get(key)?.address];
    if (record === undefined || !isMachineRole(record.role) || record.revokedMs !== undefined || address === undefined)
      throw new ApiError(404, "this server knows no address of that machine");
    const socket = connect({ ...address, signal, noDelay: true, keepAlive: true }).on("error", () => {});
    try {
      await once(socket, "connect", { signal: AbortSignal.timeout(CONNECT_MS) });
      yield { data: "" };
      pipeline(requireTls(input), socket).catch(() => {});
      for await (const chunk of socket) yield { data: chunk.toString("base64") };
    } catch (cause) {
      throw new ApiError(503, `no connection to ${record.name}`, { cause });
    } finally {
      socket.destroy();
    }
  },
};
