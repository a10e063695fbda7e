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
  { name: "quick", minutes: 2, command: ["test"], isAlone: true, needsNoSetup: true },
  { name: "coverage", minutes: 1, command: ["coverage"], isAlone: true, needsNoSetup: true },
  { name: "slow-packages", minutes: 11, command: ["test", "slow", "packages"], isAlone: true },
  { name: "slow-apps", minutes: 7, command: ["test", "slow", "apps"], isAlone: true },
  { name: "slow-e2e", minutes: 16, command: ["test", "slow", "e2e"], isAlone: true },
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
  // These two send requests at a high, fixed rate, however slow the host is. Next to another part, they may get too little CPU time for that.
  testing(`${SERVICES} proxy deploy`, { "services-month": 11 }, ALONE),
  testing("volumes services", { volumes: 8 }, ALONE),
  testing(`${SERVICES} proxy deploy`, { "real-clients": 2, shortcuts: 2 }),
  testing("compose deploy apps/fleetctl/ quadlet pods", {
    "from-source": 5,
    "services-data": 8,
    "services-compose": 3,
  }),
  testing("compose deploy quadlet pods proxy e2e/differences/", { "docker-differences": 7 }),
  testing("apps/fleetctl/src/takeover/ e2e/real-applications/", { takeover: 6, "takeover-faults": 6 }),
  testing("compose deploy proxy", { "traefik-labels": 2 }),
  testing(`${SERVICES} apps/fleetctl/ proxy`, { "services-keys": 7, "services-operations": 5 }),
  testing(`${SERVICES} admin-server console`, { conditions: 20, "false-alarms": 6, notifications: 3 }),
  testing("volumes services", { "volume-copies": 2, restic: 11 }),
  testing("packages/services/src/backups/", { "backup-year": 3, "earlier-backups": 4 }),
  testing("volumes services", { database: 4 }, ALONE),
  testing("volumes services examples/patroni/", { patroni: 7 }),
  testing("volumes services examples/postgres-pitr/", { pitr: 12 }),
  testing("examples/postgres-pitr/", { "pitr-script": 3 }),
  testing("services images", { "cluster-images": 4 }),
  testing(`${SERVICES} etcd proxy trust`, {
    "services-rolling-upgrade": 7,
    "services-rolling-upgrade-0.5": 7,
    "services-rolling-upgrade-0.6": 7,
  }),
  testing("packaging/ scripts/packaging/ scripts/release/", {
    "debian-cluster": 7,
    "debian-install": 4,
    distribution: 7,
  }),
  testing("packaging/ docs/reference/manual-setup.md docs/reference/etcd.md docs/migrate/", { "manual-setup": 2 }),
  testing("volumes apps/osctl/ apps/fleetctl/ docs/start/ docs/guides/ examples/", {
    "disaster-drill": 13,
    tutorial: 7,
  }),
  testing("etcd raft mvcc storage grpc", { etcd: 10 }),
  testing("etcd etcd-client scripts/pack/", { "npm-packages": 9 }),
  testing("trust tls admin-server admin-client apps/osctl/", { mtls: 7, "mtls-slips": 6, "mtls-timelines": 6 }),
  testing("install ignition image-builder image/", { installer: 22 }),
  testing("install image/live/ apps/osctl/src/site/ scripts/pack/", { "rented-server": 12 }),
  testing("install boot image/flavors/metal/", { "mirror-uefi": 25 }),
  testing(`${UPDATES} vm image/`, { "power-cut-update": 12 }),
  testing("ignition vm image/", { "power-cut-first-boot": 6 }),
  testing("update admin-server pods image/", { "self-care": 6 }),
  testing("etcd storage vm", { "power-cut-etcd": 7 }),
  testing(`${UPDATES} image/`, { "rollback-bios": 15, "rollback-uefi": 12 }),
  testing(`${UPDATES} ${SERVICES} locksmith proxy etcd image/`, { "services-update": 6 }, ALONE),
  testing(`${UPDATES} pods image/`, { confinement: 18 }),
  testing("release image-builder apps/update-server/", { "release-gate": 24 }),
  testing("cri apps/crid/ pods", { kubernetes: 12 }, ALONE),
].flat();

/** The parts in the order in which they start. Short ones come last, so that both cores are busy until the end. */
export const PARTS: readonly Part[] = [
  ...TIERS,
  ...LONG.toSorted((a, b) => Number(b.isAlone) - Number(a.isAlone) || b.minutes - a.minutes),
];

const SOAK = "It is a soak test.";
const OLD = "It upgrades from a release before 0.4.0.";
const THREE_VMS = "It needs three VMs.";
const EMULATION = "Emulated machines take too long for it, and it tests details rather than a promise of the README.";
const VARIANT = "It is a further variant of a story that a part tells.";

/** The groups that a release need not pass, with the reasons. */
export const OUTSIDE: Readonly<Partial<Record<GroupName, string>>> = {
  arm64: "It emulates another CPU.",
  soak: SOAK,
  "soak-machines": SOAK,
  "awkward-applications": SOAK,
  earlier: OLD,
  "earlier-mtls": OLD,
  contract: THREE_VMS,
  demo: THREE_VMS,
  "mtls-vms": THREE_VMS,
  "release-story": THREE_VMS,
  "services-vms": THREE_VMS,
  clouds: EMULATION,
  image: EMULATION,
  "installer-media": EMULATION,
  "kubernetes-services": EMULATION,
  "memory-hog": EMULATION,
  "one-vm": EMULATION,
  "release-faults": EMULATION,
  "confinement-debian": VARIANT,
  "full-disk": VARIANT,
  "mirror-bios": VARIANT,
  "release-canary": VARIANT,
  "release-gate-agent": VARIANT,
  "release-hold": VARIANT,
  "servers-pxe": VARIANT,
  "takeover-more": VARIANT,
};
