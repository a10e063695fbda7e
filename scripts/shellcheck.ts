// Lints the shell scripts that run as root. /bin/sh is dash on Debian and in the image.
import { spawnSync } from "node:child_process";
import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { ROOT } from "./lib.ts";

const files = (...patterns: string[]) =>
  globSync(patterns, { cwd: ROOT, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map(({ parentPath, name }) => join(parentPath, name));

const scripts = [
  ...files("packages/{pods,cri}/scripts/*", "packages/*/src/**/*.sh", "image/**/*.sh"),
  ...files("{bin,image,packaging}/**").filter((path) => readFileSync(path, "utf8").startsWith("#!/bin/sh")),
];
const flags = ["--shell=dash", "--severity=warning", "--format=gcc"];
const { error, status } = spawnSync("shellcheck", [...flags, ...scripts], { cwd: ROOT, stdio: "inherit" });
if (error === undefined) process.exitCode = status ?? 1;
else process.stdout.write("skipped: shell scripts: apt-get install shellcheck\n");
