/** A Debian package. Its control file, scripts and other files are in `packaging/<name>`. */
export interface Package {
  readonly name: string;
  /** Programs by name, with what `apropos` prints about them. */
  readonly programs: Readonly<Record<string, string>>;
  /** Files and folders of the repository, by their path in the package. */
  readonly files: Readonly<Record<string, string>>;
  /** Symbolic links by their path, with their targets. */
  readonly links?: Readonly<Record<string, string>>;
  /** Units that start after the installation. */
  readonly enabled: readonly string[];
  /** Units that an operator may enable. */
  readonly optional: readonly string[];
}

export const ARCHITECTURES = ["amd64", "arm64"] as const;
export type Architecture = (typeof ARCHITECTURES)[number];

/** Parses a list such as `amd64,arm64`. Returns undefined if it has an unknown name. */
export function parseArchitectures(list: string): Architecture[] | undefined {
  const names = new Set(list.split(","));
  const known = ARCHITECTURES.filter((name) => names.has(name));
  return known.length === names.size ? known : undefined;
}

const UNITS = "usr/lib/systemd/system";
const unitsOfImage = (...names: string[]) =>
  Object.fromEntries(names.map((name) => [`${UNITS}/${name}`, `image/rootfs/${UNITS}/${name}`]));
const ofImage = (...paths: string[]) => Object.fromEntries(paths.map((path) => [path, `image/rootfs/${path}`]));

/** Node, which all other packages need. */
export const NODE_PACKAGE = "keelson-node";

export const PACKAGES: readonly Package[] = [
  // keelson-etcd and keelson-fleet both need this file, and neither depends on the other.
  { name: NODE_PACKAGE, programs: {}, files: ofImage("usr/share/keelson/private-etcd.env"), enabled: [], optional: [] },
  {
    name: "keelson-etcd",
    programs: { etcd: "distributed key-value store" },
    // Not etcd.service: purging the package etcd-server later disables a unit of that name. See packaging/README.md.
    files: {
      [`${UNITS}/keelson-etcd.service`]: `image/rootfs/${UNITS}/etcd.service`,
      [`${UNITS}/keelson-etcd.service.d/10-mtls.conf`]: `image/rootfs/${UNITS}/etcd.service.d/10-mtls.conf`,
      ...ofImage("usr/lib/keelson/etcd-reserve"),
    },
    links: { [`${UNITS}/etcd.service`]: "keelson-etcd.service" },
    enabled: ["keelson-etcd.service"],
    optional: [],
  },
  {
    name: "keelson-tools",
    programs: {
      etcdctl: "command line client of etcd",
      etcdutl: "works with snapshots and data directories of etcd",
      fleetctl: "runs systemd units on a cluster",
      ignition: "checks and translates configurations of machines",
      locksmithctl: "manages the reboot lock of a cluster",
      osctl: "creates and operates clusters, and builds Keelson OS",
    },
    files: {},
    enabled: [],
    optional: [],
  },
  {
    name: "keelson-fleet",
    programs: { fleetd: "places systemd units on the machines of a cluster" },
    files: {
      ...unitsOfImage(
        "dbus.service.d/10-keelson-weight.conf",
        "fleet-dns.service",
        "fleet-dns@.service",
        "fleet-floating-address.service",
        "fleet-fence@.service",
        "fleet-network.service",
        "fleet-proxy.service",
        "fleetd.service",
        "fleetd.service.d/10-mtls.conf",
        "system.slice.d/10-keelson.conf",
        "systemd-journald.service.d/10-keelson-weight.conf",
      ),
      ...ofImage(
        "usr/lib/keelson/fleet-fence",
        "usr/lib/keelson/fleet-network",
        "usr/lib/tmpfiles.d/keelson-trust.conf",
      ),
      "usr/share/keelson/postgres-pitr": "examples/postgres-pitr",
    },
    enabled: ["fleetd.service"],
    optional: [],
  },
  {
    name: "keelson-rkt",
    programs: { crid: "runs the pods of a kubelet", rkt: "runs pods of containers under systemd" },
    files: {
      ...unitsOfImage(
        "crid.service",
        "rkt-auto-update.service",
        "rkt-auto-update.timer",
        "rkt-gc.service",
        "rkt-gc.timer",
        "rkt-resolv.path",
        "rkt-resolv.service",
        "rkt-units.service",
      ),
      "usr/lib/crid": "packages/cri/scripts",
      "usr/lib/rkt": "packages/pods/scripts",
      ...ofImage(
        "usr/lib/systemd/network/10-rkt.network",
        "usr/lib/systemd/system-generators/rkt-generator",
        "usr/lib/tmpfiles.d/rkt.conf",
      ),
    },
    enabled: ["rkt-auto-update.timer", "rkt-gc.timer", "rkt-resolv.path"],
    optional: ["crid.service"],
  },
  {
    name: "keelson-update",
    programs: {
      locksmithd: "reboots machines of a cluster one at a time",
      "update-server": "serves releases of Keelson OS",
      updated: "installs updates of Keelson OS",
    },
    files: {
      ...unitsOfImage("updated.service"),
      ...ofImage("usr/lib/keelson/checks.d", "usr/lib/keelson/update.d"),
      [`${UNITS}/locksmithd.service`]: "apps/locksmithctl/systemd/locksmithd.service",
    },
    enabled: [],
    optional: ["locksmithd.service", "update-server.service", "updated.service"],
  },
];

/** Runs the programs of the other packages as clusters of this host. Only in the archive, since the packages would start services as well. */
export const LOCAL_CLUSTERS: Package = {
  name: "keelson",
  programs: { keelson: "runs clusters of machines on one host" },
  files: {},
  enabled: [],
  optional: [],
};

/** The source of the OS and the timer for its releases. Not in the archive, and in a directory of its own, since no server should get it. */
export const BUILDER: Package = {
  name: "keelson-builder",
  programs: {},
  files: {},
  enabled: [],
  optional: ["keelson-release.timer"],
};
