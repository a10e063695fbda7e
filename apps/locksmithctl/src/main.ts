#!/usr/bin/env node
import { basename } from "node:path";
import { runBundle } from "@keelson/cli/run-bundle";

if (await runBundle(import.meta.url)) {
  // The bundle has run this file.
} else if (basename(process.argv[1] ?? "").startsWith("locksmithd")) {
  // One program with two names, as in upstream.
  await import("./daemon/command.ts");
} else {
  const [{ runLocksmithctl }, { processIo }] = await Promise.all([import("./ctl.ts"), import("./process-io.ts")]);
  const { withCluster } = await import("@keelson/admin-client/variables");
  const argv = process.argv.slice(2);
  const env = await withCluster("locksmithctl", process.env, argv);
  process.exitCode = await runLocksmithctl(argv, { ...processIo(), env });
}
