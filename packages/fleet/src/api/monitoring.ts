import { ApiError } from "../errors.ts";
import { readBatches } from "../events/store.ts";
import type { ApiContext } from "./context.ts";
import { type ApiRequest, sendJson } from "./http.ts";
import { findProjectOf } from "./project-access.ts";

/** `GET /events?after=`: the stored events, and the value of `after` for the next ones. */
export async function listEvents({ registry }: ApiContext, { query, response }: ApiRequest): Promise<void> {
  const after = Number(query.get("after"));
  if (!Number.isSafeInteger(after) || after < 0) throw new ApiError(400, "after must be a whole number");
  const batches = await readBatches(registry, after);
  sendJson(response, 200, { events: batches.flatMap(({ events }) => events), after: batches.at(-1)?.serial ?? after });
}

/** `GET /conditions`: what is wrong in the cluster. With `?local`, what this machine finds at the moment, without the usual delays. */
export async function listConditions(
  { conditions, registry }: ApiContext,
  { query, response, project }: ApiRequest,
): Promise<void> {
  const monitor = conditions?.();
  await monitor?.refresh();
  if (project !== undefined) {
    const own = monitor
      ?.list()
      .filter(({ kind, name }) => kind === "service" && findProjectOf(registry.view, name) === project);
    sendJson(response, 200, { conditions: own ?? [] });
  } else if (query.has("local"))
    sendJson(response, 200, { conditions: monitor?.findOwn() ?? [], isSettled: monitor?.isSettled });
  else sendJson(response, 200, { conditions: monitor?.list() ?? [] });
}

/** `GET /prometheus/machines`: the fleetds that listen on the network, for `http_sd_configs`. */
export function machineTargets({ registry: { view } }: ApiContext, { response }: ApiRequest): void {
  const groups = view.machines().flatMap(({ record: { id, apiUrl = "" } }) => {
    const [, scheme, target] = /^(https?):\/\/([^/]+)/.exec(apiUrl) ?? [];
    return target === undefined ? [] : { targets: [target], labels: { __scheme__: scheme, instance: view.nameOf(id) } };
  });
  sendJson(response, 200, groups);
}
