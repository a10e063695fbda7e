import { ApiError, type ApiRequest, readJson } from "@keelson/fleet";
import { requireJson, type ServiceCall, type Services } from "@keelson/fleet/internal";
import * as z from "zod";
import type { ReplicaHost } from "../agent/host.ts";
import type { Replicas } from "../agent/replicas.ts";
import { NoKeyError, ServiceError } from "../core/errors.ts";
import { RUN, replicaUnit } from "../core/names.ts";
import { DeployRequest, IngressRequest, Settings, SINGLETONS } from "../core/schemas.ts";
import { replicaTargets } from "../monitoring/targets.ts";
import type { TrafficLog } from "../monitoring/traffic-log.ts";
import type { Parts } from "../parts.ts";
import { deploy, destroy, existing, restart, rollback, scale, startRun } from "./changes.ts";
import { serviceEntities } from "./describe.ts";
import { ingressEntity, setIngress } from "./ingress.ts";
import { describeNetwork, setNetwork } from "./network.ts";
import { listSecrets, removeSecret, setSecret } from "./secrets.ts";

/** The most services of a deploy, each with the most files, in base64. */
const DEPLOY_BYTES_MAX = 64 << 20;

async function bodyOf<T>({ raw }: ApiRequest, schema: z.ZodType<T>, bytesMax = 2 << 20): Promise<T> {
  requireJson(raw);
  // The parser's message would quote the body, which may be a secret.
  const { data, error } = schema.safeParse(await readJson(raw, () => "the body is not JSON", bytesMax));
  if (error === undefined) return data;
  throw new ApiError(400, `${error.issues[0]?.path.join(".")}: ${error.issues[0]?.message}`);
}

/** Returns the function that answers the calls of services. fleet has checked the client's rights. */
export function serviceApi(
  parts: Parts,
  { replicas, host, traffic }: { replicas: Pick<Replicas, "failureLog">; host: ReplicaHost; traffic: TrafficLog },
): Services["call"] {
  const { view, keyring } = parts;
  const Empty = z.object({});
  const handlers: Record<ServiceCall, (request: ApiRequest, name: string) => unknown> = {
    listServices: () => ({ services: serviceEntities(parts, view.listedServices()) }),
    getService: (_, name) => serviceEntities(parts, [view.listedService(name) ?? existing(parts, name)])[0],
    deploy: async (request) => await deploy(parts, await bodyOf(request, DeployRequest, DEPLOY_BYTES_MAX)),
    destroyService: (_, name) => destroy(parts, name),
    scale: async (request, name) =>
      await scale(parts, name, (await bodyOf(request, Settings.pick({ replicas: true }))).replicas),
    rollback: async (request, name) =>
      await rollback(
        parts,
        name,
        await bodyOf(request, DeployRequest.pick({ forgetData: true }).extend({ revision: z.int().min(1) })),
      ),
    restart: (request, name) => bodyOf(request, Empty).then(() => restart(parts, name)),
    failureLog: async ({ query }) => ({
      lines: await replicas.failureLog(query.get("unit") ?? "", Number(query.get("revision"))),
    }),
    startRun: (request, name) => bodyOf(request, Empty).then(() => startRun(parts, name)),
    localRun: (_, name) => host.state.runs[replicaUnit(name, RUN)] ?? {},
    traffic: ({ query }) => traffic.after(Number(query.get("afterMs"))),
    replicaTargets: ({ query }) => replicaTargets(parts, query),
    listSecrets: () => listSecrets(parts),
    setSecret: async (request, name) =>
      await setSecret(
        parts,
        name,
        Buffer.from((await bodyOf(request, z.object({ value: z.base64() }))).value, "base64"),
      ),
    removeSecret: (_, name) => removeSecret(parts, name),
    exportKey: (request) => bodyOf(request, Empty).then(async () => ({ file: await keyring.export() })),
    importKey: async (request) => await keyring.import((await bodyOf(request, z.object({ file: z.string() }))).file),
    rekey: async (request) =>
      await keyring.rotate((await bodyOf(request, z.object({ isForgetting: z.boolean() }))).isForgetting),
    getNetwork: () => describeNetwork(parts),
    setNetwork: async (request) => await setNetwork(parts, await bodyOf(request, SINGLETONS.network)),
    getIngress: () => ingressEntity(parts),
    setIngress: async (request) => await setIngress(parts, await bodyOf(request, IngressRequest)),
  };
  return async (call, request, name) => {
    try {
      return await handlers[call](request, name);
    } catch (cause) {
      throw cause instanceof ServiceError || cause instanceof NoKeyError
        ? new ApiError(409, cause.message, { cause })
        : cause;
    }
  };
}
