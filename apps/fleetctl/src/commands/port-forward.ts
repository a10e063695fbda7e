import { once } from "node:events";
import { type AddressInfo, createServer, isIP, type Server, type Socket } from "node:net";
import { joinTunnel } from "@keelson/host/tunnel";
import { formatErrorChain } from "@keelson/types";
import { CommandError, type Context } from "../io.ts";
import { ReplicaTunnel } from "../replica-tunnel.ts";
import type { ReplicaOptions } from "../resolve.ts";

export interface ForwardFlags extends ReplicaOptions {
  /** Separated by commas. Default: localhost. */
  readonly address: string | undefined;
}

/** Parses `PORT`, `LOCAL:PORT`, or `:PORT` for any free local port. @throws CommandError */
function parsePorts(word: string): { readonly local: number; readonly remote: number } {
  const [, first, second] = /^(?:(\d*):)?(\d+)$/.exec(word) ?? [];
  const [local, remote] = [Number(first ?? second), Number(second)];
  if (local <= 65_535 && remote >= 1 && remote <= 65_535) return { local, remote };
  throw new CommandError(`${word} is not a TCP port. Write PORT or LOCAL:PORT, such as 15432:5432`);
}

/** Runs `fleetctl port-forward` until it is interrupted. */
export async function forwardPorts(
  context: Context,
  [name = "", ...words]: readonly string[],
  flags: ForwardFlags,
): Promise<number> {
  const { io } = context;
  const ports = words.map(parsePorts);
  const addresses = (flags.address ?? "localhost").split(",");
  const invalid = addresses.find((address) => address !== "localhost" && isIP(address) === 0);
  if (invalid !== undefined) throw new CommandError(`--address needs IP addresses or localhost, not "${invalid}"`);
  using parts = new DisposableStack();
  const remotePorts = ports.map(({ remote }) => remote);
  const tunnel = parts.use(new ReplicaTunnel(context, name, flags, remotePorts));
  const unit = await tunnel.start();
  const lines: string[] = [];
  for (const { local, remote } of ports) {
    const accept = (socket: Socket) => {
      socket.on("error", () => {});
      tunnel.open(remote, socket).then(
        (stream) => joinTunnel(socket, stream),
        (error: unknown) => {
          if (socket.destroyed) return;
          if (!io.signal.aborted) io.err(`WARNING: a connection has failed: ${formatErrorChain(error)}`);
          socket.resetAndDestroy();
        },
      );
    };
    let port = local;
    for (const address of addresses) {
      const host = address === "localhost" ? "127.0.0.1" : address;
      port = await listenOn(parts, address, port, accept).catch((error: NodeJS.ErrnoException) => {
        const reason = { EADDRINUSE: "another program uses it", EACCES: "it needs root" }[error.code ?? ""];
        const remedy = reason === undefined ? error.message : `${reason}. Choose another one, as in :${remote}`;
        throw new CommandError(`cannot listen on port ${port} of ${address}: ${remedy}`);
      });
      if (!/^(?:127\.|::1$)/.test(host))
        io.err(`WARNING: everybody who can reach ${address} can now connect to port ${remote} of ${name}`);
      lines.push(`Forwarding ${isIP(host) === 6 ? `[${host}]` : host}:${port} to port ${remote} of ${unit}\n`);
    }
  }
  io.out(lines.join(""));
  if (!io.signal.aborted) await once(io.signal, "abort");
  return 0;
}

/** Listens on an IP address, or on both addresses of `localhost`, and returns the port. */
export async function listenOn(
  parts: DisposableStack,
  address: string,
  port: number,
  accept: (socket: Socket) => void,
): Promise<number> {
  if (address !== "localhost") return await listen(parts, address, port, accept);
  const chosen = await listen(parts, "127.0.0.1", port, accept);
  await listen(parts, "::1", chosen, accept).catch((error: NodeJS.ErrnoException) => {
    // A computer may lack IPv6. But if another program has the port there, clients of localhost could reach that program.
    if (error.code === "EADDRINUSE") throw error;
  });
  return chosen;
}

/** Returns the port. Disposing of `parts` closes the listener and its connections. */
async function listen(parts: DisposableStack, host: string, port: number, accept: (socket: Socket) => void) {
  const sockets = new Set<Socket>();
  const server: Server = createServer({ allowHalfOpen: true, noDelay: true, keepAlive: true }, (socket) => {
    sockets.add(socket.once("close", () => sockets.delete(socket)));
    accept(socket);
  });
  await once(server.listen({ host, port, ipv6Only: true }), "listening");
  parts.defer(() => {
    server.close();
    for (const socket of sockets) if (!socket.destroyed) socket.resetAndDestroy();
  });
  return (server.on("error", () => {}).address() as AddressInfo).port;
}
