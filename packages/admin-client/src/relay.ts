// Reaches a machine through a server when this computer has no route to it. TLS is still between the two ends, so the server learns nothing.
import type { IncomingMessage } from "node:http";
import { Duplex, PassThrough, Readable, Writable } from "node:stream";
import { setTimeout as sleep } from "node:timers/promises";
import { post } from "@keelson/trust";

/** Head start of the direct connection. */
const HEAD_START_MS = 500;

type Call = Parameters<typeof post>[0];

/** Makes the call `relay` to a server. */
export type Relay = (input: AsyncIterable<Uint8Array>, signal: AbortSignal) => AsyncGenerator<{ data: string }>;

async function openRelayed(relay: Relay, signal: AbortSignal): Promise<Duplex> {
  const writable = new PassThrough();
  const closed = new AbortController();
  const items = relay(writable, AbortSignal.any([signal, closed.signal]));
  await items.next();
  const readable = Readable.from(items).map(({ data }) => Buffer.from(data, "base64"));
  return Duplex.from({ readable: Readable.toWeb(readable), writable: Writable.toWeb(writable) }).on("close", () =>
    closed.abort(),
  );
}

/**
 * Makes a call directly and, if that fails or takes long, also through a server. The first attempt that completes its handshake sends the request, and
 * the other one is aborted, so the machine gets it only once.
 *
 * @throws TrustError
 */
export async function postWithRelay(call: Call, relay: Relay): Promise<IncomingMessage> {
  const stops = [new AbortController(), new AbortController()] as const;
  const [ofDirect, ofRelay] = [
    AbortSignal.any([call.signal, stops[0].signal]),
    AbortSignal.any([call.signal, stops[1].signal]),
  ];
  let winner: 0 | 1 | undefined;
  const claim =
    (index: 0 | 1): Call["bodyFor"] =>
    (chain) => {
      stops[index].signal.throwIfAborted();
      const body = call.bodyFor(chain);
      winner = index;
      stops[1 - index]?.abort();
      return body;
    };
  const direct = post({ ...call, signal: ofDirect, bodyFor: claim(0) });
  const tryRelay = async () => {
    await Promise.race([Promise.allSettled([direct]), sleep(HEAD_START_MS, undefined, { signal: ofRelay })]);
    ofRelay.throwIfAborted();
    const timer = setTimeout(() => stops[1].abort(), call.connectMs);
    const transport = await openRelayed(relay, ofRelay).finally(() => clearTimeout(timer));
    return await post({ ...call, transport, signal: ofRelay, bodyFor: claim(1) });
  };
  return await Promise.any([direct, tryRelay()]).catch(({ errors }: AggregateError) =>
    Promise.reject(errors[winner ?? 0]),
  );
}
