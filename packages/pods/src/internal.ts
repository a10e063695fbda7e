// For packages that write the arguments and services of pods, such as quadlet. It does not load the code that runs pods.
export { APPARMOR_ANNOTATION, DEFAULT_PROFILE, hasRestrictedGrant } from "./core/apparmor.ts";
export { AUTO_UPDATE_LABEL, parsePolicy } from "./core/auto-update.ts";
export { NAMES_PLUGIN } from "./core/cni.ts";
export { DEVICES, limitSettings, SHARING_MOUNTS } from "./core/container-settings.ts";
export { deviceSettings, parseDevice, parseDeviceRule, STANDARD_DEVICES } from "./core/devices.ts";
export { NAME_ANNOTATION } from "./core/names.ts";
export { NETWORK_NAME, type NetworkConfig, parseNetworkConfig } from "./core/network-config.ts";
export { parseRunArguments } from "./core/run-arguments.ts";
export { parseSecret } from "./core/secret.ts";
export { script } from "./core/start-files.ts";
export { UNIT_POD, type UnitSetting } from "./core/unit-names.ts";
export {
  isIp,
  parseBinarySize,
  parseCpu,
  parseDuration,
  parseFlag,
  parseInteger,
  parsePath,
  refuse,
  sanitizeName,
} from "./core/values.ts";
export { parseVariablesFile } from "./core/variables-file.ts";
export { canShare, VOLUME_DIRECTORY } from "./core/volumes.ts";
export { RequestError } from "./errors.ts";
