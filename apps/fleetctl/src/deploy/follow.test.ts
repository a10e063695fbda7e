import type { ServiceEntity } from "@keelson/services/client";
import { expect, it } from "vitest";
import type { Context } from "../io.ts";
import { follow } from "./follow.ts";

const DEPLOYED: ServiceEntity = {
  name: "web",
  address: "240.1.0.0",
  project: "default",
  isGlobal: false,
  phase: "deployed",
  generation: 1,
  requested: 1,
  revision: 1,
  wanted: 1,
  ready: 1,
  replicas: [],
  stopping: [],
  endpoints: [],
  certificates: [],
  warnings: [],
  history: [],
};

it.each<[string, Partial<ServiceEntity>[], RegExp]>([
  [
    "waits through an unknown phase",
    [{ phase: "verifying", isUnderway: true }, {}],
    /^0 web: moved\nweb: 1 of 1 ready/,
  ],
  [
    "waits for a fleetd of 0.4.0, and prints its warnings",
    [{ phase: "deploying" }, { warnings: ["busy"] }],
    /^0 .*WARNING: busy/s,
  ],
  [
    "selects warnings by their code",
    [
      {
        problems: [
          { code: "new", message: "the proxy" },
          { code: "proxy", message: "busy" },
        ],
      },
    ],
    /moved\nWARNING: busy\nweb/,
  ],
  [
    "suggests a job by the failure's code",
    [{ phase: "failed", failure: { code: "clean-exit", reason: "ended" } }],
    /^3 .*Type=oneshot/s,
  ],
  [
    "prints nothing about a short backup",
    [{ phase: "deploying", waitsFor: "a backup", backup: { isPending: true, restoreCommands: [] } }, {}],
    /^0 web: moved\nweb: 1 of 1 ready/,
  ],
  [
    "warns if the deploy continues without its backup",
    [{ backup: { isPending: false, restoreCommands: [], error: "the disk is full" } }],
    /^0 .*WARNING: web has no backup.*the disk is full/s,
  ],
  [
    "shows how to restore data that a failed deploy may have changed",
    [
      {
        phase: "reverted",
        failure: { reason: "ended", data: "changed" },
        backup: { isPending: false, restoreCommands: ["fleetctl backup restore db --id b1"] },
      },
    ],
    /^1 .*run:\s+fleetctl backup restore db --id b1$/s,
  ],
  [
    "also offers the backup from before the first failed attempt",
    [
      {
        phase: "reverted",
        failure: { reason: "ended", data: "changed" },
        backup: { isPending: false, restoreCommands: ["restore b2"], firstRestoreCommands: ["restore b1"] },
      },
    ],
    /^1 .*run:\s+restore b2\n.*before the first attempt, run:\s+restore b1$/s,
  ],
])("%s", async (_, answers, expected) => {
  const lines: string[] = [];
  const print = (text: string) => lines.push(text.trim());
  const context = {
    io: { out: print, err: print, sleep: async () => {}, nowMs: () => 0, signal: new AbortController().signal },
    client: { conditions: async () => [] },
    services: { service: async () => ({ ...DEPLOYED, ...answers.shift() }), failureLog: async () => [] },
  } as unknown as Context;
  const changes = [{ name: "web", kind: "of a later release", generation: 1, revision: 1, cause: "moved", notes: [] }];
  expect(`${await follow(context, { changes, warnings: [] }, { isBlocking: true })} ${lines.join("\n")}`).toMatch(
    expected,
  );
});
