// A client reaches only one server. If another one is a better place for its image, the first one passes the calls on.

import type { IncomingMessage } from "node:http";
import { PassThrough } from "node:stream";
import { ApiError, FleetClient, SERVICE_CALLS } from "@keelson/fleet/client";
import type { ClusterTls } from "@keelson/images/cluster-sources";
import type { ServiceView } from "@keelson/service-records/core";
import { ServiceError } from "@keelson/service-records/schemas";
import type { MachineId } from "@keelson/types";
import type * as z from "zod";
import { listImageServers } from "./core/placement.ts";
import {
  type BlobQuery,
  PushedImageEntity,
  PushPlanEntity,
  type PushPlanRequest,
  type PushRequest,
} from "./entities.ts";

type Plan = z.infer<typeof PushPlanEntity>;
type PlanRequest = Pick<z.infer<typeof PushPlanRequest>, "project" | "blobs">;

/** An upload of this size is not worth the question whether another server has more of the image. */
const SMALL_BYTES = 16 * 2 ** 20;
/** Times without an answer. A slow disk may need long to store a layer. */
const [PLAN_MS, STORE_MS] = [3_000, 300_000];

export const countMissingBytes = ({ blobs }: PlanRequest, offsets: Plan["offsets"]): number =>
  blobs.reduce((sum, { size }, i) => sum + size - (offsets[i] ?? size), 0);

/** Makes the calls of a push at other servers, with the rights of this one. So the caller must have checked those of the client. */
export class PushRelay {
  readonly #view: ServiceView;
  readonly #machineId: MachineId;
  readonly #tls: ClusterTls | undefined;

  constructor({ view, machineId, tls }: { view: ServiceView; machineId: MachineId; tls: ClusterTls | undefined }) {
    this.#view = view;
    this.#machineId = machineId;
    this.#tls = tls;
  }

  /** Returns the plan of the server that lacks the fewest bytes, among those that have room. `own` is that of this one. @throws ServiceError */
  async choose(request: PlanRequest, own: Plan): Promise<Plan> {
    const count = ({ offsets }: Plan) => countMissingBytes(request, offsets);
    if (own.shortage === null && count(own) <= SMALL_BYTES) return own;
    const others = listImageServers(this.#view).filter(({ machineId }) => machineId !== this.#machineId);
    const answers = await Promise.allSettled(others.map(({ machineId }) => this.plan(machineId, request)));
    const plans = [own, ...answers.flatMap((one) => (one.status === "fulfilled" ? [one.value] : []))];
    // A server of 0.5.0 says nothing about its room, and would drop `isConfined`.
    const [best] = plans.filter(({ shortage }) => shortage === null).toSorted((a, b) => count(a) - count(b));
    if (best !== undefined) return best;
    throw explainShortage(plans.flatMap(({ shortage }) => shortage ?? []).join("; "));
  }

  async plan(server: MachineId, { project, blobs }: PlanRequest): Promise<Plan> {
    const path = SERVICE_CALLS.planPush.path.slice(1);
    const answer = await this.#use(server, PLAN_MS, (client) => client.call("POST", path, { project, blobs }));
    return { ...PushPlanEntity.parse(answer), server };
  }

  async sendBlob(server: MachineId, query: Omit<z.infer<typeof BlobQuery>, "server">, raw: IncomingMessage) {
    const search = new URLSearchParams(Object.entries(query).map(([key, value]) => [key, String(value)]));
    const path = `${SERVICE_CALLS.pushBlob.path.slice(1)}?${search.toString()}`;
    const headers: Record<string, string> =
      raw.headers["content-encoding"] === "zstd" ? { "Content-Encoding": "zstd" } : {};
    const [body, gone] = [new PassThrough(), new AbortController()];
    // Unlike `pipeline`, this leaves the connection open for an error message.
    raw.on("error", () => gone.abort(new ServiceError("the client has left"))).pipe(body);
    await this.#use(server, STORE_MS, (client) =>
      Array.fromAsync(client.stream({ method: "POST", path, headers, body, signal: gone.signal })),
    );
  }

  async commit(server: MachineId, request: Omit<z.infer<typeof PushRequest>, "server">): Promise<PushedImageEntity> {
    const path = SERVICE_CALLS.pushImage.path.slice(1);
    return PushedImageEntity.parse(await this.#use(server, STORE_MS, (client) => client.call("POST", path, request)));
  }

  async #use<T>(server: MachineId, timeoutMs: number, call: (client: FleetClient) => Promise<T>): Promise<T> {
    const endpoint = listImageServers(this.#view).find(({ machineId }) => machineId === server)?.url;
    const unreachable = `the server ${this.#view.nameOf(server)}, which receives the image, cannot be reached: try again`;
    if (endpoint === undefined) throw new ServiceError(unreachable);
    try {
      return await call(new FleetClient({ endpoint, timeoutMs, tls: this.#tls }));
    } catch (error) {
      if (!(error instanceof ApiError)) throw error;
      if (error.status === 0) throw new ApiError(503, unreachable, { cause: error });
      throw new ApiError(error.status, error.message.replace(/^googleapi: Error \d+: */, ""));
    }
  }
}

/** `shortage` names servers and amounts. */
export const explainShortage = (shortage: string): ServiceError =>
  new ServiceError(`there is too little free space for the image: ${shortage} (see: osctl disks, fleetctl image ls)`);
