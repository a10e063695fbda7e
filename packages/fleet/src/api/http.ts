import type { IncomingMessage, ServerResponse } from "node:http";
import { readAll } from "@keelson/host/read-all";
import { ApiError } from "../errors.ts";

/** Maximum size of a request body: more than any unit file, and less than etcd accepts. */
export const BODY_BYTES_MAX = 1 << 20;

/** What a call does. `unit-write` submits or removes a unit file; `unit-run` only uses texts that are there. */
export type FleetAction =
  "status" | "logs" | "unit-texts" | "unit-run" | "unit-write" | "machine-run" | "machine-write";

/** Returns why the client may not do something, or undefined if it may. */
export type Rights = (action: FleetAction) => string | undefined;

/** A request, as handlers receive it. */
export interface ApiRequest {
  readonly method: string;
  readonly query: URLSearchParams;
  readonly raw: IncomingMessage;
  readonly response: ServerResponse;
  /** Aborts when the client disconnects or the server closes. */
  readonly signal: AbortSignal;
  readonly rights: Rights;
  /** Set if the client has the certificate of a machine. */
  readonly callerMachineId?: string | undefined;
  /** Set if the client has the credential of a project. `rights` then refuses everything, and project-access.ts lists what it may do. */
  readonly project?: string | undefined;
  /** Writes the call to the audit log at once and with these details, instead of when it has succeeded. */
  readonly audit?: (details: Readonly<Record<string, unknown>>) => void;
}

/** Sends a JSON response. A response with status 204 has no body. */
export function sendJson(response: ServerResponse, status: number, body?: unknown): void {
  if (body === undefined) {
    response.writeHead(status).end();
    return;
  }
  const text = JSON.stringify(body);
  response
    .writeHead(status, { "Content-Type": "application/json", "Content-Length": Buffer.byteLength(text) })
    .end(text);
}

/** Sends an error in fleet's format. */
export function sendError(response: ServerResponse, status: number, message: string): void {
  if (response.headersSent) response.destroy();
  else sendJson(response, status, { error: { code: status, message } });
}

/** Reads a JSON body. @throws ApiError 413 or 400 */
export async function readJson(
  request: IncomingMessage,
  complain: (problem: string) => string,
  bytesMax: number = BODY_BYTES_MAX,
): Promise<unknown> {
  const body = await readAll(request, bytesMax);
  if (body === undefined) throw new ApiError(413, `request body is larger than ${bytesMax} bytes`);
  try {
    const text = new TextDecoder("utf-8", { fatal: true }).decode(body);
    if (text.trim() === "") throw new SyntaxError("EOF");
    return JSON.parse(text);
  } catch (cause) {
    const problem = cause instanceof Error ? cause.message : String(cause);
    throw new ApiError(400, complain(problem), { cause });
  }
}

/** Checks the content type. Source: fleet api/serialization.go. @throws ApiError 415 */
export function requireJson(request: IncomingMessage): void {
  const values = request.headersDistinct["content-type"] ?? [];
  if (values.length !== 1) throw new ApiError(415, `expected 1 Content-Type, got ${values.length}`);
  if (values[0]?.split(";", 1)[0]?.trim() !== "application/json") {
    throw new ApiError(415, "only acceptable Content-Type is application/json");
  }
}
