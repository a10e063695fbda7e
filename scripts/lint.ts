// Runs the linter on what has changed since it last found nothing. Its rules need the types of all code that it reads, which takes longer
// than any other static check. A package has changed if one of its files has, or one of a package that it depends on.
import { execFileSync } from "node:child_process";
import { hash } from "node:crypto";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { checkFolderOrder } from "./folder-order.ts";
import { ROOT, run } from "./lib.ts";

/** States of the packages at the last run without a finding, one a line. */
const RECORD = join(ROOT, "node_modules/.linted");
/** Files that affect the findings in all packages. */
const SETTINGS = [".oxlintrc.json", "tsconfig.json", "tsconfig.base.json", "pnpm-lock.yaml"];

interface Plan {
  /** The hash of the task `transit` covers the files of a package and of its dependencies: see turbo.json. */
  readonly tasks: readonly { readonly directory: string; readonly hash: string }[];
}

const settings = hash("sha256", SETTINGS.map((file) => readFileSync(join(ROOT, file), "utf8")).join("\0"));
const plan = execFileSync("turbo", ["run", "transit", "--dry=json"], {
  cwd: ROOT,
  encoding: "utf8",
  maxBuffer: 2 ** 26,
});
const packages = (JSON.parse(plan) as Plan).tasks.map((task) => ({
  directory: task.directory,
  state: `${task.directory} ${task.hash} ${settings}`,
}));

const known = new Set(existsSync(RECORD) ? readFileSync(RECORD, "utf8").split("\n") : []);
const unchanged = packages.filter(({ state }) => known.has(state));
const ignored = unchanged.map(({ directory }) => `--ignore-pattern=/${directory}/`);
const { exitCode } = await run(["oxlint", "--type-aware", ...ignored]);
if (exitCode === 0) writeFileSync(RECORD, packages.map(({ state }) => `${state}\n`).join(""));
const problems = checkFolderOrder();
for (const problem of problems) console.log(problem);
process.exitCode = problems.length > 0 ? 1 : exitCode;
