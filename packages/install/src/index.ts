export { describeContents, describeDisk, formatSize } from "./core/choice.ts";
export { InstallError } from "./core/errors.ts";
export { LIVE_DIRECTORY, listDisks } from "./disks.ts";
export { install, planInstall } from "./install.ts";
