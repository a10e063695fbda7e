import { FEATURES } from "@keelson/fleet/internal";
import { VERSION } from "@keelson/types";
import { expect, it } from "vitest";
import { listNeededFeatures, PITR_SCRIPT } from "./key-features.ts";
import { Runtime, Settings } from "./settings.ts";

/** The fields that each release has added. Add a row after a release, and never change an existing row. */
const RELEASED = {
  "0.4.0": `replicas hosts certificate listeners aliases allowFrom surge timeoutMs schedule
    project isContainer isGlobal network ports healthPath drainMs isJob spread fenceMs files secrets`,
  "0.5.0": `redirects stripPrefixes logins allowedClients isSticky isGrpc localNames parallelism minReadyMs
    healthIntervalMs healthTimeoutMs healthRetries healthRestartMs failOpen maxConnections ejectOutliers checkErrorRate
    layerBytesMax backup backupLive backupCommand restoreCheck migrate`,
  "0.6.0": "withoutLogin networks nameServers ipv6Ports backupLog backupLogCommand compose archives",
};

/** The fields that a client sets even for files that an earlier release has deployed. */
const DERIVED = ["localNames", "withoutLogin", "networks", "nameServers", "ipv6Ports", "compose"];

/** Returns the first release that knows a field. For a new field, that is the next release. */
function findRelease(field: string): string {
  const row = Object.entries(RELEASED).find(([, fields]) => fields.split(/\s+/).includes(field));
  return row === undefined ? VERSION : row[0];
}

it("develops a version that has not been released", () => {
  expect(Object.keys(RELEASED)).not.toContain(VERSION);
});

it.each([
  ...Settings.keyof().options.map((field) => ["settings", field] as const),
  ...Runtime.keyof().options.map((field) => ["runtime", field] as const),
])("requires the release that introduced %s.%s on all machines", (part, field) => {
  const since = findRelease(field);
  const needsNothing = since === "0.4.0" || DERIVED.includes(field);
  const needed = listNeededFeatures({ settings: {}, runtime: {}, [part]: { [field]: false } });
  expect(needed.map(({ feature }) => FEATURES[feature])).toMatchObject(needsNothing ? [] : [{ since, on: "machines" }]);
});

it("requires nothing for fields that are not set", () => {
  expect(listNeededFeatures({ settings: { backupLog: undefined }, runtime: { archives: undefined } })).toEqual([]);
});

it.each([
  [PITR_SCRIPT, [{ feature: "pitrScript" }]],
  ["%t/fleet/files/%n/files/pitr.sh", []],
])("requires the shipped pitr.sh only if a service mounts it: %s", (source, needed) => {
  const options = [{ value: `/usr/lib/rkt/rt-prepare %N --volume=v0,kind=host,source=${source},readOnly=true` }];
  expect(listNeededFeatures({ options, settings: {}, runtime: {} })).toEqual(needed);
});
