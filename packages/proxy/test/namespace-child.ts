// Runs in a network namespace, and hands sockets of that namespace to its parent.
import { connect, createServer, type TcpNetConnectOpts } from "node:net";

process.on("message", ({ id, isServer, ...address }: TcpNetConnectOpts & { id: number; isServer: boolean }) => {
  const fail = ({ message }: Error) => process.send?.({ id, error: message });
  if (isServer) {
    const server = createServer().on("error", fail);
    server.listen(address, () => process.send?.({ id }, server, () => server.close()));
  } else {
    const socket = connect(address, () => process.send?.({ id }, socket))
      .pause()
      .on("error", fail);
  }
});
process.send?.("ready");
