import type { TaskHandlers } from "../worker/work.ts";
import { backUpVolumes } from "./backup.ts";
import { checkLocation } from "./check-location.ts";
import { fetchSnapshots, uploadSnapshots } from "./copy.ts";
import { findMissingSnapshots } from "./find-missing.ts";
import { openOffSite, openRepositories } from "./open.ts";
import { pruneRepositories } from "./prune.ts";
import { restoreVolumes } from "./restore.ts";
import { saveState } from "./save-state.ts";
import { verifySnapshots } from "./verify.ts";

export const RESTIC_TASKS: TaskHandlers<
  | "open-repositories"
  | "open-off-site"
  | "backup"
  | "restore"
  | "verify"
  | "upload"
  | "find-missing"
  | "fetch"
  | "prune"
  | "save-state"
  | "check-location"
> = {
  "open-repositories": openRepositories,
  "open-off-site": openOffSite,
  backup: backUpVolumes,
  restore: restoreVolumes,
  verify: verifySnapshots,
  upload: uploadSnapshots,
  "find-missing": findMissingSnapshots,
  fetch: fetchSnapshots,
  prune: pruneRepositories,
  "save-state": saveState,
  "check-location": checkLocation,
};
