import type { SecureVersion } from "node:tls";
import type { EtcdOptions, TlsSettings } from "@keelson/etcd";
import { isTrue, listOf } from "./go-values.ts";
import { UsageError } from "./usage.ts";

type Get = (flag: string) => string;

const VERSIONS: Readonly<Record<string, SecureVersion>> = { "TLS1.2": "TLSv1.2", "TLS1.3": "TLSv1.3" };

/** Reads the flags about TLS. @throws UsageError with upstream's texts */
export function tlsOptions(get: Get): Pick<EtcdOptions, "clientTls" | "peerTls" | "tlsPolicy"> {
  const min = versionOf(get("tls-min-version"));
  const max = versionOf(get("tls-max-version"));
  if (min !== undefined && max !== undefined && min > max) {
    throw new UsageError(
      `min version (${get("tls-min-version")}) is greater than max version (${get("tls-max-version")})`,
      1,
    );
  }
  const cipherSuites = listOf(get("cipher-suites"));
  if (min === "TLSv1.3" && cipherSuites.length > 0) {
    throw new UsageError("cipher suites cannot be configured when only TLS1.3 is enabled", 1);
  }
  const clientTls = settingsOf("", get);
  const peerTls = settingsOf("peer-", get);
  const years = Number(get("self-signed-cert-validity"));
  if (!(years > 0) && (clientTls === "auto" || peerTls === "auto"))
    throw new UsageError("selfSignedCertValidity is invalid,it should be greater than 0", 1);
  const optional = isTrue(get("tls-optional"));
  if (optional && clientTls === undefined && peerTls === undefined) {
    throw new UsageError("--tls-optional needs --cert-file and --key-file, or --peer-cert-file and --peer-key-file", 1);
  }
  return {
    ...(clientTls === undefined ? {} : { clientTls }),
    ...(peerTls === undefined ? {} : { peerTls }),
    tlsPolicy: {
      cipherSuites,
      selfSignedYears: years,
      optional,
      minVersion: min,
      maxVersion: max,
    },
  };
}

/** Certificate files take precedence over self-signed certificates. */
function settingsOf(prefix: "" | "peer-", get: Get): TlsSettings | "auto" | undefined {
  const [certFile, keyFile] = [get(`${prefix}cert-file`), get(`${prefix}key-file`)];
  if (certFile === "" && keyFile === "") return isTrue(get(`${prefix}auto-tls`)) ? "auto" : undefined;
  const isPeer = prefix === "peer-";
  return {
    certFile,
    keyFile,
    clientCertAuth: isTrue(get(`${prefix}client-cert-auth`)),
    trustedCaFile: get(`${prefix}trusted-ca-file`),
    crlFile: get(isPeer ? "peer-crl-file" : "client-crl-file"),
    allowedNames: listOf(get(isPeer ? "peer-cert-allowed-cn" : "client-cert-allowed-cn")),
    allowedHostnames: listOf(get(isPeer ? "peer-cert-allowed-hostname" : "client-cert-allowed-hostname")),
    ...(isPeer
      ? {
          clientCertFile: get("peer-client-cert-file"),
          clientKeyFile: get("peer-client-key-file"),
          skipClientSanVerification: isTrue(get("peer-skip-client-san-verification")),
        }
      : {}),
  };
}

function versionOf(text: string): SecureVersion | undefined {
  if (text === "") return undefined;
  const version = VERSIONS[text];
  if (version !== undefined) return version;
  throw new UsageError(`unexpected TLS version ${JSON.stringify(text)} (must be one of: TLS1.2, TLS1.3)`, 1);
}
