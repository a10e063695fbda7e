import type { ClusterImages } from "@keelson/cluster-images";
import { ApiError, type ApiRequest, readJson } from "@keelson/fleet";
import { SERVICE_CALLS, type ServiceCall } from "@keelson/fleet/client";
import { requireJson, type Services } from "@keelson/fleet/internal";
import type { Notifications } from "@keelson/notifications";
import type { Parts } from "@keelson/service-records";
import { NoKeyError, RUN, replicaUnit, ServiceError } from "@keelson/service-records/schemas";
import { findForeignWriters } from "@keelson/volumes/foreign-writers";
import type { ReplicaHost } from "../agent/host.ts";
import type { Replicas } from "../agent/replicas.ts";
import { type Handlers, parseRequest } from "../api/validation.ts";
import { confineHandlers } from "../credentials/api.ts";
import { listOffline } from "../machines/core/members.ts";
import type { History } from "../monitoring/history/index.ts";
import { replicaTargets } from "../monitoring/targets.ts";
import type { TrafficLog } from "../monitoring/traffic-log.ts";
import { importKey } from "../restores/recover.ts";
import { describeNetwork, setNetwork } from "../traffic/network-api.ts";
import { createDeployHandlers } from "./deploys.ts";
import { createImageHandlers } from "./images.ts";
import { ingressEntity, setIngress, setMaintenance } from "./ingress.ts";
import { createVolumeHandlers } from "./volumes.ts";

/** Returns the body of a request, or its query. The values of a repeated parameter are joined with commas. */
async function readInput({ method, raw, query }: ApiRequest, call: ServiceCall): Promise<unknown> {
  const { bytesMax = 2 << 20, isUpload = false } = SERVICE_CALLS[call];
  if (isUpload || (method !== "POST" && method !== "PUT"))
    return Object.fromEntries([...new Set(query.keys())].map((key) => [key, query.getAll(key).join(",")]));
  requireJson(raw);
  // The parser's message would quote the body, which may be a secret.
  return await readJson(raw, () => "the body is not JSON", bytesMax);
}

/** Returns the function that answers the calls of services. fleet has checked the client's rights. */
export function serviceApi(
  parts: Parts,
  { replicas, host, traffic }: { replicas: Pick<Replicas, "failureLog">; host: ReplicaHost; traffic: TrafficLog },
  notifications: Notifications,
  history: History,
  images?: ClusterImages,
): Services["call"] {
  const { keyring } = parts;
  const handlers: Handlers = {
    ...createVolumeHandlers(parts),
    ...createImageHandlers(parts, images),
    ...notifications.handlers,
    ...history.handlers,
    ...createDeployHandlers(parts),
    setMaintenance: ({ maintenance }, name) => setMaintenance(parts, name, maintenance),
    failureLog: async ({ unit, revision }) => ({ lines: await replicas.failureLog(unit, revision) }),
    localRun: (_, name) => host.state.runs[replicaUnit(name, RUN)] ?? {},
    localPath: async ({ path }) => ({
      exists: await parts.manager.hasPath?.(path),
      foreignWriters: parts.manager.isSystem === true ? await findForeignWriters(path) : [],
      offlineMachines: listOffline(parts.view).map((id) => parts.view.nameOf(id)),
    }),
    traffic: ({ afterMs }) => traffic.after(afterMs),
    replicaTargets: (query) => replicaTargets(parts, query),
    exportKey: async () => ({ file: await keyring.export() }),
    importKey: ({ file }) => importKey(parts, file),
    rekey: ({ isForgetting }) => keyring.rotate(isForgetting),
    getNetwork: () => describeNetwork(parts),
    setNetwork: (request) => setNetwork(parts, request),
    getIngress: () => ingressEntity(parts),
    setIngress: (request) => setIngress(parts, request),
  };
  return async <Call extends ServiceCall>(call: Call, request: ApiRequest, name: string) => {
    const input = await readInput(request, call);
    const { project } = request;
    const allowed: Handlers =
      project === undefined ? handlers : { ...handlers, ...confineHandlers(parts, handlers, project, images) };
    try {
      return await allowed[call](parseRequest(call, input), name, request);
    } catch (cause) {
      throw cause instanceof ServiceError || cause instanceof NoKeyError
        ? new ApiError(409, cause.message, { cause })
        : cause;
    }
  };
}
