import { spawnSync } from "node:child_process";
import { expect, it } from "vitest";
import { completionOf } from "../src/program.ts";

const hasBash = spawnSync("bash", ["-c", ":"]).status === 0;
if (!hasBash) process.stdout.write("skipped: completion in bash: there is no bash\n");

const SCRIPT = completionOf("bash", {
  program: "toold",
  commands: new Map([
    ["", { words: ["lease"] }],
    ["lease", { words: ["grant", "revoke"] }],
  ]),
  valueFlags: ["--endpoints"],
});

/** Words as bash splits them. */
const LINES = [
  "lease",
  "--endpoints http : //127.0.0.1 : 2379 lease",
  "--endpoints = http : //[ :: 1] : 2379,http : //[ :: 2] : 2379 lease",
];

it.skipIf(!hasBash)("completes a command in bash after a flag with URLs", () => {
  const complete = 'COMP_CWORD=$((${#COMP_WORDS[@]} - 1)); _toold; echo "${COMPREPLY[*]}"';
  const script = [SCRIPT, ...LINES.map((line) => `COMP_WORDS=(toold ${line} ""); ${complete}`)].join("\n");
  const { stdout } = spawnSync("bash", ["-c", script], { encoding: "utf8" });
  expect(stdout).toBe("grant revoke\n".repeat(LINES.length));
});
