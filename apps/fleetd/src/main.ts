#!/usr/bin/env node
import { runBundle } from "@keelson/cli/run-bundle";

if (!(await runBundle(import.meta.url))) {
  // The hidden command that fleetd runs as root to work on volumes. It loads nothing of the daemon.
  if (process.argv[2] === "volume-worker") await (await import("@keelson/volumes/worker")).runWorker();
  else await import("./command.ts");
}
