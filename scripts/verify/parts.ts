// The parts of `npm run verify`, and the groups that belong to none.
import { GROUPS, type GroupName } from "../test-groups.ts";

interface Common {
  readonly name: string;
  /** The time that the part should take on two idle cores. It is an estimate, and the record has the real durations. */
  readonly minutes: number;
  /** Whether the part must pass on a host that `npm run setup` has not prepared. */
  readonly needsNoSetup?: boolean;
}

/** A part that every CI run includes. */
interface TierPart extends Common {
  /** The arguments of scripts/bootstrap.mjs. */
  readonly command: readonly string[];
}

interface LongPart extends Common {
  /** Two groups run at a time, so the longest should come first. */
  readonly groups: readonly GroupName[];
  /** Runs one group at a time, because it needs both cores. */
  readonly isAlone?: boolean;
  /** CI prefers the part after a change to a file whose path begins with one of these. */
  readonly paths: readonly string[];
}

export type Part = TierPart | LongPart;

/** Describes a long part. `subjects` are folders, or names of packages. The part's own test files are added to them. */
function long(name: string, minutes: number, groups: readonly GroupName[], subjects: string, isAlone = false): Part {
  const folders = subjects.split(" ").map((path) => (path.includes("/") ? path : `packages/${path}/`));
  return { name, minutes, groups, isAlone, paths: [...folders, ...groups.flatMap((group) => GROUPS[group].files)] };
}

const ALONE = true;
const SERVICES = "services fleet apps/fleetd/";
const UPDATES = "update apps/updated/ boot ostree";

export const PARTS: readonly Part[] = [
  { name: "quick", minutes: 7, command: ["test"], needsNoSetup: true },
  { name: "coverage", minutes: 2, command: ["coverage"], needsNoSetup: true },
  { name: "slow-packages", minutes: 14, command: ["test", "slow", "packages"] },
  { name: "slow-apps", minutes: 8, command: ["test", "slow", "apps"] },
  { name: "slow-e2e", minutes: 20, command: ["test", "slow", "e2e"] },

  // The faults of chaos last for fixed times, which leaves a core for the tests of backups.
  long("chaos", 16, ["chaos", "volume-copies", "restic"], `${SERVICES} proxy etcd raft coordination volumes`),
  long("deploys", 10, ["services-month", "real-clients", "shortcuts"], `${SERVICES} proxy deploy`),
  long(
    "compose",
    7,
    ["from-source", "services-data", "services-compose"],
    "compose deploy apps/fleetctl/ quadlet pods",
  ),
  long("operations", 8, ["services-keys", "services-operations"], `${SERVICES} apps/fleetctl/ proxy`),
  long("monitoring", 9, ["conditions", "false-alarms", "notifications"], `${SERVICES} admin-server console`),
  long("volumes", 8, ["volumes", "patroni", "cluster-images"], "volumes services images examples/patroni/"),
  long("database", 6, ["database"], "volumes services", ALONE),
  long("upgrades", 8, ["services-rolling-upgrade", "services-rolling-upgrade-0.5"], `${SERVICES} etcd proxy trust`),
  long("debian", 10, ["debian-packages", "distribution"], "packaging/ scripts/packaging/ scripts/release/"),
  long(
    "manual",
    10,
    ["disaster-drill", "tutorial"],
    "volumes apps/osctl/ apps/fleetctl/ docs/start/ docs/guides/ examples/",
  ),
  long("libraries", 7, ["etcd", "npm-packages"], "etcd etcd-client raft mvcc storage grpc scripts/pack/"),
  long("mtls", 10, ["mtls", "mtls-slips", "mtls-timelines"], "trust tls admin-server admin-client apps/osctl/"),

  long("os-install", 14, ["installer", "image", "clouds"], "install ignition image-builder image/"),
  long("os-faults", 15, ["power-cuts", "one-vm", "memory-hog"], `${UPDATES} storage pods vm image/`),
  long("os-rollback", 15, ["rollback-bios", "rollback-uefi"], `${UPDATES} image/`),
  long("os-update", 7, ["services-update"], `${UPDATES} ${SERVICES} locksmith proxy etcd image/`, ALONE),
  long("os-release", 15, ["release-gate", "release-faults"], "release image-builder apps/update-server/"),
  long("kubernetes", 14, ["kubernetes", "kubernetes-services"], "cri apps/crid/ pods", ALONE),
];

const SOAK = "It is a soak test.";
const OLD = "It upgrades from a release before 0.4.0.";
const THREE_VMS = "It needs three VMs.";
const VARIANT = "It is a further variant of a story that a part tells.";

/** The groups that a release need not pass, with the reasons. The nightly workflow runs them. */
export const OUTSIDE: Readonly<Partial<Record<GroupName, string>>> = {
  arm64: "It emulates another CPU.",
  soak: SOAK,
  "soak-machines": SOAK,
  earlier: OLD,
  "earlier-mtls": OLD,
  contract: THREE_VMS,
  demo: THREE_VMS,
  "drain-fleet": THREE_VMS,
  "drain-kubernetes": THREE_VMS,
  "mtls-vms": THREE_VMS,
  names: THREE_VMS,
  "release-story": THREE_VMS,
  "services-vms": THREE_VMS,
  update: THREE_VMS,
  "floating-address": VARIANT,
  "release-canary": VARIANT,
  "release-gate-agent": VARIANT,
  "release-hold": VARIANT,
  "rollback-all": VARIANT,
  servers: VARIANT,
  "servers-pxe": VARIANT,
  "volumes-vms": VARIANT,
};
