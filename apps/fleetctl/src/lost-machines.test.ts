import { FleetClient, type HealthCondition } from "@keelson/fleet/client";
import { expect, it, onTestFinished, vi } from "vitest";
import { answerCalls, TestFleet } from "./testing.ts";

const fleet = new TestFleet();
const WEB = { name: "web", project: "shop", replicas: [], stopping: [] };

it.each(["stop --no-block web", "destroy --no-block web", "scale --no-block web=0", "maintenance on web"])(
  "says that %s does not reach a lost machine",
  async (line) => {
    const lost = { kind: "machine", name: "m2", type: "MachineLost", severity: "problem" } as HealthCondition;
    const spy = vi.spyOn(FleetClient.prototype, "conditions").mockResolvedValue([lost]);
    onTestFinished(() => spy.mockRestore());
    const done = () => ({ changes: [], warnings: [] });
    const listServices = () => ({ services: [WEB] });
    answerCalls({ listServices, stopProject: done, destroyService: done, scale: done, setMaintenance: done });
    const { exitCode, stderr } = await fleet.fleetctl(line);
    expect(stderr).toContain("WARNING: this command cannot reach m2");
    expect(exitCode).toBe(0);
  },
);
