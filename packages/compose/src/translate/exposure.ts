// A machine keeps the copy of `../data` inside that of the project, where a service that mounts `.` would see it.
import type { Node } from "../node.ts";
import { isWithin } from "./colocate.ts";

/** A relative path of the file, and the place of its files on the machine. */
export interface Placement {
  readonly node: Node;
  readonly source: string;
  readonly path: string;
}

/**
 * Refuses a path that would become a part of another mount. A project that already runs like this gets a warning.
 * @param stored the volumes that the cluster has
 */
export function checkExposure(placements: readonly Placement[], stored: readonly string[]): void {
  for (const { node, source, path } of placements) {
    const outer = placements.find((one) => isWithin(path, one.path) && !isWithin(source, one.source));
    if (outer === undefined) continue;
    const problem = `keeps ${source} in ${path}, where a service that mounts ${outer.source} can read it. Write an absolute path for ${source}`;
    if (stored.includes(path)) node.warnOfRisk(problem);
    else node.refuse(problem);
  }
}
