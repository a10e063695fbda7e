export {
  type Acceleration,
  addMachineArguments,
  CHANNEL_ARGUMENTS,
  type DirectBoot,
  decideDirectBoot,
  type Firmware,
  type FirmwareKind,
  ISOLATED_SERVER_URL,
  machineArguments,
  prepareFirmware,
  prepareIsolatedVm,
  probeAcceleration,
  QemuMachine,
  qemuArguments,
  type Unflushed,
  type VmDisk,
  type VmEvent,
  type VmOptions,
  VolatileDisk,
  whyNotQemu,
} from "@keelson/vm";
export { type FollowOptions, followUpdates } from "./follow.ts";
export { whyNotServices } from "./host-network.ts";
export {
  type CreateQemuProviderOptions,
  createQemuProvider,
  QemuProvider,
  type QemuProviderOptions,
} from "./provider.ts";
