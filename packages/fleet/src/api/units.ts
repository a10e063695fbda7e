import { formatErrorChain, isJsonObject } from "@keelson/types";
import {
  checkOptions,
  checkRequirements,
  hashOptions,
  isTemplate,
  parseRequirements,
  parseUnitName,
  RequirementsError,
  UnitNameError,
  type UnitOption,
  UnitSyntaxError,
  UnitValueError,
} from "@keelson/unit";
import type { DesiredState } from "../core/model.ts";
import { explain } from "../core/reconcile.ts";
import { ApiError } from "../errors.ts";
import { isSlowWhy, parseDesired, type UnitRecord } from "../registry/records.ts";
import type { RegistryView } from "../registry/view.ts";
import { demand, isTextOf, publicOptions, templateOf } from "./access.ts";
import type { ApiContext } from "./context.ts";
import { currentState, stateOn, type UnitEntity, unitEntity, type WhyEntity } from "./entities.ts";
import { type ApiRequest, readJson, requireJson, sendJson } from "./http.ts";
import { pageOf } from "./paging.ts";
import { isVisible } from "./project-access.ts";
import { streamChanges } from "./watch.ts";

/** Answers `GET /units`. */
export async function listUnits({ registry, tokenLimit }: ApiContext, request: ApiRequest): Promise<void> {
  const { view } = registry;
  const keyOf = (unit: UnitRecord) => unit.name;
  const entityOf = (unit: UnitRecord) => shownUnit(unit, view, request);
  const unitsAfter = (key: string) =>
    Iterator.from(view.unitsAfter(key)).filter(({ name }) => isVisible(view, request, name));
  if (request.query.has("watch")) {
    const partsOf = (unit: UnitRecord) => [unit, currentState(unit, view)];
    return await streamChanges(registry, request, { all: () => unitsAfter(""), keyOf, entityOf, partsOf });
  }
  const { items, next } = pageOf(unitsAfter, keyOf, request.query, tokenLimit);
  const units = items.map(entityOf);
  sendJson(request.response, 200, { ...(next === undefined ? {} : { nextPageToken: next }), units });
}

/** Answers `GET /units/<n>`. */
export function getUnit({ registry }: ApiContext, request: ApiRequest, name: string): void {
  const unit = registry.view.unit(name);
  if (unit === undefined) throw new ApiError(404, "unit does not exist");
  sendJson(request.response, 200, shownUnit(unit, registry.view, request));
}

function shownUnit(unit: UnitRecord, view: RegistryView, { rights }: ApiRequest): UnitEntity {
  const entity = unitEntity(unit, view);
  if (rights("unit-texts") === undefined) return entity;
  return { ...entity, options: publicOptions(entity.options), hiddenHash: unit.hash };
}

/** Answers `GET /units/<n>/why`. */
export function whyUnit({ registry }: ApiContext, { response }: ApiRequest, name: string): void {
  const { view } = registry;
  const unit = view.unit(name);
  if (unit === undefined) throw new ApiError(404, "unit does not exist");
  const current = currentState(unit, view);
  const answer: WhyEntity = {
    name,
    desiredState: unit.desired,
    currentState: current,
    machineID: unit.target,
    reason: unit.why,
    ...(unit.why !== undefined && isSlowWhy(unit.why) ? { isSlow: true } : {}),
    machines: (explain(view.cluster(), name) ?? []).map(({ machineId: id, ...rest }) => {
      const state = view.states(name).get(id);
      const problem = (state?.refusedHash ?? state?.hash) === unit.hash ? state?.problem : undefined;
      return {
        id,
        ...rest,
        ...(rest.isHere ? { currentState: stateOn(id, unit, view) } : {}),
        ...(problem === undefined ? {} : { problem }),
      };
    }),
  };
  sendJson(response, 200, answer);
}

/** Answers `DELETE /units/<n>`. */
export async function deleteUnit({ registry, writer }: ApiContext, request: ApiRequest, name: string): Promise<void> {
  const unit = registry.view.unit(name);
  // Only an instance can be created again without its text.
  if (unit !== undefined && templateOf(registry.view, name)?.hash !== unit.hash) demand(request, "unit-write");
  refuseReplica(unit?.requirements.service, name);
  if (!(await writer.destroyUnit(name))) throw new ApiError(404, "unit does not exist");
  sendJson(request.response, 204);
}

