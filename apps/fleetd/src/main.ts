#!/usr/bin/env node
import { runBundle } from "@keelson/cli/run-bundle";

/** Loading fleetd, and later its services, leaves more garbage than this. It is collected as soon as fleetd is idle. */
const GARBAGE_BYTES = 2 * 1024 * 1024;

if (!(await runBundle(import.meta.url))) {
  // The hidden command that fleetd runs as root to work on volumes. It loads nothing of the daemon.
  if (process.argv[2] === "volume-worker") await (await import("@keelson/volumes/worker")).runWorker();
  else {
    const { compileOnlyHotCode, shrinkHeapAtRest } = await import("@keelson/linux/heap-at-rest");
    compileOnlyHotCode();
    shrinkHeapAtRest(GARBAGE_BYTES);
    await import("./command.ts");
  }
}
