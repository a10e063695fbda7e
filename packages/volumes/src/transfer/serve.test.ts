import { expect, it, vi } from "vitest";
import type { DataRequest } from "../data-request.ts";
import { serveTransfer } from "./serve.ts";

it.each([
  ["send", "POST", "other/copy"],
  ["send", "POST", "db/seal"],
  ["send", "GET", "db/copy"],
  ["finish-send", "POST", "db/reset"],
  ["finish-send", "POST", "db/skip"],
])("refuses the task %s the request %s %s", async (type, method, path) => {
  const task = { type, targetId: "m2", volumes: [{ id: "db", path: "/db" }] };
  const [data, receive] = [{ request: { method }, path, assignment: { task } }, vi.fn<() => Promise<void>>()];
  await expect(serveTransfer(data as unknown as DataRequest, receive)).rejects.toMatchObject({ status: 403 });
  expect(receive).not.toHaveBeenCalled();
});
