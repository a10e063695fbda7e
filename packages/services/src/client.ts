// For programs that talk to fleetd: nothing of the daemon is loaded.
import {
  ApiError,
  FEATURES,
  type FleetClient,
  hasFeature,
  SERVICE_CALLS,
  type ServiceCall,
} from "@keelson/fleet/client";
import type {
  BackupStatusEntity,
  ChangesEntity,
  IngressEntity,
  NetworkEntity,
  ReleaseEntity,
  RunEntity,
  SecretsEntity,
  ServiceEntity,
  TrafficEntity,
} from "./api/entities.ts";
import type { CallInput, CallResponse } from "./api/validation.ts";

export { nameInProject, parseReplicaUnit, replicaUnit, serviceName } from "@keelson/service-records/names";
export type * from "./api/entities.ts";
export type { CallInput, CallResponse };

/** The calls of fleet's API for services, secrets and the ingress. Changes return when they are recorded; the cluster then carries them out. */
export class ServicesClient {
  readonly #client: FleetClient;

  constructor(client: FleetClient) {
    this.#client = client;
  }

  /** Makes any call of `SERVICE_CALLS`, and validates its response. `name` replaces `:name` in the path. The other methods are shorthands. @throws ApiError */
  async call<Call extends ServiceCall>(call: Call, input: CallInput<Call>, name = ""): Promise<CallResponse<Call>> {
    const { method, path } = SERVICE_CALLS[call];
    const target = path.slice(1).replace(":name", encodeURIComponent(name));
    const hasBody = method === "POST" || method === "PUT";
    const body = await (hasBody ? this.#send(method, target, input) : this.#send(method, target + formatQuery(input)));
    // Loading the schemas at the start would slow down every command of fleetctl.
    const { parseResponse } = await import("./api/validation.ts");
    return parseResponse(call, body);
  }

  /** Makes a call whose body is a stream. @throws ApiError */
  async upload<Call extends ServiceCall>(
    call: Call,
    query: CallInput<Call>,
    request: Pick<Parameters<FleetClient["stream"]>[0], "body" | "headers" | "signal">,
  ): Promise<void> {
    const path = SERVICE_CALLS[call].path.slice(1) + formatQuery(query);
    await Array.fromAsync(this.#client.stream({ ...request, method: "POST", path })).catch(this.#explain);
  }

  async services(): Promise<ServiceEntity[]> {
    return (await this.call("listServices", {})).services;
  }

  /** Returns undefined when the service does not exist, or this fleetd knows none. */
  async service(name: string): Promise<ServiceEntity | undefined> {
    return await this.call("getService", {}, name).catch((error: unknown) => {
      if (error instanceof ApiError && [404, 501].includes(error.status)) return undefined;
      throw error;
    });
  }

  /** Refuses settings that the fleetd at the endpoint would silently drop. */
  async deploy(request: CallInput<"deploy">): Promise<ChangesEntity> {
    await this.#checkFeatures(request);
    const warnings = await this.#checkNetworks(request);
    const result = await this.call("deploy", request);
    return { ...result, warnings: [...result.warnings, ...warnings] };
  }

  /** A fleetd checks the versions of all machines, but only for the settings that it knows. */
  async #checkFeatures(request: CallInput<"deploy">): Promise<void> {
    const { listNeededFeatures } = await import("@keelson/service-records/schemas");
    const needs = request.services.flatMap((service) =>
      listNeededFeatures(service).map(({ feature, key = FEATURES[feature].label }) => ({
        feature,
        subject: `${service.places[key] ?? service.name}: ${key}`,
      })),
    );
    if (request.isAtomic === true) needs.unshift({ feature: "atomicDeploys", subject: "--atomic" });
    if (needs.length === 0) return;
    // If the endpoint knows the settings, this refuses them with the names of the outdated machines.
    const { displaced } = await this.call("deploy", { ...request, isDryRun: true });
    // Endpoints list their features since 0.6.0. Of the earlier ones, only 0.5.0 reports displaced units.
    const oldestVersion = displaced === undefined ? "0.4.0" : "0.5.0";
    const newer = needs.filter(({ feature }) => !hasFeature(oldestVersion, feature));
    if (newer.length === 0) return;
    const supported = await this.#client.features();
    const missing = newer.find(({ feature }) => !supported.has(feature));
    if (missing === undefined) return;
    const { since } = FEATURES[missing.feature];
    const remedy = `upgrade fleetd at ${this.#client.endpoint} and on all other machines`;
    throw new ApiError(409, `${missing.subject} needs Keelson ${since} or later: ${remedy}`);
  }

  /** A fleetd of 0.5.0 drops the networks of a service. Refuses services that depend on them, and returns a warning for others. */
  async #checkNetworks(request: CallInput<"deploy">): Promise<string[]> {
    const { services } = request;
    if (services.every(({ settings }) => settings.networks === undefined)) return [];
    if ((await this.call("deploy", { ...request, isDryRun: true })).deployments !== undefined) return [];
    const { dependsOnNetworks } = await import("@keelson/service-records/schemas");
    const problem = `separating or sharing networks needs Keelson 0.6.0 or later: upgrade fleetd at ${this.#client.endpoint}`;
    const needy = services.find((service) => dependsOnNetworks(service, services));
    if (needy !== undefined) throw new ApiError(409, `${needy.places[""] ?? needy.name}: ${problem}`);
    return [`the project stays one network, because ${problem}`];
  }

