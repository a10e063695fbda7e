// The pure part.
export { listArchives } from "./archives.ts";
export { readContainerFacts } from "./container-facts.ts";
export { grantName, isReadable } from "./content-keys.ts";
export { listOpen, listSavedUnits } from "./operations.ts";
export { type ReplicaInfo, replicaInfo, replicaOptions } from "./replica-unit.ts";
export { explainOutdated, hasCurrentDefaults, requireFeature } from "./versions.ts";
export { type AdmittedService, explainUnreadable, type OpenKind, ServiceView } from "./view.ts";
