import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { readConfig } from "./core/config.ts";
import { formatFinding } from "./core/report.ts";
import type { Config } from "./core/schema.ts";

/**
 * Returns the paths of the system's files that match a pattern, ordered by name. Of several with one name the first in `/run/ignition`,
 * `/etc/ignition` and `/usr/lib/ignition` counts. `IGNITION_SYSTEM_CONFIG_DIR` replaces the last folder, as upstream.
 */
export function systemFiles(pattern: string, root = "/"): string[] {
  const folders = [
    process.env["IGNITION_SYSTEM_CONFIG_DIR"] ?? join(root, "usr/lib/ignition"),
    join(root, "etc/ignition"),
    join(root, "run/ignition"),
  ];
  const paths = new Map(folders.flatMap((cwd) => globSync(pattern, { cwd }).map((name) => [name, join(cwd, name)])));
  return [...paths.keys()].toSorted().map((name) => paths.get(name) as string);
}

/** Returns the configurations of the system, which the one of the user extends. */
export function systemConfigs(): readonly Config[] {
  return systemFiles("base.d/*.ign").map((path) => {
    const { config, findings } = readConfig(readFileSync(path, "utf8"));
    if (config === undefined) throw new Error(findings.map((finding) => formatFinding(finding, path)).join("\n"));
    return config;
  });
}
