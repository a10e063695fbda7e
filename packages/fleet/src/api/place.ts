import { isJsonObject } from "@keelson/types";
import { movedPins, pinnedVolumes } from "../core/pins.ts";
import { ApiError } from "../errors.ts";
import type { ApiContext } from "./context.ts";
import { type ApiRequest, readJson, requireJson, sendJson } from "./http.ts";

/**
 * `PUT /units/<n>/place`: schedules an inactive unit on a machine. The engine moves it away again if it may not run there.
 * If the unit's volumes are on another machine, `data` states that they were copied, or that empty ones may be created.
 */
export async function placeUnit({ registry, writer }: ApiContext, request: ApiRequest, name: string): Promise<void> {
  requireJson(request.raw);
  const body = await readJson(request.raw, (problem) => `unable to decode body: ${problem}`);
  const { machineID, desiredState, data } = isJsonObject(body) ? body : {};
  if (typeof machineID !== "string" || (desiredState !== "launched" && desiredState !== "loaded")) {
    throw new ApiError(400, "the body needs machineID, and desiredState launched or loaded");
  }
  const unit = registry.view.unit(name);
  if (unit === undefined) throw new ApiError(404, "unit does not exist");
  if (unit.requirements.global || /@\.\w+$/.test(name)) {
    throw new ApiError(400, "a global unit or a template is on no single machine");
  }
  if (registry.view.machine(machineID) === undefined)
    throw new ApiError(404, `machine ${machineID} is not in the cluster`);
  const isThere = unit.target === machineID && unit.desired === desiredState;
  const cluster = registry.view.cluster();
  const pinned = pinnedVolumes(cluster, name);
  if (pinned !== undefined && pinned.machineId !== machineID && data !== "copied" && data !== "forget") {
    throw new ApiError(
      409,
      `the volumes of unit ${name} are on machine ${pinned.machineId}: the body needs data, copied or forget`,
    );
  }
  const pins = pinned && movedPins(cluster, pinned, machineID, data !== "forget");
  if (!isThere && !(await writer.place(name, machineID, desiredState, pins))) {
    throw new ApiError(409, `unit ${name} is not inactive; unload it first`);
  }
  sendJson(request.response, 204);
}
