import { globSync, lstatSync, readFileSync, readlinkSync, statSync } from "node:fs";
import { dirname, isAbsolute, join } from "node:path";
import { isJsonObject, parseJsonObject } from "@keelson/types";
import { isBelow, isWithin, PROJECT_DIRECTORY, VOLUME_DIRECTORY } from "../core/paths.ts";

const LINKS_MAX = 40;

/**
 * Returns a path without symbolic links. It need not exist. Links of the operator and of the system are followed, such as `/srv` on
 * Keelson OS and the link into `/var/lib/private` that systemd creates for `DynamicUser=`.
 *
 * @throws Error at a link that a service could have created, since root would then read or replace files of the service's choice
 */
export function resolvePath(path: string): string {
  if (!isAbsolute(path)) throw new Error(`the volume ${path} is not a path on this machine`);
  const rest = path.split("/");
  let [resolved, links] = ["/", 0];
  for (let name = rest.shift(); name !== undefined; name = rest.shift()) {
    const next = join(resolved, name);
    const found = lstatSync(next, { throwIfNoEntry: false });
    if (found?.isSymbolicLink() !== true) {
      resolved = next;
      continue;
    }
    if (++links > LINKS_MAX) throw new Error(`${path} has too many levels of symbolic links`);
    if ((found.uid !== 0 && found.uid !== process.getuid?.()) || isWritableByContainer(dirname(next)))
      throw new Error(
        `${next} is a symbolic link that a service could have created, so it is not followed. Use its target as the volume instead`,
      );
    const target = readlinkSync(next);
    if (isAbsolute(target)) resolved = "/";
    rest.unshift(...target.split("/"));
  }
  return resolved;
}

function isWritableByContainer(directory: string): boolean {
  if (isBelow(directory, VOLUME_DIRECTORY) || isBelow(directory, PROJECT_DIRECTORY)) return true;
  const ancestors = new Set<string | undefined>();
  // A container that may write to all volumes controls the machine anyway.
  for (let at = directory; !isWithin(VOLUME_DIRECTORY, at); at = dirname(at)) ancestors.add(identifyDirectory(at));
  return ancestors.size > 0 && listWritableSources().some((source) => ancestors.has(identifyDirectory(source)));
}

function identifyDirectory(path: string): string | undefined {
  const found = statSync(path, { throwIfNoEntry: false });
  return found && `${found.dev} ${found.ino}`;
}

/** Returns the paths of the machine that the containers of units mount for writing. */
function listWritableSources(): string[] {
  return globSync("/var/lib/rkt/pods/named/*/plan.json").flatMap((file) => {
    const volumes = parseJsonObject(readFileSync(file, "utf8"))?.["volumes"];
    return (Array.isArray(volumes) ? volumes : [])
      .filter(isJsonObject)
      .flatMap(({ source, readOnly }) => (typeof source === "string" && readOnly !== true ? source : []));
  });
}
