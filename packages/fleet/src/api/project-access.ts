// The calls that the credential of a project may make. Every call that is not listed here is refused.
import { isJsonObject, parseJsonObject } from "@keelson/types";
import { ApiError } from "../errors.ts";
import type { RegistryView } from "../registry/view.ts";
import { SERVICE_CALLS, type ServiceCall } from "../service-calls.ts";
import type { ApiRequest } from "./http.ts";

/**
 * What a call is limited to:
 *
 * - `service`, `replica` and `project`: the name in its path must be one of the project's, and so must each `unit` of its query.
 * - `query`: fleetd sets `project` in its query, by which the handler filters. That also holds on a machine to which the call is forwarded.
 * - `handler`: its handler filters the response or checks the request.
 */
type Scope = "service" | "replica" | "project" | "query" | "handler";

export const PROJECT_SERVICE_CALLS = {
  listServices: "handler",
  deploy: "handler",
  getService: "service",
  destroyService: "service",
  scale: "service",
  rollback: "service",
  restart: "service",
  setMaintenance: "service",
  failureLog: "service",
  startRun: "service",
  localRun: "service",
  runCommand: "handler",
  rollbackProject: "project",
  stopProject: "project",
  startProject: "project",
  restartProject: "project",
  listReleases: "project",
  getOrigin: "project",
  getHistory: "query",
  getStats: "query",
  listSecrets: "handler",
  setSecret: "handler",
  removeSecret: "handler",
  listImages: "handler",
  planPush: "handler",
  pushBlob: "handler",
  pushImage: "handler",
  removeImage: "handler",
} as const satisfies Partial<Record<ServiceCall, Scope>>;

/** The calls whose handlers in `@keelson/services` must limit them. */
export type CheckedCall = {
  [Call in keyof typeof PROJECT_SERVICE_CALLS]: (typeof PROJECT_SERVICE_CALLS)[Call] extends "handler" ? Call : never;
}[keyof typeof PROJECT_SERVICE_CALLS];

const SCOPES = new Map<string, Scope>([
  // fleetctl needs the machines to read the journal from each of them.
  ["GET /machines", "handler"],
  ["GET /conditions", "handler"],
  ["GET /features", "handler"],
  ["GET /journal", "handler"],
  ["GET /state", "handler"],
  ["GET /units", "handler"],
  ["GET /units/:name", "replica"],
  ["GET /units/:name/status", "replica"],
  ["GET /units/:name/journal", "replica"],
  ["GET /units/:name/why", "replica"],
  ["POST /units/:name/attach", "replica"],
  ...Object.entries(PROJECT_SERVICE_CALLS).map(([call, scope]) => {
    const { method, path } = SERVICE_CALLS[call as ServiceCall];
    return [`${method} ${path}`, scope] as const;
  }),
]);

/** Returns the project of a service. */
export function findProjectOf(view: RegistryView, service: string): unknown {
  const wanted = parseJsonObject(view.serviceEntries("service").get(service)?.value ?? "")?.["wanted"];
  const runtime = isJsonObject(wanted) ? wanted["runtime"] : undefined;
  return isJsonObject(runtime) ? runtime["project"] : undefined;
}

/** Returns the service of a replica, or of the pattern `NAME@*.service`. */
export const findServiceOf = (unit: string): string => /^(.*)@(?:\*|\d+)\.service$/.exec(unit)?.[1] ?? "";

/**
 * Returns the time since which a service's name has belonged to its project. The journal may have earlier entries of another project under that
 * name. Until the controller has recorded the time, it is that of the service's oldest revision.
 */
function findOwnedSince(view: RegistryView, service: string): number {
  const read = (kind: string) => parseJsonObject(view.serviceEntries(kind).get(service)?.value ?? "") ?? {};
  const [{ project, sinceMs }, { history }] = [read("owner"), read("service")];
  const oldest: unknown = Array.isArray(history) ? history[0] : undefined;
  const found = project === findProjectOf(view, service) ? sinceMs : isJsonObject(oldest) && oldest["createdMs"];
  if (typeof found === "number") return found;
  throw new ApiError(409, `this fleetd cannot tell since when ${service} has existed: ask an upgraded server`);
}

/** Raises `sinceMs` in the query of a project's credential, so that it reads only its own project's part of the units' journals. @throws ApiError */
export function limitJournal(
  view: RegistryView,
  { project, query }: Pick<ApiRequest, "project" | "query">,
  units: readonly string[],
): void {
  if (project === undefined) return;
  const times = units.map((unit) => findOwnedSince(view, findServiceOf(unit)));
  query.set("sinceMs", String(Math.max(Number(query.get("sinceMs")), ...times)));
}

/** Reports whether a client may know of a unit. The credential of a project sees only that project's replicas. */
export function isVisible(view: RegistryView, { project }: Pick<ApiRequest, "project">, unit: string): boolean {
  return project === undefined || findProjectOf(view, findServiceOf(unit)) === project;
}

/** Refuses a call that is not about the caller's project. What belongs to others seems not to exist. `path` is that of the route. @throws ApiError */
export function authorizeProject(
  view: RegistryView,
  { method, query, project }: Pick<ApiRequest, "method" | "query" | "project">,
  path: string,
  name: string,
): void {
  const scope = SCOPES.get(`${method} ${path}`);
  if (scope === undefined || (scope === "project" && name !== project))
    throw new ApiError(403, `this credential is limited to the project ${project}, and may not call ${method} ${path}`);
  if (scope === "query") query.set("project", project ?? "");
  if (scope === "service" && findProjectOf(view, name) !== project)
    throw new ApiError(404, `service ${name} does not exist`);
  const isOwn = (unit: string) => isVisible(view, { project }, unit);
  if (![...query.getAll("unit"), ...(scope === "replica" ? [name] : [])].every(isOwn))
    throw new ApiError(404, "unit does not exist");
}
