import type { Socket } from "node:net";
import type { SecureVersion } from "node:tls";
import { TlsConfigError } from "./errors.ts";

/** TLS of client or peer URLs (upstream: client/pkg/transport TLSInfo). Files are PEM and re-read when they change. */
export interface TlsSettings {
  /** Certificate of this server, followed by those of intermediate CAs. */
  readonly certFile: string;
  /** Private key of `certFile`, without a passphrase. */
  readonly keyFile: string;
  /** Certificate and key for outgoing connections. Default `certFile` and `keyFile`. */
  readonly clientCertFile?: string;
  /** Private key of `clientCertFile`. */
  readonly clientKeyFile?: string;
  /** Certificates of the trusted CAs. If set, clients must present a certificate. */
  readonly trustedCaFile?: string;
  /**
   * Whether clients must present a certificate, which without `trustedCaFile` has to be signed by a public CA. While authentication is on, its
   * common name is the user. Without this setting it is ignored.
   */
  readonly clientCertAuth?: boolean;
  /** Revoked certificates (a CRL), PEM or DER. */
  readonly crlFile?: string;
  /** Revoked keys, whatever certificate they have: a line for each, with the SHA-256 of its SubjectPublicKeyInfo in base64url. */
  readonly revokedKeysFile?: string;
  /** Allowed organizations (O) of the other side's certificate, of clients and of servers. */
  readonly allowedOrganizations?: readonly string[];
  /** Allowed common names of client certificates. */
  readonly allowedNames?: readonly string[];
  /** Allowed subject alternative names of client certificates. Excludes `allowedNames`. */
  readonly allowedHostnames?: readonly string[];
  /** Whether a peer may connect from an address that its certificate does not name. */
  readonly skipClientSanVerification?: boolean;
  /** Expected name in the certificates of other members, if it differs from the host in their URLs. */
  readonly serverName?: string;
}

/** Settings for client and peer URLs. */
export interface TlsPolicy {
  /** Default `TLSv1.2`. */
  readonly minVersion?: SecureVersion;
  /** Default `TLSv1.3`. */
  readonly maxVersion?: SecureVersion;
  /** Cipher suites of TLS 1.2, by their names in RFCs and Go. Those of TLS 1.3 are not configurable. */
  readonly cipherSuites?: readonly string[];
  /**
   * Whether each port serves clients with and without TLS, whatever the scheme of its URL, for the time in which a cluster changes over. The files may be
   * missing at first. Default false.
   */
  readonly optional?: boolean;
  /** With `optional`: receives each TCP connection without TLS before it is served, and may destroy it. */
  readonly onPlain?: (socket: Socket) => void;
  /** Validity of self-signed certificates in years. Default 1. */
  readonly selfSignedYears?: number;
}

const TLS13_SUITES = ["TLS_AES_128_GCM_SHA256", "TLS_AES_256_GCM_SHA384", "TLS_CHACHA20_POLY1305_SHA256"];

/** Names of cipher suites in Go (crypto/tls) and in OpenSSL. */
const SUITES: Readonly<Record<string, string>> = {
  TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256: "ECDHE-ECDSA-AES128-GCM-SHA256",
  TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384: "ECDHE-ECDSA-AES256-GCM-SHA384",
  TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256: "ECDHE-ECDSA-CHACHA20-POLY1305",
  TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305: "ECDHE-ECDSA-CHACHA20-POLY1305",
  TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256: "ECDHE-RSA-AES128-GCM-SHA256",
  TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384: "ECDHE-RSA-AES256-GCM-SHA384",
  TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256: "ECDHE-RSA-CHACHA20-POLY1305",
  TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305: "ECDHE-RSA-CHACHA20-POLY1305",
  TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA: "ECDHE-ECDSA-AES128-SHA",
  TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA256: "ECDHE-ECDSA-AES128-SHA256",
  TLS_ECDHE_ECDSA_WITH_AES_256_CBC_SHA: "ECDHE-ECDSA-AES256-SHA",
  TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA: "ECDHE-RSA-AES128-SHA",
  TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA256: "ECDHE-RSA-AES128-SHA256",
  TLS_ECDHE_RSA_WITH_AES_256_CBC_SHA: "ECDHE-RSA-AES256-SHA",
  TLS_RSA_WITH_AES_128_GCM_SHA256: "AES128-GCM-SHA256",
  TLS_RSA_WITH_AES_256_GCM_SHA384: "AES256-GCM-SHA384",
  TLS_RSA_WITH_AES_128_CBC_SHA: "AES128-SHA",
  TLS_RSA_WITH_AES_128_CBC_SHA256: "AES128-SHA256",
  TLS_RSA_WITH_AES_256_CBC_SHA: "AES256-SHA",
  // Go still has these. OpenSSL's security level refuses them, so they are accepted without effect.
  TLS_RSA_WITH_3DES_EDE_CBC_SHA: "",
  TLS_ECDHE_RSA_WITH_3DES_EDE_CBC_SHA: "",
  TLS_RSA_WITH_RC4_128_SHA: "",
  TLS_ECDHE_RSA_WITH_RC4_128_SHA: "",
  TLS_ECDHE_ECDSA_WITH_RC4_128_SHA: "",
};

/** Returns OpenSSL's list of the suites, or undefined for its default. @throws TlsConfigError naming an unknown suite */
export function opensslCiphers(suites: readonly string[] = []): string | undefined {
  if (suites.length === 0) return undefined;
  const unknown = suites.find((name) => SUITES[name] === undefined && !TLS13_SUITES.includes(name));
  if (unknown !== undefined) throw new TlsConfigError(`unexpected TLS cipher suite ${JSON.stringify(unknown)}`);
  const chosen = suites.map((name) => SUITES[name] ?? "").filter((name) => name !== "");
  if (chosen.length === 0 && !suites.some((name) => TLS13_SUITES.includes(name))) {
    throw new TlsConfigError(`none of the cipher suites ${suites.join(", ")} is safe enough to be offered`);
  }
  return [...TLS13_SUITES, ...chosen].join(":");
}

/** Checks settings for contradictions. @throws TlsConfigError */
export function checkTlsSettings(settings: TlsSettings): void {
  const { certFile, keyFile, clientCertFile = "", clientKeyFile = "" } = settings;
  if (certFile === "" || keyFile === "") {
    throw new TlsConfigError(`KeyFile and CertFile must both be present[key: ${keyFile}, cert: ${certFile}]`);
  }
  if ((clientCertFile === "") !== (clientKeyFile === "")) {
    throw new TlsConfigError(
      `ClientKeyFile and ClientCertFile must both be present or both absent: key: ${clientKeyFile}, cert: ${clientCertFile}]`,
    );
  }
  const quoted = (names: readonly string[]) => `[${names.map((name) => JSON.stringify(name)).join(" ")}]`;
  const { allowedNames = [], allowedHostnames = [] } = settings;
  if (allowedNames.length > 0 && allowedHostnames.length > 0) {
    throw new TlsConfigError(
      `AllowedCNs and AllowedHostnames are mutually exclusive (cns=${quoted(allowedNames)}, hostnames=${quoted(allowedHostnames)})`,
    );
  }
}
