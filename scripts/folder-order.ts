// A rule of the linter for packages/services: a folder imports only the folders that come before it in the package's
// README. The rule is here because oxlint allows only one list of restricted imports for a file, which the pure cores use.
import { globSync, readFileSync } from "node:fs";
import { join, posix } from "node:path";
import { ROOT } from "./lib.ts";

const PACKAGE = "packages/services";
/** The only module that may use the fields which exist just for older versions. */
const EDGE = "core/older-versions.ts";
const OLDER_FIELD = /\.(?:atomic|startsAlone|hasBackups)\b/;

/** Returns what one source file does wrong. Its path is relative to `src`, and `order` has the lowest folder first. */
export function checkFile(order: readonly string[], path: string, text: string): string[] {
  const [folder = path, ...rest] = path.split("/");
  // The entry points join all folders, and a test may set up its subject with any of them.
  if (rest.length === 0 || path.endsWith(".test.ts")) return [];
  if (!order.includes(folder)) return [`add the folder ${folder} to the table in ${PACKAGE}/README.md`];
  const problems: string[] = [];
  for (const [, specifier] of text.matchAll(/(?:from |import\()"(\.[^"]+)"/g)) {
    const [target = folder] = posix.join(posix.dirname(path), String(specifier)).split("/");
    if (order.indexOf(target) > order.indexOf(folder)) problems.push(`${folder} must not import ${target}`);
  }
  const field = path === EDGE || folder === "testing" ? undefined : OLDER_FIELD.exec(text)?.[0];
  if (field !== undefined) problems.push(`only ${EDGE} may read ${field}`);
  return problems;
}

/** Returns a line for each problem in the package. */
export function checkFolderOrder(): string[] {
  const readme = readFileSync(join(ROOT, PACKAGE, "README.md"), "utf8");
  const order = Array.from(readme.matchAll(/^\| `(\w+)` \|/gm), ([, folder]) => String(folder));
  const source = join(ROOT, PACKAGE, "src");
  return globSync("**/*.ts", { cwd: source }).flatMap((path) => {
    const problems = checkFile(order, path, readFileSync(join(source, path), "utf8"));
    return problems.map((problem) => `${PACKAGE}/src/${path}: ${problem}`);
  });
}
