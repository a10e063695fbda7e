import { pinnedVolumes } from "../core/pins.ts";
import { ApiError } from "../errors.ts";
import type { ApiContext } from "./context.ts";
import type { VolumesEntity } from "./entities.ts";
import { type ApiRequest, sendJson } from "./http.ts";
import { forward } from "./owner.ts";

/** `GET /units/<n>/volumes`: the local volumes that keep a unit on a machine. With `?machineID=`, also those that this machine lacks. */
export async function unitVolumes(context: ApiContext, request: ApiRequest, name: string): Promise<void> {
  const { registry, manager } = context;
  if (registry.view.unit(name) === undefined) throw new ApiError(404, "unit does not exist");
  const asked = request.query.get("machineID");
  if (asked !== null && asked !== context.machineId) return await forward(context, request, asked);
  const { machineId, volumes = [], sharers = [] } = pinnedVolumes(registry.view.cluster(), name) ?? {};
  const missing: string[] = [];
  for (const path of asked === null ? [] : volumes) if ((await manager.hasPath?.(path)) !== true) missing.push(path);
  const entity: VolumesEntity = {
    machineID: machineId,
    volumes,
    sharers,
    missing,
  };
  sendJson(request.response, 200, entity);
}
