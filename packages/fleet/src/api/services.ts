import { ApiError } from "../errors.ts";
import type { ServiceCall } from "../services-port.ts";
import type { ApiContext } from "./context.ts";
import { type ApiRequest, sendJson } from "./http.ts";
import { forward } from "./owner.ts";

/** Returns the handler of a call that the services answer. */
export function serviceHandler(call: ServiceCall) {
  return async (context: ApiContext, request: ApiRequest, name: string): Promise<void> => {
    // Commands for units ask these, too, which must not load the code of services.
    if (!context.registry.view.hasServices) {
      if (call === "listServices") return sendJson(request.response, 200, { services: [] });
      if (call === "replicaTargets") return sendJson(request.response, 200, []);
      if (call === "getService" || call === "startRun") throw new ApiError(404, `service ${name} does not exist`);
    }
    const machineId = ["failureLog", "localRun", "traffic"].includes(call) ? request.query.get("machineID") : null;
    if (machineId !== null && machineId !== context.machineId) return await forward(context, request, machineId);
    const services = await context.services?.()?.open();
    if (services === undefined) throw new ApiError(501, "this fleetd does not run services");
    const body = await services.call(call, request, name);
    sendJson(request.response, body === undefined ? 204 : 200, body);
  };
}
