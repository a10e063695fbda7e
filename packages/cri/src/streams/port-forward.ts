// Kubernetes' protocol of port-forward: for each connection a stream of data and one for its error, with the same `requestid`.
import { finished } from "node:stream/promises";
import { formatErrorChain } from "@keelson/types";
import { ConfigError } from "../errors.ts";
import type { Sandbox } from "../service/sandbox.ts";
import { connectInside } from "./pod-socket.ts";
import type { Session } from "./server.ts";
import type { SpdyStream } from "./spdy.ts";

/** Returns the session of `kubectl port-forward`. @throws StateError when the sandbox is not ready */
export function portForwardSession(sandbox: Sandbox): Session {
  sandbox.pid();
  return {
    kind: "portforward",
    protocols: ["portforward.k8s.io"],
    connect() {
      const waiting = new Map<string, SpdyStream>();
      return (stream) => {
        const id = stream.headers.get("requestid") ?? "";
        const other = waiting.get(id);
        if (other === undefined)
          return void waiting.set(
            id,
            stream.once("close", () => waiting.delete(id)),
          );
        waiting.delete(id);
        const [data, errors] = stream.headers.get("streamtype") === "data" ? [stream, other] : [other, stream];
        void forward(sandbox, data).then(
          () => errors.resume().end(),
          (error: unknown) => {
            errors.resume().end(formatErrorChain(error));
            data.resume().end();
          },
        );
      };
    },
  };
}

/** Rejects only when it cannot connect. kubectl exits after any error, and a connection that breaks later is no reason for that. */
async function forward(sandbox: Sandbox, data: SpdyStream): Promise<void> {
  const port = Number(data.headers.get("port"));
  if (!Number.isInteger(port) || port < 1 || port > 65_535) throw new ConfigError("the port must be from 1 to 65535");
  const socket = await connectInside(sandbox.pid(), port);
  socket.on("error", () => {}).once("close", () => data.unpipe().resume().end());
  if (data.destroyed) socket.destroy();
  // After a normal end, the socket may still have data to send.
  data.once("close", () => (data.readableEnded && data.writableFinished ? socket.destroySoon() : socket.destroy()));
  data.pipe(socket).pipe(data);
  await finished(data, { readable: false }).catch(() => {});
}
