export { formatServices } from "./print.ts";
export {
  type ComposeHost,
  listChosenBeside,
  loadProject,
  loadProjectName,
  type Project,
  type ProjectOptions,
} from "./read/project.ts";
export { ComposeError } from "./report.ts";
export { locateCopy } from "./translate/copies.ts";
export { findDockerTools } from "./translate/ingress/docker-tools.ts";
export { GUARD_KEYS } from "./translate/ingress/guard.ts";
export { describeNetwork } from "./translate/membership.ts";
export { nameAnonymousVolume, nameVolume, OF_MACHINE } from "./translate/mount.ts";
export { locateInside, nameSource, type Origin, type OriginPath } from "./translate/origin.ts";
export type { Build } from "./translate/output.ts";
export { literal, nameOf, type TranslatedService } from "./translate/output.ts";
export { listServiceKeys } from "./translate/pre-start.ts";
export { leaveOutDockerTools, translateProject } from "./translate/project.ts";
