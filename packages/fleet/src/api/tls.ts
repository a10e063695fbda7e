import type { Server, Socket } from "node:net";
import type { ConnectionOptions, TLSSocket } from "node:tls";
import {
  checkTlsSettings,
  connectTls,
  PlainClients,
  TlsConfigError,
  TlsFiles,
  TlsListener,
  type TlsPolicy,
  type TlsSettings,
} from "@keelson/tls";
import type { Logger } from "@keelson/types";
import { ConfigError } from "../errors.ts";

/** TLS of the API, for clients and for the fleetds of other machines. */
export interface ApiTls {
  /** If set, each TCP address serves clients with and without TLS. Called with each connection without. */
  readonly onPlain: ((socket: Socket) => void) | undefined;
  /** Creates a server that does not listen yet and calls `accept` with each connection after the check of its certificate. */
  readonly serve: (accept: (socket: Socket) => void) => Server;
  /** Opens a connection to the fleetd of another machine, with this machine's certificate. */
  readonly connect: (options: ConnectionOptions) => TLSSocket;
}

/** Reads the files once, so that errors in them are reported before any port is open. @throws ConfigError */
export function apiTls(settings: TlsSettings, policy: TlsPolicy, logger: Logger): ApiTls {
  try {
    checkTlsSettings(settings);
    if (policy.optional === true) logger.warn("TLS is optional for the API; without it, nobody needs a certificate");
    const own = new TlsFiles("server", settings, policy, logger);
    const shown = new TlsFiles("client", settings, policy, logger);
    return {
      onPlain: policy.optional === true ? new PlainClients("client", logger, policy.onPlain).add : undefined,
      serve: (accept) => new TlsListener({ files: own, protocols: ["http/1.1"], endpoint: "client", logger }, accept),
      connect: (to) => connectTls(to, shown),
    };
  } catch (error) {
    if (!(error instanceof TlsConfigError)) throw error;
    throw new ConfigError(error.message, error.details, { cause: error.cause });
  }
}
