// For fleetctl and osctl: what it takes to read backups without a cluster.
export { formatAssignment, formatKeyFile, parseKeyFile, parseLocationVariables } from "./core/key-file.ts";
export { findLocationProblem, type Location, locateRepository, translateVariables } from "./core/location.ts";
export { listLogEnds } from "./log/ends.ts";
export { derivePassword, nameStateRepository } from "./restic/passwords.ts";
export { type ClusterState, IMAGE_INDEX, readNewestState } from "./restic/read-state.ts";
export { findNewestLocation } from "./restic/successors.ts";
