import type { UnitState } from "./state.ts";

const UNIT_FILE = /^\/etc\/systemd\/system\/([^/]+\.[a-z]+)(\.d\/[^/]+\.conf)?$/;
const UNIT_LINK = /^\/etc\/systemd\/system\/[^/]+\.(?:wants|requires|upholds)\/([^/]+)$/;
const CONTAINER_FILE =
  /^\/etc\/containers\/systemd\/(?:.*\/)?([^/]+)\.(container|kube|pod|volume|network|image|build)(\.d\/[^/]+\.conf)?$/;

/** How a file belongs to a unit. */
export interface UnitPath {
  readonly unit: string;
  /** `main`: without it the unit does not exist. `link`: it is started because of it. */
  readonly is: "main" | "settings" | "link";
}

/**
 * Returns the unit to which a file belongs.
 *
 * @param text content of the file, which may name the service of a container
 */
export function unitOfPath(path: string, text = ""): UnitPath | undefined {
  const [, linked] = UNIT_LINK.exec(path) ?? [];
  if (linked !== undefined) return { unit: linked, is: "link" };
  const [, unit, settings] = UNIT_FILE.exec(path) ?? [];
  if (unit !== undefined) return { unit, is: settings === undefined ? "main" : "settings" };
  const [, name, type = "", dropin] = CONTAINER_FILE.exec(path) ?? [];
  if (name === undefined) return undefined;
  const [, own = `${name}${type === "container" || type === "kube" ? "" : `-${type}`}`] =
    /^ServiceName=(\S+)$/m.exec(text) ?? [];
  return { unit: `${own}.service`, is: dropin === undefined ? "main" : "settings" };
}

/** Reports whether a text names a path, and not only a longer one that begins with it. */
export const mentions = (text: string, path: string): boolean =>
  text.includes(path) &&
  new RegExp(`(?<![\\w./-])${path.replaceAll(/[.*+?^${}()|[\]\\]/g, "\\$&")}(?![\\w/-]|\\.\\w)`).test(text);

/** Returns the loaded instances of a template, or the unit itself. */
export function instancesOf(unit: string, units: readonly UnitState[]): readonly string[] {
  const [, prefix, suffix = ""] = /^(.*@)(\.[a-z]+)$/.exec(unit) ?? [];
  if (prefix === undefined) return [unit];
  return units.flatMap(({ names }) => names.filter((name) => name.startsWith(prefix) && name.endsWith(suffix)));
}
