import { ApiError } from "../errors.ts";
import { demand } from "./access.ts";
import type { ApiContext } from "./context.ts";
import type { ApiRequest } from "./http.ts";
import { forward } from "./owner.ts";

export const VOLUME_DATA = "/volume-data/";
/** Idle time after which the kernel checks that the client is still there. A transfer has no other timeout than the end of its task. */
const KEEP_ALIVE_MS = 60_000;

/** `/volume-data/<assignment>/<protocol>/…`: the contents of volumes. Archives and sessions are for admins, and the other protocols are for machines. */
export async function serveVolumeData(context: ApiContext, request: ApiRequest, path: string): Promise<void> {
  request.raw.socket.setKeepAlive(true, KEEP_ALIVE_MS);
  if (["archive", "session"].includes(path.split("/")[1] ?? "")) {
    demand(request, "unit-write");
    request.audit?.({});
    const machineId = request.query.get("machineID") ?? context.machineId;
    if (machineId !== context.machineId) return await forward(context, request, machineId);
  } else if (request.callerMachineId === undefined)
    throw new ApiError(403, "only machines of the cluster may exchange the data of volumes");
  const services = await context.services?.()?.open();
  if (services?.serveData === undefined) throw new ApiError(501, "this fleetd cannot copy volumes");
  await services.serveData(request, path);
}
