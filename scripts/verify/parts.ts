// The parts of `npm run verify`, which are the tiers and most long groups, and the groups that it leaves out.
import { GROUPS, type GroupName } from "../test-groups.ts";

export interface Part {
  readonly name: string;
  /** The arguments of scripts/bootstrap.mjs. */
  readonly command: readonly string[];
  /** The time that the part should take on two cores, next to another part unless it runs alone. The record has the real durations. */
  readonly minutes: number;
  /** Whether the part needs both cores. Otherwise a second part runs at the same time. */
  readonly isAlone: boolean;
  /** Whether the part must pass on a host that `npm run setup` has not prepared. */
  readonly needsNoSetup?: boolean;
  /** CI prefers a long part after a change to a file whose path begins with one of these. A tier has none, since every CI run includes it. */
  readonly paths?: readonly string[];
}

export const isTier = (part: Part): boolean => part.paths === undefined;

const TIERS: readonly Part[] = [
  { name: "quick", minutes: 7, command: ["test"], isAlone: true, needsNoSetup: true },
  { name: "coverage", minutes: 2, command: ["coverage"], isAlone: true, needsNoSetup: true },
  { name: "slow-packages", minutes: 14, command: ["test", "slow", "packages"], isAlone: true },
  { name: "slow-apps", minutes: 8, command: ["test", "slow", "apps"], isAlone: true },
  { name: "slow-e2e", minutes: 20, command: ["test", "slow", "e2e"], isAlone: true },
];

/** Returns a part for each group in `budgets`. `subjects` are the folders, or the names of the packages, that these groups test. */
function testing(subjects: string, budgets: Partial<Record<GroupName, number>>, isAlone = false): Part[] {
  const folders = subjects.split(" ").map((path) => (path.includes("/") ? path : `packages/${path}/`));
  return Object.entries(budgets).map(([name, minutes]) => ({
    name,
    command: ["test", "long", name],
    minutes,
    isAlone,
    paths: [...folders, ...GROUPS[name as GroupName].files],
  }));
}

const ALONE = true;
const SERVICES = "services fleet apps/fleetd/";
const UPDATES = "update apps/updated/ boot ostree";

const LONG: readonly Part[] = [
  testing(`${SERVICES} proxy etcd raft coordination`, { chaos: 16 }),
  testing(`${SERVICES} proxy deploy`, { "services-month": 10, "real-clients": 3, shortcuts: 2 }),
  testing("compose deploy apps/fleetctl/ quadlet pods", {
    "from-source": 6,
    "services-data": 4,
    "services-compose": 3,
  }),
  testing(`${SERVICES} apps/fleetctl/ proxy`, { "services-keys": 7, "services-operations": 6 }),
  testing(`${SERVICES} admin-server console`, { conditions: 16, "false-alarms": 5, notifications: 3 }),
  testing("volumes services", { volumes: 7, "volume-copies": 3, restic: 4 }),
  testing("volumes services", { database: 3 }, ALONE),
  testing("volumes services examples/patroni/", { patroni: 5 }),
  testing("services images", { "cluster-images": 3 }),
  testing(`${SERVICES} etcd proxy trust`, { "services-rolling-upgrade": 8, "services-rolling-upgrade-0.5": 8 }),
  testing("packaging/ scripts/packaging/ scripts/release/", { "debian-packages": 10, distribution: 10 }),
  testing("volumes apps/osctl/ apps/fleetctl/ docs/start/ docs/guides/ examples/", {
    "disaster-drill": 10,
    tutorial: 10,
  }),
  testing("etcd raft mvcc storage grpc", { etcd: 8 }),
  testing("etcd etcd-client scripts/pack/", { "npm-packages": 7 }),
  testing("trust tls admin-server admin-client apps/osctl/", { mtls: 8, "mtls-slips": 5, "mtls-timelines": 5 }),
  testing("install ignition image-builder image/", { installer: 14, image: 8, clouds: 6 }),
  testing(`${UPDATES} storage pods vm image/`, { "power-cuts": 12, "one-vm": 7, "memory-hog": 7 }),
  testing(`${UPDATES} image/`, { "rollback-bios": 12, "rollback-uefi": 10 }),
  testing(`${UPDATES} ${SERVICES} locksmith proxy etcd image/`, { "services-update": 7 }, ALONE),
  testing("release image-builder apps/update-server/", { "release-gate": 14, "release-faults": 14 }),
  testing("cri apps/crid/ pods", { kubernetes: 9, "kubernetes-services": 5 }, ALONE),
].flat();

/** The parts in the order in which they start. Short ones come last, so that both cores are busy until the end. */
export const PARTS: readonly Part[] = [
  ...TIERS,
  ...LONG.toSorted((a, b) => Number(b.isAlone) - Number(a.isAlone) || b.minutes - a.minutes),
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
