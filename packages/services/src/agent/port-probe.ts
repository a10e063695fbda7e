import { once } from "node:events";
import { get, type IncomingMessage } from "node:http";
import { connect } from "node:net";
import { formatDuration } from "@keelson/types";
import { describeAnswer, NOTHING_LISTENS } from "../replicas/core/health/readiness.ts";
import type { ReplicaHost } from "./host.ts";

/** Implements {@link ReplicaHost.probe}. */
export const probePort: ReplicaHost["probe"] = async (address, port, path, timeoutMs, hostHeader = "localhost") => {
  const place = `port ${port}${address === "127.0.0.1" ? "" : " of the container's address"}`;
  const [signal, within] = [AbortSignal.timeout(timeoutMs), `within ${formatDuration(timeoutMs)}`];
  // The error listeners are for errors that occur after the result is known.
  const socket = connect({ host: address, port, signal }).on("error", () => {});
  try {
    await once(socket, "connect");
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (signal.aborted) return `${place} accepts no connection ${within}`;
    return code === "ECONNREFUSED" ? `${NOTHING_LISTENS} on ${place}` : `${place} cannot be reached (${code})`;
  }
  if (path === undefined) return void socket.destroy();
  // Like HAProxy, the lenient parser accepts lines that end with a bare LF. That is safe here, because only the status is used.
  const request = get({
    path,
    headers: { host: hostHeader, connection: "close" },
    createConnection: () => socket,
    insecureHTTPParser: true,
  }).on("error", () => {});
  try {
    const [response] = (await once(request, "response", { signal })) as [IncomingMessage];
    const { statusCode = 0 } = response.resume();
    return statusCode >= 200 && statusCode < 400 ? undefined : describeAnswer(path, statusCode);
  } catch (error) {
    const { code = "", reason } = error as { code?: string; reason?: string };
    if (signal.aborted) return `GET ${path} gets no response ${within}`;
    if (code.startsWith("HPE_")) return describeAnswer(path, `with invalid HTTP (${reason})`);
    return `GET ${path} gets no response, because the replica closes the connection`;
  }
};
