// For programs that talk to fleetd: nothing of the daemon is loaded.
import { ApiError, type FleetClient } from "@keelson/fleet/client";
import type * as z from "zod";
import type { AgentState } from "./agent/host.ts";
import type {
  ChangesEntity,
  IngressEntity,
  NetworkEntity,
  RunEntity,
  SecretsEntity,
  ServiceEntity,
  TrafficEntity,
} from "./api/entities.ts";
import type { DeployRequest, IngressRequest, Singletons } from "./core/schemas.ts";

export type * from "./api/entities.ts";

const at = (kind: "services" | "secrets", name: string): string => `${kind}/${encodeURIComponent(name)}`;

/** The calls of fleet's API for services, secrets and the ingress. Changes return when they are recorded; the cluster then carries them out. */
export class ServicesClient {
  readonly #client: FleetClient;

  constructor(client: FleetClient) {
    this.#client = client;
  }

  async services(): Promise<ServiceEntity[]> {
    return (await this.#call<{ services: ServiceEntity[] }>("GET", "services")).services;
  }

  /** Returns undefined when the service does not exist, or this fleetd knows none. */
  async service(name: string): Promise<ServiceEntity | undefined> {
    return await this.#call<ServiceEntity>("GET", at("services", name)).catch((error: unknown) => {
      if (error instanceof ApiError && [404, 501].includes(error.status)) return undefined;
      throw error;
    });
  }

  deploy(request: z.input<typeof DeployRequest>): Promise<ChangesEntity> {
    return this.#call("POST", "services", request);
  }

  scale(name: string, replicas: number): Promise<ChangesEntity> {
    return this.#call("PUT", `${at("services", name)}/scale`, { replicas });
  }

  rollback(name: string, revision: number, forgetData?: readonly string[]): Promise<ChangesEntity> {
    return this.#call("POST", `${at("services", name)}/rollback`, { revision, forgetData });
  }

  restart(name: string): Promise<ChangesEntity> {
    return this.#call("POST", `${at("services", name)}/restart`, {});
  }

  destroy(name: string): Promise<void> {
    return this.#call("DELETE", at("services", name));
  }

  /** Returns the last output of the replica that made a deploy fail, from its machine. */
  async failureLog({ name, failure, requested }: ServiceEntity): Promise<string[]> {
    if (failure?.unit === undefined || failure.machineId === undefined) return [];
    const query = new URLSearchParams({
      unit: failure.unit,
      revision: String(requested),
      machineID: failure.machineId,
    });
    return (await this.#call<{ lines: string[] }>("GET", `${at("services", name)}/failure-log?${query.toString()}`))
      .lines;
  }

  /** Has a job run now, and returns the number of the run. */
  async run(name: string): Promise<number> {
    return (await this.#call<{ number: number }>("POST", `${at("services", name)}/runs`, {})).number;
  }

  /** Returns when a run started, by the clock of its machine's journal; undefined if that machine has not started it. */
  async startOf(name: string, { number, createdMs, machineId = "" }: RunEntity): Promise<number | undefined> {
    const found = await this.#call<Partial<AgentState["runs"][string]>>(
      "GET",
      `${at("services", name)}/local-run?machineID=${machineId}`,
    );
    return found.number === number && found.createdMs === createdMs ? found.startedMs : undefined;
  }

  traffic(machineId: string, afterMs: number): Promise<TrafficEntity> {
    return this.#call("GET", `traffic?machineID=${encodeURIComponent(machineId)}&afterMs=${afterMs}`);
  }

  secrets(): Promise<SecretsEntity> {
    return this.#call("GET", "secrets");
  }

  setSecret(name: string, value: Uint8Array): Promise<ChangesEntity> {
    return this.#call("PUT", at("secrets", name), { value: Buffer.from(value).toString("base64") });
  }

  removeSecret(name: string): Promise<void> {
    return this.#call("DELETE", at("secrets", name));
  }

  async exportKey(): Promise<string> {
    return (await this.#call<{ file: string }>("POST", "cluster-key/export", {})).file;
  }

  importKey(file: string): Promise<void> {
    return this.#call("PUT", "cluster-key", { file });
  }

  rekey(isForgetting: boolean): Promise<void> {
    return this.#call("POST", "cluster-key/rotate", { isForgetting });
  }

  network(): Promise<NetworkEntity> {
    return this.#call("GET", "network");
  }

  setNetwork(changes: Singletons["network"]): Promise<void> {
    return this.#call("PUT", "network", changes);
  }

  ingress(): Promise<IngressEntity> {
    return this.#call("GET", "ingress");
  }

  setIngress(request: IngressRequest): Promise<void> {
    return this.#call("PUT", "ingress", request);
  }

  async #call<T>(...args: Parameters<FleetClient["call"]>): Promise<T> {
    try {
      return (await this.#client.call(...args)) as T;
    } catch (error) {
      if (!(error instanceof ApiError) || error.status === 0) throw error;
      // No script expects upstream's prefix from these calls.
      const message = error.message.replace(/^googleapi: Error \d+: */, "");
      const silence =
        error.status === 404 ? "does not know services: upgrade it" : `answers ${error.status} (see its log)`;
      throw new ApiError(error.status, message || `fleetd at ${this.#client.endpoint} ${silence}`);
    }
  }
}
