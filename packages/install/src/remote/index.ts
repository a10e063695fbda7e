export { ensureRecoveryKey } from "../boot-device.ts";
export type { LiveFlavor } from "./core/manifest.ts";
export type { NetworkSource } from "./core/settings.ts";
export type { Survey } from "./core/survey.ts";
export { RemoteInstallation, type Surroundings } from "./installation.ts";
export { findLiveFiles, type OwnRelease } from "./live-files.ts";
export { surveyServer } from "./old-system.ts";
export { planRemoteInstall } from "./plan.ts";
export { hostOf } from "./ssh.ts";
