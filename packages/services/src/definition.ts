// For programs that turn files into the definitions of services.

export { describeConfig, namePushedImage, spellImage } from "@keelson/cluster-images/core";
export { PAGE_BYTES_MAX, SYNTAX } from "@keelson/proxy/core";
export {
  ADDRESS_VARIABLE,
  CONTENT_BYTES_MAX,
  DEFAULT_PROJECT,
  DEPLOY_SERVICES_MAX,
  type Definition,
  FENCE_MS_MAX,
  FENCE_MS_MIN,
  FILES_MAX,
  type FileEntries,
  LIST_MAX,
  listNetworks,
  METADATA_KEY,
  Membership,
  NETWORKS_MAX,
  PORTS_MAX,
  projectNetwork,
  REDIRECT_STATUSES,
  REPLICA_DIRECTORY,
  REPLICAS_MAX,
  SECRET_NAME,
  serviceName,
  shortenName,
  TUNING_LIMITS,
} from "@keelson/service-records/schemas";
export {
  BACKUP_SYNTAX,
  checkLivePath,
  checkLogPath,
  checkUnitSettings,
  explainUnpinned,
  readUnitSettings,
} from "./backups/core/unit-settings.ts";
export { identifyAdvice } from "./core/advice-id.ts";
export { requirementsOf } from "./core/proposal.ts";
export { explainUnit } from "./credentials/core/unit.ts";
export { explainLoss, readLayout } from "./data/core/losses.ts";
export { isData, listMachinePaths, listUnnamedTargets, listVolumes, nameVolume, overlap } from "./data/core/volumes.ts";
export { proposeOneOff } from "./jobs/core/one-off.ts";
export { parseSchedule } from "./jobs/core/parse-schedule.ts";
export { secretFiles } from "./secrets/core/secret-files.ts";
export { type DeployedPlace, listGaps } from "./traffic/core/access/inheritance.ts";
