import type { ApiTls } from "@keelson/fleet";
import { connectTls, PlainClients, TlsFiles, TlsListener } from "@keelson/tls";
import { filesOf, type PlaintextPolicy, type State } from "@keelson/trust";
import type { Logger } from "@keelson/types";

/** The TLS of fleetd's port. It takes any certificate, since machines without a valid one have to get one here; each call then asks who the client is. */
export class MachineTls implements ApiTls {
  readonly onPlain: ApiTls["onPlain"];
  readonly #files: TlsFiles;
  readonly #logger: Logger;
  #texts: Readonly<Record<string, string | undefined>> = {};

  constructor(state: State, plaintext: PlaintextPolicy, logger: Logger) {
    this.use(state);
    const settings = {
      certFile: "machine",
      keyFile: "machine",
      trustedCaFile: "caBundle",
      revokedKeysFile: "revoked",
    };
    this.#files = new TlsFiles("server", settings, {}, logger, (name) => Buffer.from(this.#texts[name] ?? ""));
    this.#logger = logger;
    this.onPlain = new PlainClients("client", logger, plaintext.admit).add;
  }

  /** Brings a certificate, CAs and revoked keys into force. */
  use(state: State): void {
    const files = filesOf(state);
    // Before it has joined, and after its removal, the machine trusts only its own key, which has no role.
    this.#texts = state.own === undefined ? { ...files, caBundle: files.machine } : files;
  }

  readonly serve: ApiTls["serve"] = (accept) => {
    const options = { protocols: ["http/1.1"], endpoint: "client", admitsStrangers: true } as const;
    return new TlsListener({ ...options, files: this.#files, logger: this.#logger }, accept);
  };

  readonly connect: ApiTls["connect"] = (to) => connectTls(to, this.#files);
}
