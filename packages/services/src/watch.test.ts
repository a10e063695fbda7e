import { ApiError, FleetClient } from "@keelson/fleet/client";
import { expect, it, vi } from "vitest";
// Otherwise a test loads it, with the globals of zod.
import "./api/validation.ts";
import { ServiceWatch } from "./watch.ts";

const VOLUME = {
  name: "db",
  path: "/srv/db",
  machineId: "1",
  machine: "m1",
  state: "in-use",
  usedBy: [],
  backup: {},
  test: {},
  oldCopies: [],
  problems: [],
};

it.each<[string, object, object]>([
  ["a cluster with backups", { isActive: true, problems: [] }, { volumes: [VOLUME], problems: [] }],
  ["a cluster without services", { isActive: false, problems: [] }, { volumes: [], problems: [] }],
  ["a server of 0.4.0", new ApiError(404, ""), { volumes: [], problems: [] }],
  [
    "a server that fails",
    new ApiError(503, "no quorum"),
    { volumes: [], problems: [{ severity: "warning", message: expect.stringContaining("no quorum") }] },
  ],
])("reports the volumes of %s", async (_, status, expected) => {
  const fleet = new FleetClient({ endpoint: "http://127.0.0.1:1" });
  const answers: Record<string, object> = {
    services: { services: [] },
    "backups/status": status,
    volumes: { volumes: [VOLUME] },
  };
  vi.spyOn(fleet, "conditions").mockResolvedValue([]);
  vi.spyOn(fleet, "events").mockResolvedValue({ events: [], after: 0 });
  vi.spyOn(fleet, "call").mockImplementation(async (_method, path) => {
    const answer = answers[path];
    if (answer instanceof Error) throw answer;
    return answer;
  });
  const watch = new ServiceWatch(() => fleet);
  await watch.look(true);
  await expect.poll(async () => (await watch.look(true)).storage).toEqual(expected);
});
