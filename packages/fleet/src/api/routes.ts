import { ApiError } from "../errors.ts";
import { SERVICE_CALLS, type ServiceCall } from "../service-calls.ts";
import { demand } from "./access.ts";
import { attachToUnit } from "./attach.ts";
import type { ApiContext } from "./context.ts";
import { deleteCordon, getCordon, putCordon } from "./cordon.ts";
import { discovery } from "./discovery.ts";
import { execInUnit } from "./exec.ts";
import { listFeatures } from "./features.ts";
import { type ApiRequest, type FleetAction, sendJson } from "./http.ts";
import { listMachines, patchMachines } from "./machines.ts";
import { listConditions, listEvents, machineTargets } from "./monitoring.ts";
import { searchJournal, unitJournal, unitStatus } from "./owner.ts";
import { placeUnit } from "./place.ts";
import { authorizeProject } from "./project-access.ts";
import { serviceHandler } from "./services.ts";
import { getState, listStates } from "./states.ts";
import { copyFiles, openTunnel } from "./streams.ts";
import { deleteUnit, getUnit, listUnits, putUnit, whyUnit } from "./units.ts";
import { serveVolumeData, VOLUME_DATA } from "./volume-data.ts";
import { unitVolumes } from "./volumes.ts";

type Handler = (context: ApiContext, request: ApiRequest, name: string) => void | Promise<void>;

interface Route {
  /** `:name` stands for the name of a unit, service or secret, or the id of a machine. */
  readonly path: string;
  /** Each with the least that a client needs for it. */
  readonly methods: Readonly<Record<string, readonly [FleetAction, Handler]>>;
  /** fleet's error for any other method. */
  readonly refusal: { readonly status: number; readonly message: string };
}

const only = (methods: string) => ({ status: 405, message: `only ${methods} supported against this resource` });
const describe: Handler = (_, { raw, response }) => sendJson(response, 200, discovery(raw.headers.host ?? "localhost"));

function listServiceRoutes(): Route[] {
  const byPath = Map.groupBy(Object.keys(SERVICE_CALLS) as ServiceCall[], (call) => SERVICE_CALLS[call].path);
  return [...byPath].map(([path, calls]) => {
    const methods = Object.fromEntries(
      calls.map((call) => [SERVICE_CALLS[call].method, [SERVICE_CALLS[call].needs, serviceHandler(call)] as const]),
    );
    return { path, methods, refusal: only(Object.keys(methods).join(" and ")) };
  });
}

/** All calls below `/fleet/v1`, except for the transfers of `volume-data.ts`. */
export const ROUTES: readonly Route[] = [
  {
    path: "/discovery",
    methods: { GET: ["status", describe] },
    refusal: { status: 400, message: "only HTTP GET supported against this resource" },
  },
  {
    path: "/machines",
    methods: { GET: ["status", listMachines], PATCH: ["machine-write", patchMachines] },
    refusal: only("GET and PATCH"),
  },
  {
    path: "/machines/:name/cordon",
    methods: { GET: ["status", getCordon], PUT: ["machine-run", putCordon], DELETE: ["machine-run", deleteCordon] },
    refusal: only("GET, PUT and DELETE"),
  },
  { path: "/units", methods: { GET: ["status", listUnits] }, refusal: only("GET") },
  {
    path: "/units/:name",
    methods: { GET: ["status", getUnit], DELETE: ["unit-run", deleteUnit], PUT: ["unit-run", putUnit] },
    refusal: only("GET, PUT and DELETE"),
  },
  { path: "/units/:name/place", methods: { PUT: ["unit-run", placeUnit] }, refusal: only("PUT") },
  { path: "/units/:name/volumes", methods: { GET: ["status", unitVolumes] }, refusal: only("GET") },
  { path: "/units/:name/why", methods: { GET: ["status", whyUnit] }, refusal: only("GET") },
  { path: "/units/:name/status", methods: { GET: ["status", unitStatus] }, refusal: only("GET") },
  { path: "/units/:name/journal", methods: { GET: ["logs", unitJournal] }, refusal: only("GET") },
  { path: "/units/:name/exec", methods: { POST: ["machine-write", execInUnit] }, refusal: only("POST") },
  { path: "/units/:name/files", methods: { POST: ["machine-write", copyFiles] }, refusal: only("POST") },
  { path: "/units/:name/tunnel", methods: { POST: ["machine-write", openTunnel] }, refusal: only("POST") },
  { path: "/units/:name/attach", methods: { POST: ["unit-write", attachToUnit] }, refusal: only("POST") },
  { path: "/features", methods: { GET: ["status", listFeatures] }, refusal: only("GET") },
  { path: "/journal", methods: { GET: ["logs", searchJournal] }, refusal: only("GET") },
  { path: "/conditions", methods: { GET: ["status", listConditions] }, refusal: only("GET") },
  { path: "/events", methods: { GET: ["status", listEvents] }, refusal: only("GET") },
  { path: "/prometheus/machines", methods: { GET: ["status", machineTargets] }, refusal: only("GET") },
  { path: "/state", methods: { GET: ["status", listStates] }, refusal: only("GET") },
  { path: "/state/:name", methods: { GET: ["status", getState] }, refusal: only("GET") },
  ...listServiceRoutes(),
];

const PATTERNS = ROUTES.map((one) => [new RegExp(`^${one.path.replace(":name", "([^/]+)")}$`), one] as const);

/** Handles a request below `/fleet/v1` or `/v1-alpha`; `path` is the rest of its path. @throws ApiError */
export async function route(context: ApiContext, request: ApiRequest, path: string): Promise<void> {
  if (path === "") throw new ApiError(405, "");
  if (path.startsWith(VOLUME_DATA)) {
    demand(request, "status");
    return await serveVolumeData(context, request, path.slice(VOLUME_DATA.length));
  }
  for (const [pattern, { path: template, methods, refusal }] of PATTERNS) {
    const match = pattern.exec(path);
    if (match === null) continue;
    const found = Object.hasOwn(methods, request.method) ? methods[request.method] : undefined;
    if (found === undefined) throw new ApiError(refusal.status, refusal.message);
    const [action, handler] = found;
    const name = decodeName(match[1] ?? "");
    if (request.project === undefined) demand(request, action);
    else authorizeProject(context.registry.view, request, template, name);
    return await handler(context, request, name);
  }
  throw new ApiError(404, "");
}

function decodeName(name: string): string {
  try {
    return decodeURIComponent(name);
  } catch (cause) {
    throw new ApiError(400, "malformed escape in URL", { cause });
  }
}
