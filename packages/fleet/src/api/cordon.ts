import { isJsonObject, type MachineId } from "@keelson/types";
import { leaversOf } from "../core/drain.ts";
import { ApiError } from "../errors.ts";
import { CORDON_OWNERS, type CordonOwner } from "../registry/machine-table.ts";
import type { ApiContext } from "./context.ts";
import type { CordonEntity } from "./entities.ts";
import { type ApiRequest, readJson, requireJson, sendJson } from "./http.ts";

/** `GET /machines/<id>/cordon`: who has cordoned the machine, and which units a drain still has to take off it. */
export function getCordon(context: ApiContext, request: ApiRequest, name: string): void {
  const { view } = context.registry;
  const id = machineOf(context, name);
  const scheduled = leaversOf(view.cluster(), id);
  const names = new Set(scheduled.map((unit) => unit.name));
  const stopping = view
    .allStates()
    .filter((one) => one.state.machineId === id && !names.has(one.name))
    .filter((one) => view.unit(one.name)?.requirements.global !== true)
    .map((one) => ({ name: one.name, isUp: false, hasBudget: false }));
  const leavers = [...scheduled, ...stopping];
  const units = context.services?.()?.opened?.explainDrain(id, leavers) ?? leavers;
  const entity: CordonEntity = { machineID: id, by: view.cordonsOf(id), units };
  sendJson(request.response, 200, entity);
}

/** `PUT /machines/<id>/cordon`: the machine gets no further units. With `drain` its units leave. */
export async function putCordon(context: ApiContext, request: ApiRequest, name: string): Promise<void> {
  requireJson(request.raw);
  const body = await readJson(request.raw, (problem) => `unable to decode body: ${problem}`);
  const { by = "operator", drain = false } = isJsonObject(body) ? body : { drain: null };
  if (typeof drain !== "boolean") throw new ApiError(400, "the body is an object, whose drain is true or false");
  const owner = ownerOf(by);
  const id = machineOf(context, name);
  if (context.registry.view.machine(id) === undefined) throw new ApiError(404, `machine ${id} is not in the cluster`);
  await context.writer.setCordon(id, owner, drain ? "drain" : "cordon");
  sendJson(request.response, 204);
}

/** `DELETE /machines/<id>/cordon?by=`: removes the cordon of one owner, also from a machine that is away. */
export async function deleteCordon(context: ApiContext, request: ApiRequest, name: string): Promise<void> {
  await context.writer.setCordon(machineOf(context, name), ownerOf(request.query.get("by") ?? "operator"), undefined);
  sendJson(request.response, 204);
}

function machineOf({ machineId }: ApiContext, name: string): MachineId {
  if (name.includes("/")) throw new ApiError(400, "a machine id has no slash");
  return name === "self" ? machineId : name;
}

function ownerOf(text: unknown): CordonOwner {
  const owner = CORDON_OWNERS.find((known) => known === text);
  if (owner === undefined) throw new ApiError(400, `by is ${CORDON_OWNERS.join(" or ")}`);
  return owner;
}
