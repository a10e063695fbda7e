import { type Address, type Chain, foreign, keyIdOf } from "@keelson/trust";
import type { CallResponse } from "./calls.ts";
import { Connection } from "./connection.ts";

const HELLO_MS = 10_000;

/** A machine that has not proved anything yet. */
export type Greeted = CallResponse<"hello"> & {
  readonly server: Address;
  readonly chain: Chain;
  readonly key: string;
  /** Reaches only the machine with this key. */
  readonly connection: Connection;
};

/** Asks whatever machine has an address what it waits for. @throws TrustError if it does not answer */
export async function greet(
  own: { readonly key: string; readonly certificate: string },
  server: Address,
  signal: AbortSignal,
): Promise<Greeted> {
  let first: Chain | undefined;
  const keyOf = ([{ x509 }]: Chain) => keyIdOf(x509.publicKey);
  const verify = (chain: Chain) => {
    first ??= chain;
    if (keyOf(chain) !== keyOf(first)) throw foreign(server, "has another key now");
  };
  const connection = new Connection({ server, cert: own.certificate, key: own.key, verify, signal });
  const { name, proof, problem } = await connection.call("hello", {}, HELLO_MS);
  if (first === undefined) throw foreign(server);
  return {
    ...(name === undefined ? {} : { name }),
    proof,
    problem,
    server,
    chain: first,
    key: keyOf(first),
    connection,
  };
}
