export { stopsOf } from "./core/state.ts";
export { ReleaseDirectory } from "./directory.ts";
export { ReleaseError } from "./errors.ts";
export { askMachines } from "./machines.ts";
export type { ReleaseOptions } from "./options.ts";
export { promoteVersion, withdrawVersion } from "./promote.ts";
export { rebuildVersion } from "./rebuild.ts";
export { runRelease } from "./run.ts";
export { type ReleaseStatus, releaseStatus } from "./status.ts";
