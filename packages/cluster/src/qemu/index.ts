export { PATIENT_TIMING, type Timing } from "../node-config.ts";
export {
  type Acceleration,
  type Firmware,
  machineArguments,
  qemuArguments,
  type VmDisk,
  type VmOptions,
} from "./arguments.ts";
export { CHANNEL_ARGUMENTS } from "./cards.ts";
export { type DirectBoot, decideDirectBoot } from "./direct.ts";
export { VolatileDisk } from "./disk/volatile-disk.ts";
export { type Unflushed } from "./disk/write-cache.ts";
export { type FollowOptions, followUpdates } from "./follow.ts";
export { whyNotServices } from "./host-network.ts";
export { ISOLATED_SERVER_URL, prepareIsolatedVm } from "./isolated.ts";
export { probeAcceleration } from "./kvm.ts";
export { QemuMachine, type VmEvent } from "./machine.ts";
export { type FirmwareKind, prepareFirmware } from "./power.ts";
export {
  type CreateQemuProviderOptions,
  createQemuProvider,
  QemuProvider,
  type QemuProviderOptions,
  whyNotQemu,
} from "./provider.ts";
