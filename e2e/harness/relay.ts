import { once } from "node:events";
import type { AddressInfo } from "node:net";
import { connect, createServer } from "node:tls";
import { type Address, bareCertificate, newPrivateKey } from "@keelson/trust";

/** A server on loopback that ends TLS with a key of its own, and passes everything on to a machine of the test. */
export interface Relay extends Disposable {
  readonly address: Address;
  /** What clients have sent. */
  seen(): string;
}

export async function startRelay(to: Address): Promise<Relay> {
  const key = newPrivateKey();
  const own = { key, cert: bareCertificate("m1", key) };
  let seen = "";
  const server = createServer(own, (client) => {
    const machine = connect({ ...to, ...own, rejectUnauthorized: false });
    client
      .on("data", (bytes) => (seen += bytes.toString()))
      .pipe(machine)
      .pipe(client);
    for (const side of [client, machine]) side.on("error", () => [client, machine].map((one) => one.destroy()));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const address = { host: "127.0.0.1", port: (server.address() as AddressInfo).port };
  return { address, seen: () => seen, [Symbol.dispose]: () => void server.close() };
}
