// Reaches a machine through a server when this computer has no route to it. TLS is still between the two ends, so the server learns nothing.
import { once } from "node:events";
import { connect } from "node:net";
import { Duplex, PassThrough, Readable, Writable } from "node:stream";
import { setTimeout as sleep } from "node:timers/promises";
import { type Address, formatAddress, TrustError } from "@keelson/trust";

/** Head start of the direct connection. */
const HEAD_START_MS = 500;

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

async function openDirect({ host, port }: Address, signal: AbortSignal): Promise<Duplex> {
  const socket = connect({ host, port, signal });
  await once(socket, "connect");
  return socket;
}

/** Returns the first connection to a machine that opens, the direct or the relayed one. @throws TrustError */
export async function openTransport(
  machine: Address,
  relay: Relay,
  timeoutMs: number,
  signal: AbortSignal,
): Promise<Duplex> {
  const stops = [new AbortController(), new AbortController()] as const;
  const [ofDirect, ofRelay] = [AbortSignal.any([signal, stops[0].signal]), AbortSignal.any([signal, stops[1].signal])];
  const direct = openDirect(machine, ofDirect);
  const hasFailed = new Promise((resolve) => direct.catch(resolve));
  const relayed = Promise.race([hasFailed, sleep(HEAD_START_MS, undefined, { signal: ofRelay })]).then(() =>
    openRelayed(relay, ofRelay),
  );
  const timer = setTimeout(() => {
    for (const stop of stops) stop.abort(new Error(`no connection within ${timeoutMs / 1_000} s`));
  }, timeoutMs);
  try {
    const [winner, stream] = await Promise.any([direct, relayed].map(async (one, i) => [i, await one] as const));
    stops[1 - winner]?.abort();
    for (const one of [direct, relayed])
      one.then(
        (opened) => opened.on("error", () => {}),
        () => {},
      );
    return stream;
  } catch (error) {
    const [cause] = (error as AggregateError).errors;
    throw new TrustError("ERR_NO_ANSWER", `no answer from ${formatAddress(machine)}`, { cause: cause.cause ?? cause });
  } finally {
    clearTimeout(timer);
  }
}
