import { EventEmitter } from "node:events";
import type { ApiContext, ApiRequest } from "@keelson/fleet";
import { silentLogger } from "@keelson/types";
import { expect, it } from "vitest";
import { RoleAccess } from "./access.ts";
import type { Parts } from "./call.ts";

const PATH = "/fleet/v1/units/web@1.service/files";
const ENTRY = { by: "root", as: "admin", from: "this machine", call: `POST ${PATH}` };

/** Begins a call of root through the Unix socket. */
async function begin(statusCode: number) {
  const entries: unknown[] = [];
  const logger = { ...silentLogger, info: (_: string, fields: unknown) => void entries.push(fields) };
  const access = new RoleAccess({ logger, agent: { machine: { state: { id: "m1" } } } } as unknown as Parts);
  const response = Object.assign(new EventEmitter(), { headersSent: true, statusCode });
  const request = { method: "POST", raw: { socket: {}, headers: {} }, response } as unknown as ApiRequest;
  await access.serve({} as ApiContext, request, PATH);
  return { entries, audit: () => access.audit(request.raw, { path: "/etc" }), end: () => response.emit("close") };
}

it("logs a long call once, when it begins", async () => {
  const { entries, audit, end } = await begin(200);
  audit();
  expect(entries).toEqual([{ ...ENTRY, path: "/etc" }]);
  end();
  expect(entries).toHaveLength(1);
});

it.each([
  [200, [ENTRY]],
  [403, []],
])("logs another call if it has succeeded: status %i", async (statusCode, expected) => {
  const { entries, end } = await begin(statusCode);
  end();
  expect(entries).toEqual(expected);
});
