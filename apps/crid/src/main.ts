#!/usr/bin/env node
import { runBundle } from "@keelson/cli/run-bundle";

if (!(await runBundle(import.meta.url))) await import("./command.ts");
