import { PassThrough } from "node:stream";
import { ApiError, FleetClient } from "@keelson/fleet/client";
import { expect, it, onTestFinished, vi } from "vitest";
import { HELLO, TestFleet } from "./testing.ts";

const fleet = new TestFleet();

it.each([
  ["exec hello -- true", undefined, "hello.service is not running"],
  ["cp hello:/a -", undefined, "hello.service is not running"],
  ["exec hello -- true", 7, "write EPIPE"],
])("explains the broken pipe of %j if the main process is %s", async (line, mainPid, message) => {
  fleet.files["hello.service"] = HELLO;
  await fleet.fleetctl("start hello.service");
  onTestFinished(() => void vi.restoreAllMocks());
  const cause = Object.assign(new Error("write EPIPE"), { code: "EPIPE" });
  vi.spyOn(FleetClient.prototype, "exec").mockImplementation(() => {
    throw new ApiError(0, "cannot reach fleetd", { cause });
  });
  vi.spyOn(FleetClient.prototype, "status").mockResolvedValue({ mainPid } as never);
  const streams = { stdin: new PassThrough(), stdout: new PassThrough(), stderr: new PassThrough() } as never;
  expect(await fleet.fleetctl(line, {}, { streams })).toMatchObject({
    exitCode: 1,
    stderr: expect.stringContaining(message),
  });
});