  scale(name: string, replicas: number): Promise<ChangesEntity> {
    return this.call("scale", { replicas }, name);
  }

  rollback(
    name: string,
    revision: number | undefined,
    forgetData?: readonly string[],
    skipsBackup?: boolean,
    isForced?: boolean,
  ): Promise<ChangesEntity> {
    return this.call("rollback", { revision, forgetData: forgetData?.slice(), skipsBackup, isForced }, name);
  }

  /** Returns the releases of a project, the oldest first. Returns undefined if this fleetd stores none, as in version 0.5.0. */
  async releases(project: string): Promise<readonly ReleaseEntity[] | undefined> {
    try {
      return (await this.call("listReleases", {}, project)).releases;
    } catch (error) {
      // An older fleetd refuses the calls that it does not know to the credential of a project.
      if (error instanceof ApiError && [403, 404, 501].includes(error.status)) return undefined;
      throw error;
    }
  }

  restart(name: string, isRecreating?: boolean): Promise<ChangesEntity> {
    return this.call("restart", { isRecreating }, name);
  }

  async destroy(name: string): Promise<void> {
    await this.call("destroyService", {}, name);
  }

  /** Returns the last output of the replica that made a deploy fail, from its machine. */
  async failureLog({ name, failure, requested }: ServiceEntity): Promise<readonly string[]> {
    if (failure?.unit === undefined || failure.machineId === undefined) return [];
    const query = { unit: failure.unit, revision: requested, machineID: failure.machineId };
    return (await this.call("failureLog", query, name)).lines;
  }

  /** Starts a run of a job, and returns the number of the run. */
  async run(name: string): Promise<number> {
    return (await this.call("startRun", {}, name)).number;
  }

  /** Returns when a run started, by the clock of its machine's journal; undefined if that machine has not started it. */
  async startOf(name: string, { number, createdMs, machineId = "" }: RunEntity): Promise<number | undefined> {
    const found = await this.call("localRun", { machineID: machineId }, name);
    return found.number === number && found.createdMs === createdMs ? found.startedMs : undefined;
  }

  traffic(machineId: string, afterMs: number): Promise<TrafficEntity> {
    return this.call("traffic", { machineID: machineId, afterMs });
  }

  secrets(): Promise<SecretsEntity> {
    return this.call("listSecrets", {});
  }

  setSecret(name: string, value: Uint8Array): Promise<ChangesEntity> {
    return this.call("setSecret", { value: Buffer.from(value).toString("base64") }, name);
  }

  async removeSecret(name: string): Promise<void> {
    await this.call("removeSecret", {}, name);
  }

  async exportKey(): Promise<string> {
    return (await this.call("exportKey", {})).file;
  }

  async importKey(file: string): Promise<void> {
    await this.call("importKey", { file });
  }

  async rekey(isForgetting: boolean): Promise<void> {
    await this.call("rekey", { isForgetting });
  }

  /** Reports the backups as inactive if this fleetd does not support them, as in version 0.4.0. */
  async readBackupStatus(): Promise<BackupStatusEntity> {
    return await this.call("getBackupStatus", {}).catch((error: unknown) => {
      if (error instanceof ApiError && [404, 501].includes(error.status)) return { isActive: false, problems: [] };
      throw error;
    });
  }

  network(): Promise<NetworkEntity> {
    return this.call("getNetwork", {});
  }

  async setNetwork(changes: CallInput<"setNetwork">): Promise<void> {
    await this.call("setNetwork", changes);
  }

  ingress(): Promise<IngressEntity> {
    return this.call("getIngress", {});
  }

  async setIngress(request: CallInput<"setIngress">): Promise<void> {
    await this.call("setIngress", request);
  }

  #send(...args: Parameters<FleetClient["call"]>): Promise<unknown> {
    return this.#client.call(...args).catch(this.#explain);
  }

  readonly #explain = (error: unknown): never => {
    if (!(error instanceof ApiError) || error.status === 0) throw error;
    // No script expects upstream's prefix from these calls.
    const message = error.message.replace(/^googleapi: Error \d+: */, "");
    const silence =
      error.status === 404 ? "does not support this request: upgrade it" : `answers ${error.status} (see its log)`;
    throw new ApiError(error.status, message || `fleetd at ${this.#client.endpoint} ${silence}`);
  };
}

function formatQuery(input: object): string {
  const query = new URLSearchParams();
  for (const [key, value] of Object.entries(input)) if (value !== undefined) query.set(key, String(value));
  return query.size === 0 ? "" : `?${query.toString()}`;
}
