// The feature that each field of a service needs. A release silently drops the fields that it does not know, so a
// deploy that sets such a field is refused until all machines have the feature.
import type { Feature } from "@keelson/fleet/internal";
import { Runtime, SETTING_KEYS, Settings } from "./settings.ts";

/**
 * `original`: every release with services knows the field.
 *
 * `derived`: the field follows from files that an earlier release has deployed, and those files must keep working
 * during an upgrade. A new key is never `derived`.
 */
type Need = Feature | "original" | "derived";

const SETTING_FEATURES: Readonly<Record<keyof Settings, Need>> = {
  replicas: "original",
  hosts: "original",
  certificate: "original",
  listeners: "original",
  aliases: "original",
  allowFrom: "original",
  surge: "original",
  timeoutMs: "original",
  schedule: "original",
  localNames: "derived",
  withoutLogin: "derived",
  networks: "derived",
  nameServers: "derived",
  ipv6Ports: "derived",
  redirects: "tuningSettings",
  stripPrefixes: "tuningSettings",
  logins: "tuningSettings",
  allowedClients: "tuningSettings",
  isSticky: "tuningSettings",
  isGrpc: "tuningSettings",
  parallelism: "tuningSettings",
  minReadyMs: "tuningSettings",
  healthIntervalMs: "tuningSettings",
  healthTimeoutMs: "tuningSettings",
  healthRetries: "tuningSettings",
  healthRestartMs: "tuningSettings",
  failOpen: "tuningSettings",
  maxConnections: "tuningSettings",
  ejectOutliers: "tuningSettings",
  checkErrorRate: "tuningSettings",
  layerBytesMax: "tuningSettings",
  backup: "tuningSettings",
  backupLive: "tuningSettings",
  backupCommand: "tuningSettings",
  restoreCheck: "tuningSettings",
  migrate: "tuningSettings",
  backupLog: "backupLogs",
  backupLogCommand: "backupLogs",
};

const RUNTIME_FEATURES: Readonly<Record<keyof Runtime, Need>> = {
  project: "original",
  isContainer: "original",
  isGlobal: "original",
  network: "original",
  ports: "original",
  healthPath: "original",
  drainMs: "original",
  isJob: "original",
  spread: "original",
  fenceMs: "original",
  files: "original",
  secrets: "original",
  compose: "derived",
  archives: "largeFiles",
};

/** The script for PostgreSQL's point-in-time recovery, which every machine has at this path. */
export const PITR_SCRIPT = "/usr/share/keelson/postgres-pitr/pitr.sh";

interface NeededFeature {
  readonly feature: Feature;
  /** The key of a setting, such as `Parallelism=`. Missing for a field of the runtime. */
  readonly key?: string;
}

interface ServiceFields {
  readonly options?: readonly { readonly value: string }[];
  readonly settings: { readonly [Field in keyof Settings]?: unknown };
  readonly runtime: { readonly [Field in keyof Runtime]?: unknown };
}

const isFeature = (need: Need): need is Feature => need !== "original" && need !== "derived";

/** Returns the features that all machines must have before a service can be deployed. */
export function listNeededFeatures({ options = [], settings, runtime }: ServiceFields): NeededFeature[] {
  const needed: NeededFeature[] = [];
  for (const field of Settings.keyof().options) {
    const feature = SETTING_FEATURES[field];
    if (settings[field] !== undefined && isFeature(feature)) needed.push({ feature, key: `${SETTING_KEYS[field]}=` });
  }
  for (const field of Runtime.keyof().options) {
    const feature = RUNTIME_FEATURES[field];
    if (runtime[field] !== undefined && isFeature(feature)) needed.push({ feature });
  }
  const mountsPitrScript = options.some(({ value }) => value.includes(`,source=${PITR_SCRIPT}`));
  if (mountsPitrScript) needed.push({ feature: "pitrScript" });
  return needed;
}
