import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { listOptional } from "../../packages/host/src/optional.ts";
import { IMAGE_APPS } from "../../packages/image-builder/src/programs.ts";
import {
  type Component,
  debianComponents,
  nodeComponents,
  npmComponents,
} from "../../packages/image-builder/src/sbom.ts";
import { BUILDER, NODE_PACKAGE, type Package } from "./packages.ts";
import type { Sources } from "./sources.ts";

/** Returns the software of others in a Debian package of ours. */
export function componentsOfPackage(pkg: Package, { programs: { bundles }, nodeVersion }: Sources): Component[] {
  if (pkg.name === NODE_PACKAGE) {
    // It has the native module with LevelDB.
    return [...nodeComponents(nodeVersion), ...npmComponents(bundles).filter(({ name }) => name === "classic-level")];
  }
  const names: readonly string[] = pkg === BUILDER ? IMAGE_APPS : Object.keys(pkg.programs);
  return npmComponents(bundles.filter(({ name }) => names.includes(name)));
}

/** Returns the software of others in an archive or image with Node, some or all programs, and files of the .deb files in a directory. */
export async function componentsOfArchive(
  { programs, nodeVersion }: Sources,
  debs: string,
  names?: readonly string[],
): Promise<Component[]> {
  const release = (await readFile("/etc/debian_version", "utf8")).trim();
  const files = (await listOptional(debs)).filter((name) => name.endsWith(".deb")).map((name) => join(debs, name));
  const bundles = programs.bundles.filter(({ name }) => names?.includes(name) ?? true);
  return [...(await debianComponents(release, files)), ...nodeComponents(nodeVersion), ...npmComponents(bundles)];
}
