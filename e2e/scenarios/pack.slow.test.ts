// Packing compiles the libraries for an older Node than the workspace has, so it can fail although the types of the workspace are correct.
// packages.long.test.ts installs and uses the packages.
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { tempDir } from "@keelson/testkit";
import { it } from "vitest";
import { compile, packLibraries, succeed, unpack } from "../harness/package-project.ts";

it("each packed library works without the others, in both module kinds and with its types", async () => {
  await using dir = await tempDir("pack");
  const files: string[] = [];
  for (const [library, file] of await packLibraries()) {
    const project = dir.join(library);
    const entries = await unpack(library, file, project);
    const imports = entries.map((entry, i) => `import * as m${i} from "${entry}";\nvoid m${i};\n`);
    const requires = entries.map((entry, i) => `import m${i} = require("${entry}");\nvoid m${i};\n`);
    await writeFile(join(project, "all.mts"), imports.join(""));
    await writeFile(join(project, "all.cts"), requires.join(""));
    files.push(join(project, "all.mts"), join(project, "all.cts"));
    await succeed([process.execPath, "all.mts"], project);
    const load = `for (const entry of ${JSON.stringify(entries)}) require(entry)`;
    await succeed([process.execPath, "--no-experimental-require-module", "-e", load], project);
  }
  await compile(["tsc"], dir.path, files);
});
