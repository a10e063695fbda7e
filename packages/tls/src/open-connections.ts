import { setImmediate } from "node:timers/promises";
import type { TLSSocket } from "node:tls";
import { formatErrorChain, type Logger } from "@keelson/types";
import { revocationOf } from "./client-certificate.ts";
import type { TlsMaterial, Verifier } from "./material.ts";
import { sentBy } from "./peer.ts";
import { remoteAddressOf } from "./remote-address.ts";
import { CertificateError } from "./x509/verify.ts";

/** Interval at which the files are re-read while connections are open. */
const CHECK_MS = 2_000;

/**
 * Event of a connection that closes a second later, because its CA is no longer trusted. Its listeners send no new requests on it, so that none fails when the other side has a new
 * certificate already. A revoked certificate closes its connection at once.
 */
export const RETIRE = "retire";
const RETIRE_MS = 1_000;

interface Verified {
  readonly verifier: Verifier;
  readonly sinceMs: number;
  /** What the last verdict is based on. */
  material: TlsMaterial;
}

/**
 * The connections whose other side has shown a certificate. Closes them when a new CA file or revocation list no longer allows that certificate.
 * Reads the files instead of watching them: a watch misses the change of a directory's symbolic link, by which Kubernetes replaces secrets, and changes on
 * network file systems.
 *
 * A certificate that expires does not end its connection, as in upstream's programs.
 */
export class OpenConnections {
  readonly #current: () => TlsMaterial;
  readonly #logger: Logger;
  readonly #open = new Map<TLSSocket, Verified>();
  #timer: NodeJS.Timeout | undefined;
  #isChecking = false;

  constructor(current: () => TlsMaterial, logger: Logger) {
    this.#current = current;
    this.#logger = logger;
  }

  /** Adds a connection that `verifier` has allowed with `material`. */
  add(socket: TLSSocket, material: TlsMaterial, verifier: Verifier): void {
    if (socket.destroyed) return;
    this.#open.set(socket, { verifier, material, sinceMs: Date.now() });
    socket.once("close", () => this.#remove(socket));
    this.#timer ??= setInterval(() => void this.#check(), CHECK_MS).unref();
  }

  #remove(socket: TLSSocket): void {
    this.#open.delete(socket);
    if (this.#open.size > 0) return;
    clearInterval(this.#timer);
    this.#timer = undefined;
  }

  async #check(): Promise<void> {
    if (this.#isChecking) return;
    this.#isChecking = true;
    const material = this.#current();
    for (const [socket, verified] of this.#open) {
      if (verified.material === material) continue;
      // Since the handshake, the certificate may have expired, and its CA may have been renewed.
      const problem =
        (await verdict(verified, material, Date.now())) && (await verdict(verified, material, verified.sinceMs));
      verified.material = material;
      if (problem !== undefined) this.#end(socket, problem, material);
      // Of thousands of connections, the signatures take seconds.
      await setImmediate();
    }
    this.#isChecking = false;
  }

  #end(socket: TLSSocket, problem: string, material: TlsMaterial): void {
    if (socket.destroyed) return;
    this.#logger.warn("closed a connection whose certificate is no longer allowed", {
      "remote-addr": remoteAddressOf(socket),
      error: problem,
    });
    // Without a listener, the error would end the process.
    const end = () => socket.destroy(socket.listenerCount("error") > 0 ? new CertificateError(problem) : undefined);
    const isRevoked = revocationOf(sentBy(socket) ?? [], material) !== undefined;
    if (!isRevoked && socket.emit(RETIRE)) setTimeout(end, RETIRE_MS).unref();
    else end();
  }
}

/** OpenSSL may fail to compare an unusual certificate, which must not end the process. */
async function verdict({ verifier }: Verified, material: TlsMaterial, nowMs: number): Promise<string | undefined> {
  try {
    return await verifier(material, nowMs);
  } catch (error) {
    return formatErrorChain(error);
  }
}
