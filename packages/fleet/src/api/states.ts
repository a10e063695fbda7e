import { ApiError } from "../errors.ts";
import { stateKey, type UnitState } from "../registry/state-table.ts";
import type { ApiContext } from "./context.ts";
import { stateEntity } from "./entities.ts";
import { type ApiRequest, sendJson } from "./http.ts";
import { pageOf } from "./paging.ts";
import { isVisible } from "./project-access.ts";
import { streamChanges } from "./watch.ts";

/** `GET /state`, optionally of one machine or unit. */
export async function listStates({ registry, tokenLimit }: ApiContext, request: ApiRequest): Promise<void> {
  const { view } = registry;
  const machine = request.query.get("machineID") ?? "";
  const unit = request.query.get("unitName") ?? "";
  const keyOf = ({ name, state }: UnitState) => stateKey(name, state.machineId);
  const ofUnit = (key: string) => view.statesOf(unit).filter((found) => keyOf(found) > key);
  const statesAfter = function* (key: string) {
    for (const found of unit === "" ? view.statesAfter(key) : ofUnit(key)) {
      if (!isVisible(view, request, found.name)) continue;
      if (machine === "" || found.state.machineId === machine) yield found;
    }
  };
  const entityOf = ({ name, state }: UnitState) => stateEntity(name, state);
  if (request.query.has("watch")) {
    const all = () => statesAfter("");
    return await streamChanges(registry, request, { all, keyOf, entityOf, partsOf: ({ state }) => [state] });
  }
  const { items, next } = pageOf(statesAfter, keyOf, request.query, tokenLimit);
  const states = items.map(entityOf);
  sendJson(request.response, 200, { ...(next === undefined ? {} : { nextPageToken: next }), states });
}

/** `GET /state/<n>`: the state of an ordinary unit on its machine, or of a global one on the first machine. */
export function getState({ registry }: ApiContext, { response }: ApiRequest, name: string): void {
  const states = registry.view.states(name);
  const target = registry.view.unit(name)?.target;
  const state = (target === undefined ? undefined : states.get(target)) ?? [...states.values()][0];
  if (state === undefined) throw new ApiError(404, "unit state does not exist");
  sendJson(response, 200, stateEntity(name, state));
}
