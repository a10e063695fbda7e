import { dirname, join } from "node:path";
import type { ContainerUnit, ContainerUnits } from "@keelson/deploy/container-units";
import { type DesiredState, hashOfUnit, type UnitEntity } from "@keelson/fleet/client";
import { formatErrorChain } from "@keelson/types";
import {
  checkRequirements,
  hashOptions,
  isInstance,
  parseOptions,
  parseRequirements,
  parseUnitName,
  type UnitOption,
  UnitSyntaxError,
  UnitValueError,
} from "@keelson/unit";
import { CommandError, type Context, type Io } from "./io.ts";
import { isContainerFile, isGlobal, unitName, withType } from "./names.ts";
import { checkRelativePaths } from "./relative-paths.ts";
import type { Replacement } from "./rolling-replace.ts";
import { activateBackups, checkBackupKeys } from "./unit-backups.ts";
import { type Blocking, waitForState } from "./wait.ts";

/** Options of submit, load and start. */
export interface CreateOptions {
  readonly replace: boolean;
  /** Whether warnings about [X-Fleet] are errors. */
  readonly strict: boolean;
}

/** Desired states in which a command may replace the unit file. */
const REPLACEABLE: Readonly<Record<string, readonly DesiredState[]>> = {
  submit: ["inactive"],
  load: ["inactive", "loaded"],
  start: ["inactive", "loaded", "launched"],
};

/**
 * Creates the units that are not in the registry yet: from their file, the template in the registry, or the template's
 * file in the same directory, in this order. A `.container` file or template describes the service of the same name.
 * Source: fleet fleetctl.go, lazyCreateUnits. Returns the units that `.container` files need, and the started units that the caller has to
 * replace. @throws CommandError
 */
export async function createUnits(
  context: Context,
  args: readonly string[],
  command: "submit" | "load" | "start",
  options: CreateOptions & Partial<Blocking>,
): Promise<{ readonly needed: ContainerUnit[]; readonly replacements: Replacement[] }> {
  const created: string[] = [];
  const needed: ContainerUnit[] = [];
  const replacements: Replacement[] = [];
  let usesBackups = false;
  const deployed = new Map<string, Promise<unknown>>();
  const isDeployed = async (name: string) =>
    (await deployed.getOrInsertComputed(name, () => context.services.service(name))) !== undefined;
  try {
    // All files first, so that an error in one changes nothing.
    const sources = new Map<string, { unit: UnitEntity | undefined; source: Source; isWritten: boolean }>();
    for (const arg of args) {
      const [path, name] = [withType(arg), unitName(arg)];
      if (sources.has(name)) continue;
      const unit = await context.client.unit(name);
      const service = name.replace(/(?:@.*)?\.service$/, "");
      if (unit === undefined && service !== name && (await isDeployed(service)))
        throw new CommandError(
          `${service} is a service: use fleetctl deploy or scale, or fleetctl start ${service} after a stop`,
        );
      const template = sources.get(parseUnitName(name).template ?? "");
      const source =
        unit === undefined
          ? await newSource(context, path, name, template?.isWritten === true ? template.source : undefined)
          : await localSource(context, path, name);
      if (source === undefined) continue;
      const isWritten = unit === undefined || mayReplace(context, unit, source, command, options);
      if (isWritten) {
        warn(context, name, source.options, options.strict);
        for (const one of [{ name, options: source.options }, ...(source.needed ?? [])])
          if (await checkBackupKeys(one.name, one.options)) usesBackups = true;
        await checkRelativePaths(context.io, source.relativePaths ?? []);
      }
      sources.set(name, { unit, source, isWritten });
    }
    for (const [name, { unit, source, isWritten }] of sources) {
      for (const other of source.needed ?? []) {
        await provide(context, other, command, options);
        needed.push(other);
      }
      if (!isWritten) continue;
      const isRolling =
        options.isBlocking === true &&
        unit?.desiredState === "launched" &&
        (isGlobal({ name, options: source.options }) ? isGlobal(unit) : unit.machineID !== undefined);
      if (isRolling) replacements.push({ unit, options: source.options });
      else await context.client.createUnit(name, source.options, unit === undefined ? "inactive" : undefined);
      if (unit === undefined) created.push(name);
    }
  } catch (error) {
    throw new CommandError(`Error creating units: ${formatErrorChain(error)}`);
  }
  if (usesBackups) await activateBackups(context);
  await waitForState(context, created, "inactive", command, { isBlocking: true, attempts: 5 });
  return { needed, replacements };
}

