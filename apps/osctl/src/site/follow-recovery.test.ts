import type { AdminClient } from "@keelson/admin-client";
import { ServicesClient } from "@keelson/services/client";
import { expect, it, onTestFinished, vi } from "vitest";
import type { Io } from "../io.ts";
import { followRecovery } from "./follow-recovery.ts";

vi.mock("../admin/fleet.ts", () => ({ fleetOf: () => ({}) }));

it("reports a project that fails while the volumes of another one are still being restored", async () => {
  let rounds = 0;
  const project = { id: "1", cause: "recovery", subject: "shop", activity: "waiting", plan: [] };
  const end = { isSuccess: false, message: "its release was refused" };
  const answers: Record<string, () => object> = {
    listVolumes: () => ({ volumes: ++rounds < 3 ? [{ state: "lost", problems: [], operation: {} }] : [] }),
    listOperations: () => ({ operations: [rounds < 2 ? project : { ...project, end }] }),
    getBackupStatus: () => ({}),
  };
  vi.spyOn(ServicesClient.prototype, "call").mockImplementation(async (call) => answers[call]?.() as never);
  onTestFinished(() => {
    process.exitCode = undefined;
  });
  const lines: string[] = [];
  const io = { err: (text: string) => lines.push(text), signal: new AbortController().signal };
  await followRecovery(io as unknown as Io, {} as AdminClient);
  expect([lines, process.exitCode]).toEqual([[expect.stringContaining("shop: its release was refused")], 1]);
});
