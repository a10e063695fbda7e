import { ApiError, type ApiRequest, readJson } from "@keelson/fleet";
import { SERVICE_CALLS, type ServiceCall } from "@keelson/fleet/client";
import { requireJson, type Services } from "@keelson/fleet/internal";
import { findForeignWriters } from "@keelson/volumes/foreign-writers";
import type { ReplicaHost } from "../agent/host.ts";
import type { Replicas } from "../agent/replicas.ts";
import { NoKeyError, ServiceError } from "../core/errors.ts";
import { RUN, replicaUnit } from "../core/names.ts";
import type { ClusterImages } from "../images/open.ts";
import { replicaTargets } from "../monitoring/targets.ts";
import type { TrafficLog } from "../monitoring/traffic-log.ts";
import type { Notifications } from "../notifications/open.ts";
import type { Parts } from "../parts.ts";
import { createVolumeHandlers } from "../volumes/api.ts";
import { importKey } from "../volumes/recover.ts";
import { deploy, destroy, existing, restart, rollback, scale, startRun } from "./changes.ts";
import { createDescriber } from "./describe.ts";
import { createImageHandlers } from "./images.ts";
import { ingressEntity, setIngress, setMaintenance } from "./ingress.ts";
import { describeNetwork, setNetwork } from "./network.ts";
import { checkPushedImages, confineHandlers } from "./project-handlers.ts";
import { rollBackProject, runCommand } from "./projects.ts";
import { listSecrets, removeSecret, setSecret } from "./secrets.ts";
import { type Handlers, parseRequest } from "./validation.ts";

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
  images?: ClusterImages,
): Services["call"] {
  const { view, keyring } = parts;
  const handlers: Handlers = {
    ...createVolumeHandlers(parts),
    ...createImageHandlers(parts, images),
    ...notifications.handlers,
    listServices: () => ({ services: view.listedServices().map(createDescriber(parts)) }),
    getService: (_, name) => createDescriber(parts)(view.listedService(name) ?? existing(parts, name)),
    async deploy(request) {
      await checkPushedImages(parts, request.services);
      return await deploy(parts, request);
    },
    destroyService: (_, name) => destroy(parts, name),
    scale: (request, name) => scale(parts, name, request.replicas),
    rollback: (request, name) => rollback(parts, name, request),
    rollbackProject: (request, name) => rollBackProject(parts, name, request),
    runCommand: ({ command }, name) => runCommand(parts, name, command),
    setMaintenance: ({ maintenance }, name) => setMaintenance(parts, name, maintenance),
    restart: (_, name) => restart(parts, name),
    failureLog: async ({ unit, revision }) => ({ lines: await replicas.failureLog(unit, revision) }),
    startRun: (_, name) => startRun(parts, name),
    localRun: (_, name) => host.state.runs[replicaUnit(name, RUN)] ?? {},
    localPath: async ({ path }) => ({
      exists: await parts.manager.hasPath?.(path),
      foreignWriters: parts.manager.isSystem === true ? await findForeignWriters(path) : [],
    }),
    traffic: ({ afterMs }) => traffic.after(afterMs),
    replicaTargets: (query) => replicaTargets(parts, query),
    listSecrets: () => listSecrets(parts),
    setSecret: ({ value }, name) => setSecret(parts, name, Buffer.from(value, "base64")),
    removeSecret: (_, name) => removeSecret(parts, name),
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
      project === undefined ? handlers : { ...handlers, ...confineHandlers(parts, handlers, project) };
    try {
      return await allowed[call](parseRequest(call, input), name, request);
    } catch (cause) {
      throw cause instanceof ServiceError || cause instanceof NoKeyError
        ? new ApiError(409, cause.message, { cause })
        : cause;
    }
  };
}
