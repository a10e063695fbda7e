import { existsSync, statSync } from "node:fs";
import { basename } from "node:path";
import type { UnitEntity } from "@keelson/fleet/client";
import { expandSpecifiers, parseRequirements, parseUnitName, type UnitOption, UnitValueError } from "@keelson/unit";

const TYPES = /\.(service|socket|timer|path|device|mount|automount|container)$/;
const CONTAINER = /\.container$/;

/**
 * Returns the name of a unit for an argument: the last part of a path, with `.service` unless a type is given. A `.container` file
 * describes the service of the same name.
 */
export function unitName(arg: string): string {
  return basename(withType(arg)).replace(CONTAINER, ".service");
}

/** Reports whether a path names a `.container` file. */
export function isContainerFile(path: string): boolean {
  return CONTAINER.test(path);
}

/** Reports whether an argument is a Compose file, or a directory that is written as a path. A plain name such as `web` means a service. */
export const namesProject = (path: string): boolean =>
  /\.ya?ml$/i.test(path) || (/^\.\.?$|[/\\]/.test(path) && existsSync(path) && statSync(path).isDirectory());

/** Appends `.service` to a path without a unit type. */
export function withType(arg: string): string {
  return TYPES.test(arg) ? arg : `${arg}.service`;
}

/** Reports whether a unit is global (`Global=true` in [X-Fleet]). */
export function isGlobal(unit: { readonly name: string; readonly options: readonly UnitOption[] }): boolean {
  return parseRequirements(unit.options, parseUnitName(unit.name)).requirements.global;
}

/** Returns `[Unit] Description=` with the specifiers that follow from the unit's name expanded. */
export function descriptionOf(unit: UnitEntity): string {
  const text = unit.options.findLast(({ section, name }) => section === "Unit" && name === "Description")?.value ?? "";
  const info = parseUnitName(unit.name);
  return text.replace(/%./gs, (specifier) => {
    try {
      return expandSpecifiers(specifier, info, {});
    } catch (error) {
      if (!(error instanceof UnitValueError)) throw error;
      return specifier; // depends on the machine
    }
  });
}
