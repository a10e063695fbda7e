import { CallCredentials, ChannelCredentials, credentials } from "@grpc/grpc-js";
import { RETIRE, TlsClient } from "@keelson/tls";
import type { Logger } from "@keelson/types";
import type { ChannelTls } from "./channel-types.ts";

type Connector = ReturnType<ChannelCredentials["_createSecureConnector"]>;

/**
 * Returns grpc-js credentials for a target.
 * @param onRetire called when a connection will end, because its server's certificate is no longer trusted
 * @throws {TlsConfigError}
 */
export function toCredentials(
  { tls, logger }: { readonly tls?: ChannelTls; readonly logger?: Logger },
  target: string,
  onRetire: () => void,
): ChannelCredentials {
  if (tls === undefined) return credentials.createInsecure();
  // grpc-js has this variable for its own TLS.
  const roots = process.env["GRPC_DEFAULT_SSL_ROOTS_FILE_PATH"];
  const hasCa = tls.ca !== undefined || tls.caFile !== undefined || roots === undefined || roots === "";
  return tlsCredentials(new TlsClient(hasCa ? tls : { ...tls, caFile: roots }, logger), hostOf(target), onRetire);
}

/** Returns the host of a target: a name, or an address without brackets. */
function hostOf(target: string): string {
  return /^(?:\w+:\/*)?\[?([^\]]+?)\]?:\d+$/.exec(target)?.[1] ?? "localhost";
}

/**
 * Returns credentials that have the same rules for certificates as all other connections, and read changed files. Those that grpc-js makes leave the
 * verification to OpenSSL, and keep the first certificate.
 */
function tlsCredentials(client: TlsClient, host: string, onRetire: () => void): ChannelCredentials {
  // A class outside of the function would load grpc-js in servers that call no others.
  return new (class extends ChannelCredentials {
    override _isSecure(): boolean {
      return true;
    }

    override _equals(other: ChannelCredentials): boolean {
      return this === other;
    }

    override _createSecureConnector(_target: unknown, _options: unknown, calls?: CallCredentials): Connector {
      const callCredentials = calls ?? CallCredentials.createEmpty();
      return {
        connect: async (tcp) => {
          const connected = await connect(client, host, tcp);
          connected.socket.once(RETIRE, onRetire);
          return connected;
        },
        waitForReady: () => Promise.resolve(),
        getCallCredentials: () => callCredentials,
        destroy: () => undefined,
      };
    }
  })();
}

function connect(
  client: TlsClient,
  host: string,
  tcp: Parameters<Connector["connect"]>[0],
): ReturnType<Connector["connect"]> {
  return new Promise((resolve, reject) => {
    const socket = client.connect({ socket: tcp, host, ALPNProtocols: ["h2"] });
    const onClose = () => reject(new Error("Socket closed"));
    socket.once("error", reject).once("close", onClose);
    socket.once("secureConnect", () => {
      if (socket.destroyed) return;
      socket.off("error", reject).off("close", onClose);
      resolve({ socket, secure: true });
    });
  });
}
