// The minimum version of each feature. During an upgrade, or after a machine has returned to an earlier release, a cluster runs several releases at once.

interface Requirement {
  /** The first release that has the feature. */
  readonly since: string;
  /** The machines that must have that release. A server may become the engine or the controller at any time. */
  readonly on: "machines" | "servers";
  /** What a message calls the feature. */
  readonly label: string;
}

const onMachines = (since: string, label: string): Requirement => ({ since, on: "machines", label });
const onServers = (since: string, label: string): Requirement => ({ since, on: "servers", label });

/**
 * Add a row for each feature whose records an earlier release would misread, or would leave unfinished. Its release is
 * the version in the root's package.json, which is always that of the next release.
 */
export const FEATURES = {
  accessLists: onMachines("0.5.0", "BasicAuth= or AllowIP="),
  accessLog: onMachines("0.5.0", "--access-log"),
  acmeBinding: onMachines("0.5.0", "--eab-kid"),
  acmeProfile: onMachines("0.5.0", "--acme-profile"),
  acmeRenewal: onMachines("0.5.0", "--renew"),
  atomicDeploys: onMachines("0.5.0", "--atomic"),
  avoidedMachines: onServers("0.5.0", "moving a failing replica"),
  backups: onServers("0.5.0", "a backup"),
  ejections: onServers("0.5.0", "ejecting a replica"),
  floatingAddress: onMachines("0.5.0", "--floating-address"),
  imageStore: onMachines("0.5.0", "pushing an image"),
  maintenance: onMachines("0.5.0", "a maintenance page"),
  migration: onServers("0.5.0", "moving volumes in a drain"),
  networkSettings: onMachines("0.5.0", "fleetctl network"),
  notifications: onMachines("0.5.0", "fleetctl notify"),
  oneOffCommands: onMachines("0.5.0", "a one-off command"),
  projectRollback: onMachines("0.5.0", "the rollback of a project"),
  proxyProtocol: onMachines("0.5.0", "--proxy-protocol"),
  recordedOrders: onMachines("0.5.0", "passing ACME challenges on to applications"),
  spares: onMachines("0.5.0", "a spare replica"),
  standIns: onServers("0.5.0", "keeping the replicas of a silent machine"),
  tuningSettings: onMachines("0.5.0", "a setting that release 0.4.0 lacks"),
  unnamedVolumes: onMachines("0.5.0", "keeping an unnamed volume through a drain"),
  volumeTransfer: onMachines("0.5.0", "giving a volume to another service"),
  restorePoints: onServers("0.6.0", "restoring a project"),
  backupCache: onMachines("0.6.0", "restoring in place"),
  backupSessions: onMachines("0.6.0", "looking into a backup"),
  attachedCommands: onMachines("0.6.0", "a one-off command with input and output"),
  largeFiles: onMachines("0.6.0", "mounting more than 1 MiB or 1,000 files"),
  writableFiles: onMachines("0.6.0", "a writable file"),
  apparmorProfiles: onMachines("0.6.0", "an AppArmor profile of your own"),
  hooks: onMachines("0.6.0", "post_start or pre_stop"),
  restartLimits: onMachines("0.6.0", "counting the restarts of a container"),
  backupLogs: onMachines("0.6.0", "BackupLog="),
  networks: onMachines("0.6.0", "separating or sharing networks"),
  stoppedServices: onMachines("0.6.0", "stopping a service"),
  nearestAccess: onMachines("0.6.0", "an access list that a path inherits or replaces"),
  oldCopies: onMachines("0.7.0", "choosing an old copy"),
  dockerOrigins: onMachines("0.7.0", "a takeover from Docker"),
  renewedVolumes: onMachines("0.7.0", "--renew-anon-volumes"),
  spareAdmission: onMachines("0.7.0", "checking the free memory before a spare starts"),
  pitrScript: onMachines("0.7.0", "mounting the pitr.sh that comes with Keelson"),
  offSiteChecks: onServers("0.7.0", "checking the off-site copies"),
  releaseDeltas: onMachines("0.7.0", "storing a release as a delta"),
} as const satisfies Record<string, Requirement>;
export type Feature = keyof typeof FEATURES;

/** Returns a number that sorts like the release. A suffix such as `~20270101.abcdef` is ignored. */
function rank(version: string): number {
  const [major = 0, minor = 0, patch = 0] = /^\d+\.\d+\.\d+/.exec(version)?.[0].split(".").map(Number) ?? [];
  return (major * 1_000 + minor) * 1_000 + patch;
}

/** Reports whether a release has a feature. */
export const hasFeature = (version: string, feature: Feature): boolean =>
  rank(version) >= rank(FEATURES[feature].since);
