import { join } from "node:path";
import type { Parts } from "@keelson/service-records";
import type { AgentState } from "../../agent/host.ts";
import type { Handlers } from "../../api/validation.ts";
import { listOffline } from "../../machines/core/members.ts";
import type { TrafficLog } from "../traffic-log.ts";
import { HistoryFiles } from "./files.ts";
import { Meters } from "./meters.ts";
import { Recorder } from "./recorder.ts";

export interface History {
  run(signal: AbortSignal): Promise<void>;
  readonly handlers: Pick<Handlers, "getHistory" | "getStats">;
}

/** Opens the history of this machine, which the dashboard shows, and the calls that read it and the current figures. */
export function openHistory(
  parts: Parts,
  { replicas, bootId }: AgentState,
  traffic: Pick<TrafficLog, "after">,
  stateDirectory: string,
): History {
  const { view, clock } = parts;
  const findService = (name: string) => view.listedService(name);
  const findProject = (name: string) => findService(name)?.wanted.runtime.project;
  const meters = new Meters({ replicas, findService, clock });
  const files = new HistoryFiles(join(stateDirectory, "history"));
  const recorder = new Recorder({ ...parts, files, meters, traffic, findProject, bootId });
  return {
    run: (signal) => recorder.run(signal),
    handlers: {
      getHistory: async ({ fromMs, project }) => ({
        ...(await recorder.read(fromMs, project)),
        offlineMachines: listOffline(view).map((id) => view.nameOf(id)),
      }),
      getStats: ({ project }) => meters.readStats(project),
    },
  };
}
