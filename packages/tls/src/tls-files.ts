import { createSecureContext } from "node:tls";
import type { Logger } from "@keelson/types";
import { SECURE_OPTIONS } from "./accept.ts";
import { checkKeyPair } from "./key-pair.ts";
import type { TlsMaterial, TlsSource } from "./material.ts";
import { OpenConnections } from "./open-connections.ts";
import { revokedSerials } from "./revocation.ts";
import { opensslCiphers, type TlsPolicy, type TlsSettings } from "./settings.ts";
import { trustOf } from "./trust.ts";
import { type ReadFile, WatchedFiles } from "./watched-files.ts";
import { TrustStore } from "./x509/trust-store.ts";

/** The certificate, key, CA and revocation files of an endpoint. Changed files are effective for the next connection. */
export class TlsFiles implements TlsSource {
  readonly settings: TlsSettings;
  readonly open: OpenConnections;
  readonly #files: WatchedFiles<TlsMaterial>;

  /** @param role whether the certificate is for a listener or for outgoing connections. @throws TlsConfigError */
  constructor(
    role: "server" | "client",
    settings: TlsSettings,
    policy: TlsPolicy,
    logger: Logger,
    readFile?: ReadFile,
  ) {
    const asClient = role === "client" && (settings.clientCertFile ?? "") !== "";
    const cert = asClient ? settings.clientCertFile : settings.certFile;
    const key = asClient ? settings.clientKeyFile : settings.keyFile;
    this.settings = settings;
    const { trustedCaFile = "", crlFile = "", revokedKeysFile = "" } = settings;
    const sets = [[cert ?? "", key ?? ""], [trustedCaFile], [crlFile], [revokedKeysFile]];
    const absent = policy.optional === true ? absentMaterial() : undefined;
    const read = (files: readonly Buffer[]) => load(files, sets.flat(), policy);
    this.#files = new WatchedFiles({ sets, logger, readFile, absent, load: read });
    this.open = new OpenConnections(() => this.current(), logger);
  }

  current(): TlsMaterial {
    return this.#files.current();
  }
}

/** Stands for files that do not exist yet: no handshake succeeds. */
function absentMaterial(): TlsMaterial {
  return { context: createSecureContext(), trust: new TrustStore([]), revoked: new Set(), isAbsent: true };
}

function load(files: readonly Buffer[], paths: readonly string[], policy: TlsPolicy): TlsMaterial {
  const [cert, key, ca, crl, keys] = files as [Buffer, Buffer, Buffer, Buffer, Buffer];
  checkKeyPair(cert, key);
  const ciphers = opensslCiphers(policy.cipherSuites);
  const { minVersion = "TLSv1.2", maxVersion } = policy;
  const hasCa = paths[2] !== "";
  return {
    trust: hasCa ? trustOf(ca, paths[2] as string) : undefined,
    revoked: paths[3] === "" ? new Set<bigint>() : revokedSerials(crl),
    revokedKeys: new Set(keys.toString().match(/\S+/g)),
    context: createSecureContext({
      cert,
      key,
      minVersion,
      ...(maxVersion === undefined ? {} : { maxVersion }),
      ...(ciphers === undefined ? {} : { ciphers }),
      // A server names these CAs to clients, which choose their certificate by them.
      ...(hasCa ? { ca } : {}),
      honorCipherOrder: true,
      secureOptions: SECURE_OPTIONS,
    }),
  };
}
