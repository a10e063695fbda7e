// Checks links, file sizes, leftover markers, vague phrases, imports of zod, layer tags, READMEs and tiers of tests. Prints each finding, and exits 1 if there is one.
import { existsSync, globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import root from "../package.json" with { type: "json" };
import { VERSION } from "../packages/types/src/version.ts";
import { ROOT } from "./lib.ts";
import { findBrokenLinks, findUnlistedPages } from "./links.ts";
import { isUnitTest, testFiles, tierOf } from "./test-suites.ts";

/** Maximum number of lines of a file. */
const FILE_LINES_MAX = 800;

/** Phrases for which the field has a precise term. */
const VAGUE =
  /\b(?:anew|whoever|so many|for so long|is told|are told|counts? no more|gives? back|given back|comes right|one after the other|closed clusters?|open clusters?|time limits?|thief|the desk)\b/i;

const findings: string[] = [...findBrokenLinks(), ...findUnlistedPages()];

for (const file of globSync("{packages,apps}/*/{src,test,bench}/**/*.ts", { cwd: ROOT })) {
  if (file.includes("/gen/")) continue;
  const text = readFileSync(join(ROOT, file), "utf8");
  const lines = text.split("\n");
  if (lines.length > FILE_LINES_MAX) findings.push(`${file}: ${lines.length} lines, at most ${FILE_LINES_MAX}`);
  for (const [i, line] of lines.entries()) {
    if (/\b(?:FIXME|XXX)\b/.test(line)) findings.push(`${file}:${i + 1}: FIXME`);
    if (/\b(?:it|test|describe)\.only\(/.test(line)) findings.push(`${file}:${i + 1}: .only`);
    // Unit tests share their modules with other files, so this works only if the file happens to run first.
    if (isUnitTest(file) && line.startsWith("vi.mock("))
      findings.push(`${file}:${i + 1}: a test that replaces a module belongs in test/`);
    // Half of a program would be zod's texts in fifty languages.
    if (line.startsWith('import { z } from "zod"')) findings.push(`${file}:${i + 1}: write import * as z from "zod"`);
  }
}

const documents = ["*.md", "docs/**/*.md", "{packages,apps}/*/README.md", "{packages,apps}/*/src/**/*.ts"];
for (const file of globSync(documents, { cwd: ROOT })) {
  if (file.includes("/gen/") || file === "CHANGELOG.md") continue;
  for (const [i, line] of readFileSync(join(ROOT, file), "utf8").split("\n").entries()) {
    const phrase = VAGUE.exec(line)?.[0];
    if (phrase !== undefined) findings.push(`${file}:${i + 1}: say what "${phrase}" means here`);
  }
}

for (const manifest of globSync("{packages,apps}/*/package.json", { cwd: ROOT })) {
  const folder = join(manifest, "..");
  const turbo = join(ROOT, folder, "turbo.json");
  if (!existsSync(turbo) || !/"tags": \["\w+"\]/.test(readFileSync(turbo, "utf8")))
    findings.push(`${folder}: no layer tag in turbo.json`);
  if (!existsSync(join(ROOT, folder, "README.md"))) findings.push(`${folder}: no README.md`);
}

if (VERSION !== root.version) findings.push("the version in package.json has changed: npm run version");

for (const file of testFiles())
  if (tierOf(file) !== "quick" && isUnitTest(file)) findings.push(`${file}: a slow test belongs in test/`);

// Registries and mirrors come from the host's configuration; none may be named in what is committed.
for (const file of ["pnpm-lock.yaml", ...globSync("image/**/*.json", { cwd: ROOT })]) {
  if (/https?:\/\//.test(readFileSync(join(ROOT, file), "utf8"))) findings.push(`${file}: names a host`);
}

for (const finding of findings) process.stdout.write(`${finding}\n`);
process.exitCode = findings.length === 0 ? 0 : 1;
