// Connects a client with the worker of an export or an import:
//
// - `GET archive/state` returns whether the worker is ready.
// - `GET archive` returns the tar file. After any error, the connection is closed before the response is complete.
// - `POST archive` takes a tar file. The response begins at once, and later carries one line of JSON with the outcome.
import { addAbortListener } from "node:events";
import { pipeline } from "node:stream/promises";
import { ApiError } from "@keelson/fleet/client";
import { HttpClient } from "@keelson/host/http";
import { pathExists } from "@keelson/host/optional";
import type { DataRequest } from "../data-request.ts";
import { findSocket, PATIENCE_MS } from "./listener.ts";

/** Answers a request below `archive`. @throws ApiError */
export async function serveArchive({
  request,
  path,
  assignment,
  runtimeDirectory,
}: Pick<DataRequest, "request" | "path" | "assignment" | "runtimeDirectory">): Promise<void> {
  const { raw, response } = request;
  const { type } = assignment.task;
  if ((type !== "export" && type !== "import") || (path !== "" && path !== "state"))
    throw new ApiError(404, "there is no such export or import");
  const method = type === "import" && path === "" ? "POST" : "GET";
  if (request.method !== method) throw new ApiError(405, `this call needs the method ${method}`);
  const socketPath = findSocket(runtimeDirectory);
  if (path === "state") {
    const state = JSON.stringify({ isReady: await pathExists(socketPath) });
    return void response.writeHead(200, { "Content-Type": "application/json" }).end(state);
  }
  using client = new HttpClient({ env: {}, keepAlive: false, idleMs: PATIENCE_MS });
  const body = method === "POST" ? raw : undefined;
  const answer = await client
    .send({ url: { socketPath, path: "/" }, method, body, bodyIdleMs: 0, signal: request.signal })
    .catch((cause: unknown) => {
      throw new ApiError(409, `the ${type} is not ready for a client`, { cause });
    });
  if (answer.status !== 200) {
    answer.body.destroy();
    throw new ApiError(409, `another client is already connected to this ${type}`);
  }
  // The last bytes may still be on their way when the task ends.
  using _ = addAbortListener(assignment.signal, () => response.setTimeout(PATIENCE_MS, () => response.destroy()));
  response
    .writeHead(200, { "Content-Type": type === "export" ? "application/x-tar" : "application/x-ndjson" })
    .flushHeaders();
  // The task reports the reason.
  await pipeline(answer.body, response).catch(() => response.destroy());
}
