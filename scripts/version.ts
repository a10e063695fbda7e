// Run by `npm version`: copies the version of package.json to the module from which all programs take it.
import { execFileSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import manifest from "../package.json" with { type: "json" };
import { ROOT } from "./lib.ts";

const file = join(ROOT, "packages/types/src/version.ts");
writeFileSync(file, readFileSync(file, "utf8").replace(/".*"/, JSON.stringify(manifest.version)));
execFileSync("git", ["add", file], { cwd: ROOT });
