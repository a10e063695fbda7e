import type { UnitSetting } from "@keelson/pods/internal";
import { quoteWord } from "@keelson/unit";

/** Reports whether systemd resolves a path only when it runs a command, because it has a variable such as `${DATA}`. */
export function hasVariable(path: string): boolean {
  return path.replaceAll("$$", "").includes("${");
}

/** Returns the setting with which a service waits for the file systems of paths of the machine. It cannot hold paths with variables. */
export function requiresMounts(paths: readonly string[]): UnitSetting {
  const known = paths.filter((path) => !hasVariable(path)).map((path) => path.replaceAll("$$", "$"));
  return ["RequiresMountsFor", [...new Set(known)].map(quoteWord).join(" ")];
}
