import { readFileSync } from "node:fs";
import type { Socket } from "node:net";
import { join } from "node:path";
import { type ConnectionOptions, checkServerIdentity, TLSSocket } from "node:tls";
import type { TlsServerFactory } from "@keelson/grpc";
import { parseHostUrl } from "@keelson/host/host-url";
import {
  checkTlsSettings,
  connectTls,
  makeSelfSigned,
  PlainClients,
  type ReadFile,
  selfSignedFiles,
  TlsConfigError,
  TlsFiles,
  TlsListener,
  type TlsPolicy,
  type TlsSettings,
  validity,
} from "@keelson/tls";
import type { Logger } from "@keelson/types";
import { ConfigError } from "../core/errors.ts";

/** TLS of client or peer connections: for the listeners, and for outgoing connections. @internal */
export interface EndpointTls {
  readonly serve: TlsServerFactory;
  /** Opens a connection to another member, with the current content of the files, and verifies that member. */
  readonly connect: (options: ConnectionOptions) => TLSSocket;
  /**
   * Returns options for `tls.connect`, with which OpenSSL verifies the member.
   * @deprecated use `connect`, which verifies as upstream does, and closes the connection when the certificate is revoked
   */
  readonly call: () => ConnectionOptions;
  /** The self-signed certificate of `auto`, PEM. */
  readonly generatedCertificate: string | undefined;
}

export interface EndpointTlsOptions {
  readonly endpoint: "client" | "peer";
  /** `auto` uses a self-signed certificate and accepts any certificate of other members. */
  readonly settings: TlsSettings | "auto" | undefined;
  readonly policy: TlsPolicy;
  readonly listenUrls: readonly string[];
  /** Directory for the certificate of `auto`. If undefined, it is kept in memory. */
  readonly dataDir: string | undefined;
  readonly logger: Logger;
}

/** Creates the TLS of an endpoint. Reads the files once, so that errors in them are reported before any port is open. @throws ConfigError @internal */
export function endpointTls(options: EndpointTlsOptions): EndpointTls | undefined {
  try {
    return createTls(options);
  } catch (error) {
    if (!(error instanceof TlsConfigError)) throw error;
    throw new ConfigError(error.message, error.details, { cause: error.cause });
  }
}

function createTls(options: EndpointTlsOptions): EndpointTls | undefined {
  const { endpoint, policy, logger } = options;
  const isAuto = options.settings === "auto";
  const { settings, read } =
    options.settings === "auto" ? generated(options) : { settings: options.settings, read: readFileSync };
  const secure = options.listenUrls.find((url) => /^(https|unixs):/.test(url));
  if (settings === undefined) {
    if (secure === undefined) return undefined;
    const prefix = endpoint === "peer" ? "peer-" : "";
    throw new ConfigError(
      `TLS key/cert (--${prefix}cert-file, --${prefix}key-file) must be provided for ${endpoint} url ${secure} with HTTPS scheme`,
    );
  }
  checkTlsSettings(settings);
  warnOfPlainUrls(options, settings);
  const own = new TlsFiles("server", settings, policy, logger, read);
  const shown = new TlsFiles("client", settings, policy, logger, read);
  const protocols = endpoint === "peer" ? ["http/1.1"] : ["h2", "http/1.1"];
  const serve = (accept: (socket: Socket) => void) =>
    new TlsListener(
      { files: own, protocols, endpoint, logger },
      settings.clientCertAuth === true ? accept : (socket) => accept(withoutLogin(socket)),
    );
  return {
    serve:
      policy.optional === true
        ? Object.assign(serve, { onPlain: new PlainClients(endpoint, logger, policy.onPlain).add })
        : serve,
    connect: (to) =>
      connectTls(to, shown, {
        serverName: settings.serverName,
        organizations: settings.allowedOrganizations,
        skipVerify: isAuto,
      }),
    call: () => connectionOptions(shown, isAuto),
    generatedCertificate: isAuto ? read(settings.certFile).toString() : undefined,
  };
}

function connectionOptions(files: TlsFiles, skipVerify: boolean): ConnectionOptions {
  const { context, revoked } = files.current();
  const { serverName } = files.settings;
  return {
    secureContext: context,
    rejectUnauthorized: !skipVerify,
    ...(serverName === undefined ? {} : { servername: serverName }),
    checkServerIdentity: (host, certificate) =>
      revoked.has(BigInt(`0x${certificate.serialNumber}`))
        ? new Error(`transport: certificate serial ${certificate.serialNumber.toLowerCase()} revoked`)
        : checkServerIdentity(host, certificate),
  };
}

/**
 * Ignores the common name of a client's certificate without `clientCertAuth`. Such a certificate permits a connection, but its issuer did not
 * intend it as a login (upstream: server/etcdserver/v3_server.go, AuthInfoFromCtx).
 */
function withoutLogin(socket: Socket): Socket {
  if (socket instanceof TLSSocket) socket.authorized = false;
  return socket;
}

/** Returns the self-signed certificate of `auto` as settings, and the function that reads it. */
function generated({ endpoint, dataDir, listenUrls, policy, logger }: EndpointTlsOptions): {
  settings: TlsSettings;
  read: ReadFile;
} {
  const hosts = listenUrls
    .filter((url) => !url.startsWith("unix"))
    .map((url) => (parseHostUrl(url)?.host ?? "").replace(/%.*/, ""));
  if (hosts.includes("127.0.0.1")) hosts.push("localhost");
  const years = policy.selfSignedYears ?? 1;
  if (dataDir !== undefined) {
    return { settings: selfSignedFiles(join(dataDir, "fixtures", endpoint), hosts, years, logger), read: readFileSync };
  }
  const { cert, key } = makeSelfSigned(hosts, ...validity(years));
  const settings = { certFile: "generated certificate", keyFile: "generated key" };
  return { settings, read: (path) => Buffer.from(path === settings.certFile ? cert : key) };
}

function warnOfPlainUrls({ endpoint, listenUrls, policy, logger }: EndpointTlsOptions, settings: TlsSettings): void {
  // The caller decides about each client without TLS.
  if (policy.onPlain !== undefined) return;
  if (policy.optional === true) {
    logger.warn(`TLS is optional for the ${endpoint} URLs; without it, nobody needs a certificate there`);
    return;
  }
  for (const url of listenUrls.filter((u) => /^(http|unix):/.test(u))) {
    const auth = settings.clientCertAuth === true ? "; clients need no certificate there" : "";
    logger.warn(`scheme is http or unix while key and cert files are present; ignoring key and cert files${auth}`, {
      [`${endpoint}-url`]: url,
    });
  }
}
