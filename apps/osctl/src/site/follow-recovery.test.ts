import type { AdminClient } from "@keelson/admin-client";
import { ServicesClient } from "@keelson/services/client";
import { expect, it, onTestFinished, vi } from "vitest";
import type { Io } from "../io.ts";
import { followRecovery } from "./follow-recovery.ts";

const client = { profile: { files: {} }, variables: () => ({ FLEETCTL_ENDPOINT: "http://127.0.0.1:1" }) };

it("reports a project that fails while the volumes of another one are still being restored", async () => {
  let rounds = 0;
  const project = { id: "1", cause: "recovery", subject: "shop", activity: "waiting", plan: [] };
  const end = { isSuccess: false, message: "its release was refused" };
  const answers: Record<string, () => object> = {
    listVolumes: () => ({ volumes: ++rounds < 3 ? [{ state: "lost", problems: [], operation: {} }] : [] }),
    listOperations: () => ({ operations: [rounds < 2 ? project : { ...project, end }] }),
    getBackupStatus: () => ({}),
  };
  const spy = vi.spyOn(ServicesClient.prototype, "call").mockImplementation(async (call) => answers[call]?.() as never);
  onTestFinished(() => {
    spy.mockRestore();
    process.exitCode = undefined;
  });
  const lines: string[] = [];
  const io = { err: (text: string) => lines.push(text), signal: new AbortController().signal };
  await followRecovery(io as unknown as Io, client as unknown as AdminClient);
  expect([lines, process.exitCode]).toEqual([[expect.stringContaining("shop: its release was refused")], 1]);
});
