// Records the names that the packed libraries of a release export, with the members of their classes, interfaces and objects:
//
//   node scripts/record-api.ts COMMIT
//
// The record is a file of types, packages/compatibility/test/gen/COMMIT.ts, which the type checker refuses when one of the names is gone.
// It leaves out what the records of other releases have.
import { execFileSync } from "node:child_process";
import { globSync, mkdirSync, mkdtempDisposableSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
// TypeScript 7 has no JavaScript API.
import ts from "../tools/docs/node_modules/typescript/lib/typescript.js";
import { ROOT } from "./lib.ts";
import { isForAll, LIBRARIES } from "./libraries.ts";

const RECORDS = join(ROOT, "packages/compatibility/test/gen");

/** Returns the entry points of all packages of a checkout. */
function entryPoints(root: string) {
  return globSync("packages/*/package.json", { cwd: root }).flatMap((file) => {
    const manifest = JSON.parse(readFileSync(join(root, file), "utf8")) as {
      name: string;
      exports?: Record<string, string>;
    };
    return Object.entries(manifest.exports ?? {}).map((entry) => ({
      specifier: manifest.name + entry[0].slice(1),
      source: join(root, dirname(file), entry[1]),
      isPacked: LIBRARIES.includes(manifest.name.replace("@keelson/", "")) && isForAll(entry),
    }));
  });
}

/** Returns the public members of a type that the checkout declares. */
function membersOf(type: ts.Type, root: string): string[] {
  const isPublic = (declaration: ts.Declaration) =>
    declaration.getSourceFile().fileName.startsWith(root) &&
    (ts.getCombinedModifierFlags(declaration) & ts.ModifierFlags.NonPublicAccessibilityModifier) === 0 &&
    !ts.getJSDocTags(declaration).some((tag) => tag.tagName.text === "internal");
  return type
    .getProperties()
    .filter(({ name, declarations }) => !/^(?:#|__@|\d)/.test(name) && declarations?.some(isPublic) === true)
    .map(({ name }) => name);
}

/** Returns the members by the text of each type that an entry point exports, such as `typeof import("x").Etcd`. */
function* typesOf(
  checker: ts.TypeChecker,
  module: ts.Symbol,
  specifier: string,
  root: string,
): Generator<[string, string[]]> {
  for (const exported of checker.getExportsOfModule(module)) {
    const symbol = exported.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(exported) : exported;
    const name = `import("${specifier}").${exported.name}`;
    const isTypeOnly = exported.declarations?.some(ts.isTypeOnlyImportOrExportDeclaration) === true;
    if (symbol.flags & ts.SymbolFlags.Value && !isTypeOnly)
      yield [`typeof ${name}`, membersOf(checker.getTypeOfSymbol(symbol), root)];
    if (symbol.flags & ts.SymbolFlags.Type) {
      const { typeParameters = [] } = (symbol.declarations?.find((one) => !ts.isVariableDeclaration(one)) ?? {}) as {
        typeParameters?: readonly unknown[];
      };
      const parameters = typeParameters.length === 0 ? "" : `<${typeParameters.map(() => "any").join(", ")}>`;
      yield [name + parameters, membersOf(checker.getDeclaredTypeOfSymbol(symbol), root)];
    }
  }
}

const commit = process.argv[2];
if (commit === undefined) throw new Error("usage: node scripts/record-api.ts COMMIT");
using checkout = mkdtempDisposableSync(join(tmpdir(), "keelson-release-"));
execFileSync("sh", ["-c", 'git archive "$0" packages | tar -x -C "$1"', commit, checkout.path], {
  cwd: ROOT,
  stdio: "inherit",
});
const entries = entryPoints(checkout.path);
const packed = entries.filter((entry) => entry.isPacked);
const program = ts.createProgram(
  packed.map((entry) => entry.source),
  {
    strict: true,
    module: ts.ModuleKind.Preserve,
    target: ts.ScriptTarget.ESNext,
    paths: Object.fromEntries(entries.map((entry) => [entry.specifier, [entry.source]])),
  },
);
const checker = program.getTypeChecker();

const path = join(RECORDS, `${commit}.ts`);
mkdirSync(RECORDS, { recursive: true });
rmSync(path, { force: true });
const recorded = new Map<string, string[]>();
for (const file of globSync(join(RECORDS, "*.ts"))) {
  for (const [, type = "", members = ""] of readFileSync(file, "utf8").matchAll(/^ {2}Has<(.*), (never|"[^,]*")>,$/gm))
    recorded.set(type, [...(recorded.get(type) ?? []), ...members.split(" | ")]);
}

const lines: string[] = [];
for (const { specifier, source } of packed) {
  const module = checker.getSymbolAtLocation(program.getSourceFile(source) as ts.SourceFile) as ts.Symbol;
  for (const [type, members] of typesOf(checker, module, specifier, checkout.path)) {
    const added = members
      .map((name) => JSON.stringify(name))
      .filter((name) => recorded.get(type)?.includes(name) !== true);
    if (added.length > 0 || !recorded.has(type))
      lines.push(`  Has<${type}, ${added.toSorted().join(" | ") || "never"}>,\n`);
  }
}
writeFileSync(
  path,
  `// Names that release ${commit} added, written by scripts/record-api.ts. An error here means that one is gone: keep it as a deprecated alias.
type Has<T, Members extends keyof T> = Members;

export type Released = [\n${lines.toSorted().join("")}];\n`,
);
