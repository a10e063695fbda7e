// Connects the names in `SERVICE_CALLS` with their schemas.
import type { ApiRequest } from "@keelson/fleet";
import { ApiError, SERVICE_CALLS, type ServiceCall } from "@keelson/fleet/client";
import type * as z from "zod";
import * as entities from "./entities.ts";

type Calls = typeof SERVICE_CALLS;
type Inputs = { [Name in keyof typeof entities]: z.input<(typeof entities)[Name]> };
type Outputs = { [Name in keyof typeof entities]: z.output<(typeof entities)[Name]> };

/** What the client sends, what the handler receives, and what the handler returns. */
export type CallInput<Call extends ServiceCall> = Inputs[Calls[Call]["request"]];
export type CallRequest<Call extends ServiceCall> = Outputs[Calls[Call]["request"]];
export type CallResponse<Call extends ServiceCall> = Outputs[Calls[Call]["response"]];

export type Handlers = {
  readonly [Call in ServiceCall]: (
    request: CallRequest<Call>,
    name: string,
    http: Pick<ApiRequest, "raw" | "project" | "audit">,
  ) => CallResponse<Call> | Promise<CallResponse<Call>>;
};

const SCHEMAS: { [Name in keyof Outputs]: z.ZodType<Outputs[Name]> } = entities;

const describeIssue = ({ issues: [first] }: z.ZodError): string =>
  `${first?.path.join(".") || "body"}: ${first?.message}`;

/** Returns a request with its defaults, and without unknown fields. @throws ApiError 400 */
export function parseRequest<Call extends ServiceCall>(call: Call, input: unknown): CallRequest<Call> {
  const name: Calls[Call]["request"] = SERVICE_CALLS[call].request;
  const result = SCHEMAS[name].safeParse(input);
  if (result.success) return result.data;
  throw new ApiError(400, describeIssue(result.error));
}

/** Validates a response and returns it as it is, so that JSON output keeps the order of its fields and those of a later version. @throws ApiError 502 */
export function parseResponse<Call extends ServiceCall>(call: Call, body: unknown): CallResponse<Call> {
  assertResponse(call, body);
  return body;
}

function assertResponse<Call extends ServiceCall>(call: Call, body: unknown): asserts body is CallResponse<Call> {
  const { method, path, response } = SERVICE_CALLS[call];
  const { error } = SCHEMAS[response].safeParse(body);
  if (error !== undefined)
    throw new ApiError(
      502,
      `the response to ${method} ${path} is invalid (${describeIssue(error)}). Check that the endpoint is a fleetd, or upgrade this client`,
    );
}