interface Source {
  readonly options: readonly UnitOption[];
  /** Name of the source in warnings: `local unit file x` or `local template unit file x@.service`. */
  readonly what: string;
  /** Units that a `.container` file needs on its machine. */
  readonly needed?: readonly ContainerUnit[];
  readonly relativePaths?: ContainerUnits["relativePaths"];
}

/** Submits a unit that a `.container` file needs, or replaces it. */
async function provide(
  context: Context,
  { name, options }: ContainerUnit,
  command: string,
  { replace }: CreateOptions,
): Promise<void> {
  const unit = await context.client.unit(name);
  const source = { options, what: "the file of that name" };
  const isWritten = unit === undefined || mayReplace(context, unit, source, command, { replace, strict: false });
  if (isWritten) await context.client.createUnit(name, options);
}

/** Reads a unit from its file or the file of its template. Returns undefined when neither exists. */
async function localSource({ io }: Context, path: string, name: string, isNew = false): Promise<Source | undefined> {
  const text = await io.readFile(path);
  if (text !== undefined) return { ...(await parse(io, text, path, isNew)), what: `local unit file ${path}` };
  const info = parseUnitName(name);
  if (!isInstance(info) || info.template === undefined) return undefined;
  const file = isContainerFile(path) ? info.template.replace(/\.service$/, ".container") : info.template;
  const templatePath = join(dirname(path), file);
  const template = await io.readFile(templatePath);
  if (template === undefined) return undefined;
  return { ...(await parse(io, template, templatePath, isNew)), what: `local template unit file ${templatePath}` };
}

/** `given` is the template if the same command submits it. */
async function newSource(context: Context, path: string, name: string, given?: Source): Promise<Source> {
  const text = await context.io.readFile(path);
  if (text !== undefined) return { ...(await parse(context.io, text, path, true)), what: path };
  const info = parseUnitName(name);
  if (!isInstance(info) || info.template === undefined) {
    const { explainQuadletFile } = await import("@keelson/deploy/container-units");
    const problem = await explainQuadletFile(context.io, path.replace(/\.service$/, ""));
    throw new CommandError(problem ?? `unable to find Unit(${name}) in Registry or on filesystem`);
  }
  const template = given ?? (await context.client.unit(info.template));
  if (template !== undefined) return { options: template.options, what: info.template };
  const found = await localSource(context, path, name, true);
  if (found !== undefined) return found;
  throw new CommandError(`unable to find template Unit(${info.template}) in Registry or on filesystem`);
}

function mayReplace(
  { io }: Context,
  unit: UnitEntity,
  source: Source | undefined,
  command: string,
  { replace }: CreateOptions,
): boolean {
  if (source === undefined) return false;
  if (hashOptions(source.options) === hashOfUnit(unit)) {
    if (replace) io.out(`Found same Unit(${unit.name}) in Registry, nothing to do\n`);
    return false;
  }
  if (!replace) {
    io.err(`WARNING: Unit ${unit.name} in registry differs from ${source.what}. Add --replace to override.`);
    return false;
  }
  if (REPLACEABLE[command]?.includes(unit.desiredState) === true) return true;
  io.err(`Warning: can not replace Unit(${unit.name}) in state '${unit.desiredState}', use the appropriate command`);
  return false;
}

/** Parses a unit file or converts a `.container` file. For a new unit it prints the warnings of the conversion. */
async function parse(io: Io, text: string, path: string, isNew: boolean): Promise<Omit<Source, "what">> {
  const isContainer = isContainerFile(path);
  try {
    if (!isContainer) return { options: parseOptions(text) };
    // Loaded only here, because most commands do not need it.
    const { readContainer } = await import("@keelson/deploy/container-units");
    const { warnings, ...units } = await readContainer(io, path);
    if (isNew) for (const warning of warnings) io.err(`WARNING: ${warning}`);
    return units;
  } catch (error) {
    if (!(error instanceof UnitSyntaxError || error instanceof UnitValueError)) throw error;
    throw new CommandError(`${path}: ${error.message}`);
  }
}

/** Warns about settings that fleet ignores silently. @throws CommandError when strict */
function warn({ io }: Context, name: string, options: readonly UnitOption[], isStrict: boolean): void {
  const { requirements, warnings } = parseRequirements(options, parseUnitName(name));
  checkRequirements(requirements);
  for (const warning of warnings) {
    if (isStrict) throw new CommandError(`Unit ${name}: ${warning}`);
    io.err(`WARNING: Unit ${name}: ${warning}`);
  }
}
