import { X509Certificate } from "node:crypto";
import { readFileSync } from "node:fs";
import type { EtcdClientOptions } from "@keelson/etcd-client";
import { commonName } from "@keelson/tls";
import { CoreError } from "@keelson/types";

/** The proxy has rights of its own, with which its clients would act. */
export class ProxyRightsError extends CoreError<"ERR_PROXY_RIGHTS"> {
  readonly code = "ERR_PROXY_RIGHTS";
}

/** Returns the common name of a PEM certificate; empty if it has none. @throws {Error} when it is not a certificate */
export function commonNameOf(certificate: string | Uint8Array): string {
  return commonName(new X509Certificate(certificate));
}

/**
 * Checks that the proxy has no user: neither credentials nor a client certificate with a common name, which members
 * accept as a login (`--client-cert-auth`). Every client without a token would act as that user.
 * @throws {ProxyRightsError}
 */
export function refuseOwnRights({ tls, credentials }: Pick<EtcdClientOptions, "tls" | "credentials">): void {
  if (credentials !== undefined)
    throw new ProxyRightsError("the proxy has credentials, which all its clients would use");
  const certificate = tls?.cert ?? (tls?.certFile === undefined ? undefined : readFileSync(tls.certFile));
  const name = certificate === undefined ? "" : commonNameOf(certificate);
  if (name !== "") throw new ProxyRightsError(`cert has non empty Common Name (${name})`);
}
