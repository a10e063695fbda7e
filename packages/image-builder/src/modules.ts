import { basename } from "node:path";
import { ImageDefinitionError } from "./errors.ts";

/** Content of `modules.dep`: module files with their dependencies, nearest first. Paths are relative to the version's directory. */
export type ModuleDependencies = ReadonlyMap<string, readonly string[]>;

/** Parses depmod's `modules.dep`. */
export function parseModulesDep(text: string): ModuleDependencies {
  return new Map(
    text.split("\n").flatMap((line) => {
      const colon = line.indexOf(":");
      if (colon < 0) return [];
      return [
        [
          line.slice(0, colon),
          line
            .slice(colon + 1)
            .trim()
            .split(/\s+/)
            .filter(Boolean),
        ] as const,
      ];
    }),
  );
}

/** Returns a module's name: `nf_tables` for `kernel/net/nf_tables.ko.xz`. `-` becomes `_`, as in modprobe. */
export function moduleName(file: string): string {
  return basename(file)
    .replace(/\.ko(\.\w+)?$/, "")
    .replaceAll("-", "_");
}

/**
 * Returns the files of modules and their dependencies, in an order in which insmod can load them. Built-in modules have no file. A name that ends
 * in `/` stands for all modules below that directory of the kernel's source tree.
 * @throws {ImageDefinitionError} for names this kernel does not have.
 */
export function moduleClosure(
  wanted: readonly string[],
  dependencies: ModuleDependencies,
  builtin: ReadonlySet<string>,
): string[] {
  const fileOf = new Map([...dependencies.keys()].map((file) => [moduleName(file), file]));
  const order = new Set<string>();
  const unknown: string[] = [];
  for (const name of wanted) {
    const files = name.endsWith("/")
      ? [...dependencies.keys()].filter((file) => file.startsWith(`kernel/${name}`))
      : [fileOf.get(moduleName(name))].filter((file) => file !== undefined);
    if (files.length === 0 && (name.endsWith("/") || !builtin.has(moduleName(name)))) unknown.push(name);
    for (const file of files) {
      // modules.dep lists the nearest dependency first, so the last one is loaded first.
      for (const needed of (dependencies.get(file) ?? []).toReversed()) order.add(needed);
      order.add(file);
    }
  }
  if (unknown.length > 0) throw new ImageDefinitionError(`this kernel has no module ${unknown.join(", ")}`);
  return [...order];
}
