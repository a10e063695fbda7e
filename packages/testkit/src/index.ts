export { freePort } from "@keelson/log/system";
export { ByteMap } from "./byte-map.ts";
export { ProgramError, TimeoutError } from "./errors.ts";
export { type EventuallyOptions, eventually } from "./eventually.ts";
export {
  FIGURES_VARIABLE,
  type Figure,
  isMissed,
  notMeasured,
  ratioOf,
  readFigures,
  renderFigures,
  saveFigures,
} from "./figures.ts";
export { withFileLock } from "./file-lock.ts";
export { History, type Operation, type PendingOperation } from "./history.ts";
export { hostSlowness, scaled } from "./host-speed.ts";
export { kvModel } from "./kv-model.ts";
export type {
  KvBasicInput,
  KvBasicOutput,
  KvCompare,
  KvInput,
  KvOutput,
  KvPair,
} from "./kv-operations.ts";
export {
  assertLinearizable,
  type CheckOptions,
  checkLinearizability,
  LinearizabilityError,
  type LinearizabilityResult,
} from "./linearizability.ts";
export type { Model } from "./linearizability-search.ts";
export { Prng } from "./prng.ts";
export {
  type OutputLine,
  type ProcessExit,
  ProcessHandle,
  type ProcessOptions,
  type RunResult,
  runProcess,
  startProcess,
} from "./process-handle.ts";
export { readReadmeExample, runReadmeExample } from "./readme-example.ts";
export { type RegisterInput, type RegisterOutput, registerModel } from "./register-model.ts";
export { type RunSimOptions, type RunSimResult, runSim } from "./run-sim.ts";
export { fewerIfQuick, SeedFailedError, type SeedRun, type WithSeedsOptions, withSeeds } from "./seeds.ts";
export { SimClock, type SimClockOptions } from "./sim-clock.ts";
export type { SimClockView, ViewOptions } from "./sim-clock-view.ts";
export {
  type CrashReport,
  type DiskFaults,
  DiskFullError,
  type DiskMount,
  type DiskOp,
  DiskSyncError,
  SimDisk,
  type SimDiskOptions,
} from "./sim-disk.ts";
export {
  CALM_LINK,
  type LinkOptions,
  type NetworkEvent,
  ROUGH_LINK,
  SimNetwork,
  type SimNetworkOptions,
} from "./sim-network.ts";
export { memoryDir, type TempDir, tempDir } from "./temp-dir.ts";
/** @deprecated Use `TestCa`. */
export {
  type IssueOptions,
  replaceCertificate,
  TestCa,
  TestCa as TestAuthority,
  type TestCertificate,
} from "./test-ca.ts";
export { renderEvent, Trace, type TraceEvent } from "./trace.ts";
export {
  type CondaPrograms,
  condaProgram,
  corednsProgram,
  goProgram,
  kubernetesPrograms,
  postgresPrograms,
} from "./upstream/conda-programs.ts";
export { type DebianTree, debianTree } from "./upstream/debian-tree.ts";
export { commandOf, upstreamEtcdctlCommands } from "./upstream/etcdctl-commands.ts";
export {
  S3_CREDENTIALS,
  type StorageServer,
  startS3Server,
  startSftpServer,
  whyNoStorageServers,
} from "./upstream/storage-servers.ts";
export {
  type EtcdVersion,
  runEtcdctl,
  startUpstreamEtcd,
  type UpstreamEtcd,
  type UpstreamEtcdOptions,
  type UpstreamMember,
  upstreamEtcdctl,
  upstreamEtcdServer,
} from "./upstream/upstream-etcd.ts";
export { type DebianSuite, type UpstreamPackage, upstreamPackage } from "./upstream/upstream-package.ts";
