// For the program etcd, which needs nothing else of this package.
import type { X509Certificate } from "node:crypto";
import { dirname, join } from "node:path";
import { replaceFileSync } from "@keelson/host/files";
import type { TlsSettings } from "@keelson/tls";
import type { Logger } from "@keelson/types";
import { type EtcdNeed, whyForbiddenInEtcd } from "./core/etcd-rights.ts";
import { SERVER_ORGANIZATION } from "./core/released.ts";
import { whyForbidden } from "./core/roles.ts";
import { FILES } from "./files.ts";
import { identityOf } from "./identity.ts";
import { type PlainClient, PlaintextPolicy } from "./plaintext-policy.ts";

/**
 * Returns the options of an etcd member of a cluster with mTLS: only servers are peers, and clients may do what their role allows.
 * @param directory where fleetd keeps the member's certificate, the CAs and the revoked keys
 * @param socket the member's socket, beside which it lists its clients without TLS
 */
export function mtlsMember(directory: string, socket: string, logger: Logger) {
  const own = join(directory, FILES.machine);
  const clientTls: TlsSettings = {
    certFile: own,
    keyFile: own,
    trustedCaFile: join(directory, FILES.caBundle),
    revokedKeysFile: join(directory, FILES.revoked),
    clientCertAuth: true,
  };
  // The role says that a peer is one. Its address may have changed, or be translated.
  const peerTls: TlsSettings = {
    ...clientTls,
    allowedOrganizations: [SERVER_ORGANIZATION],
    skipClientSanVerification: true,
  };
  const plaintext = new PlaintextPolicy(join(directory, FILES.tlsMode), logger, (clients) =>
    report(socket, clients, logger),
  );
  return { clientTls, peerTls, tlsPolicy: { optional: true, onPlain: plaintext.admit }, guard };
}

/** Returns the rights of a client. */
export function guard(certificate: X509Certificate): "all" | ((need: EtcdNeed) => string | undefined) {
  const who = identityOf(certificate);
  if (who === undefined) return () => "the certificate names no role";
  return whyForbidden(who, "etcd-write") === undefined ? "all" : (need) => whyForbiddenInEtcd(who, need);
}

function report(socket: string, clients: readonly PlainClient[], logger: Logger): void {
  if (socket === "") return;
  try {
    replaceFileSync(join(dirname(socket), FILES.plainClients), JSON.stringify(clients), { durable: false });
  } catch (error) {
    logger.debug("cannot list the clients without TLS", { error });
  }
}