/** `PUT /units/<n>`: creates a unit, replaces its text, or changes its desired state. Source: fleet api/units.go. */
export async function putUnit(context: ApiContext, request: ApiRequest, name: string): Promise<void> {
  const { registry, writer } = context;
  requireJson(request.raw);
  const body = parseBody(await readJson(request.raw, (problem) => `unable to decode body: ${problem}`));
  if (body.name !== undefined && body.name !== "" && body.name !== name) {
    const [url, given] = [JSON.stringify(name), JSON.stringify(body.name)];
    throw new ApiError(400, `name in URL ${url} differs from unit name in request body ${given}`);
  }
  const info = refuse(() => parseUnitName(name));
  const unit = registry.view.unit(name);
  const { desiredState } = body;
  const options = allowedText(registry.view, request, name, body.options);
  if (unit === undefined && options.length === 0) {
    throw new ApiError(409, "unit does not exist and options field empty");
  }
  const isNew = options.length > 0 && unit?.hash !== hashOptions(options);
  if (!isNew && desiredState === undefined) {
    throw new ApiError(409, "must provide DesiredState to update existing unit");
  }
  if (isTemplate(info) && desiredState !== undefined && desiredState !== "inactive") {
    throw new ApiError(400, `cannot activate template ${JSON.stringify(name)}`);
  }
  if (isNew) {
    refuse(() => {
      checkOptions(options);
      checkRequirements(parseRequirements(options, info).requirements);
    });
    refuseReplica(unit?.requirements.service ?? parseRequirements(options, info).requirements.service, name);
    refuseServiceKeys(options);
    await writer.putUnit(name, options, desiredState, { isRolling: request.query.has("rolling") });
    sendJson(request.response, 201);
    return;
  }
  if (desiredState !== undefined && !(await writer.setDesired(name, desiredState))) {
    throw new ApiError(409, "unit does not exist and options field empty");
  }
  sendJson(request.response, 204);
}

/**
 * Returns the unit file that a request submits. A client that may not submit any can name that of the unit, which changes nothing, or create an instance with the text of
 * its template. @throws ApiError 403
 */
function allowedText(
  view: RegistryView,
  request: ApiRequest,
  name: string,
  options: readonly UnitOption[],
): readonly UnitOption[] {
  if (request.rights("unit-write") === undefined) return options;
  const unit = view.unit(name);
  if (unit !== undefined && isTextOf(unit, options)) return [];
  const template = unit === undefined ? templateOf(view, name) : undefined;
  if (template !== undefined && isTextOf(template, options)) return template.options;
  if (options.length > 0 || unit === undefined) demand(request, "unit-write");
  return options;
}

function refuseReplica(service: string | undefined, name: string): void {
  if (service !== undefined)
    throw new ApiError(
      409,
      `${name} is a replica of the service ${service}: use fleetctl deploy, scale or destroy ${service}`,
    );
}

/** Other unknown keys only get a warning, but a unit must not run without these. */
function refuseServiceKeys(options: readonly UnitOption[]): void {
  const found = publicOptions(options).find(({ name }) => name === "AtMostOnce" || name === "Schedule");
  if (found !== undefined) throw new ApiError(400, `${found.name}= needs a service: use fleetctl deploy`);
}

interface UnitBody {
  readonly name: string | undefined;
  readonly options: readonly UnitOption[];
  readonly desiredState: DesiredState | undefined;
}

function parseBody(json: unknown): UnitBody {
  const bad = (problem: string) => new ApiError(400, `unable to decode body: ${problem}`);
  if (!isJsonObject(json)) throw bad("expected an object");
  const { name, options = [], desiredState } = json;
  if (name !== undefined && typeof name !== "string") throw bad("name is not text");
  if (options !== null && !Array.isArray(options)) throw bad("options is not a list");
  const parsed = (options ?? []).map((option: unknown): UnitOption => {
    if (!isJsonObject(option)) throw bad("an option is not an object");
    const { section, name: key, value } = option;
    if (typeof section !== "string" || typeof key !== "string" || typeof value !== "string") {
      throw bad("an option needs section, name and value as text");
    }
    return { section, name: key, value };
  });
  if (desiredState === undefined || desiredState === "") return { name, options: parsed, desiredState: undefined };
  const desired = typeof desiredState === "string" ? parseDesired(desiredState) : undefined;
  if (desired === undefined) throw bad(`invalid desired state ${JSON.stringify(desiredState)}`);
  return { name, options: parsed, desiredState: desired };
}

/** Refusals of the unit's own text become 400. */
function refuse<T>(check: () => T): T {
  try {
    return check();
  } catch (cause) {
    const isRefusal =
      cause instanceof UnitNameError ||
      cause instanceof RequirementsError ||
      cause instanceof UnitSyntaxError ||
      cause instanceof UnitValueError;
    if (!isRefusal) throw cause;
    throw new ApiError(400, formatErrorChain(cause), { cause });
  }
}
