// For programs that turn files into the definitions of services.
export { PAGE_BYTES_MAX, SYNTAX } from "@keelson/proxy/core";
export { explainUnit } from "./core/confinement/unit.ts";
export { isData, listMachinePaths, listUnnamedTargets, listVolumes, nameVolume, overlap } from "./core/data/volumes.ts";
export { requirementsOf } from "./core/deploy/change.ts";
export { proposeOneOff } from "./core/deploy/one-off.ts";
export { namePushedImage, spellImage } from "./core/images/pushed.ts";
export { parseSchedule } from "./core/jobs/parse-schedule.ts";
export {
  ADDRESS_VARIABLE,
  DEFAULT_PROJECT,
  projectNetwork,
  REPLICA_DIRECTORY,
  serviceName,
  shortenName,
} from "./core/names.ts";
export {
  CONTENT_BYTES_MAX,
  DEPLOY_SERVICES_MAX,
  type Definition,
  FENCE_MS_MAX,
  FENCE_MS_MIN,
  FILES_MAX,
  type FileEntries,
  LIST_MAX,
  METADATA_KEY,
  PORTS_MAX,
  REDIRECT_STATUSES,
  REPLICAS_MAX,
  SECRET_NAME,
  TUNING_LIMITS,
} from "./core/schemas.ts";
export { secretFiles } from "./core/secret-files.ts";
export {
  BACKUP_SYNTAX,
  checkLivePath,
  checkUnitSettings,
  explainUnpinned,
  readUnitSettings,
} from "./core/volumes/unit-settings.ts";
