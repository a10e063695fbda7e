import { ApiError, FleetClient } from "@keelson/fleet/client";
import { expect, it, vi } from "vitest";
// Otherwise a test loads it, with the globals of zod.
import "../../api/validation.ts";
import { STEP_MS, startOfStep } from "./core/steps.ts";
import { HistoryWatch } from "./watch.ts";

it("joins the parts of a history, and names the machines that are old, silent or offline", async () => {
  const client = new FleetClient({ endpoint: "http://127.0.0.1:1" });
  const atMs = startOfStep(Date.now()) - 9 * STEP_MS;
  const step = (offset: number, project: string, errors: number) => {
    return { atMs: atMs + offset * STEP_MS, coveredMs: STEP_MS, rows: [{ project, service: "web", errors }] };
  };
  const part = { recent: [], nextMs: 7, offlineMachines: ["m4"] };
  const answers: Record<string, object> = {
    "history?machineID=m1&fromMs=0": { ...part, steps: [step(0, "earlier", 50), step(1, "shop", 1)], hasMore: true },
    "history?machineID=m1&fromMs=7": { ...part, steps: [step(2, "shop", 2)], hasMore: false },
    "history?machineID=m2&fromMs=0": new ApiError(404, ""),
  };
  vi.spyOn(client, "machines").mockResolvedValue(["m1", "m2", "m3"].map((id) => ({ id, metadata: {}, primaryIP: "" })));
  const call = vi.spyOn(client, "call").mockImplementation(async (_method, path) => {
    const answer = answers[path] ?? new ApiError(502, "it cannot be reached");
    if (answer instanceof Error) throw answer;
    return answer;
  });
  const watch = new HistoryWatch(() => client);
  await Promise.all([watch.gather(), watch.gather()]);
  expect(call).toHaveBeenCalledTimes(4);
  expect(watch.summarize({ name: "web", project: "shop", history: [] }).errors).toBe(3);
  expect(watch.absences.map(({ machine, cause }) => `${machine} ${cause}`).sort()).toEqual([
    "m2 outdated",
    "m3 unreachable",
    "m4 unreachable",
  ]);
});
