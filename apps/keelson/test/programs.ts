import { join } from "node:path";

const APPS = join(import.meta.dirname, "../..");

/** A program, and the command lines with which the table test calls it. */
export interface Program {
  readonly main: string;
  /** Exit code for an invalid command line. */
  readonly usageExit: number;
  /** A mistyped command, and the one that was meant. */
  readonly typo: readonly [typed: string, meant: string];
  /** A command that prints JSON, without the flag for it, or why there is none. */
  readonly json: { readonly args: readonly string[]; readonly flag: string } | { readonly none: string };
  /** A command that needs a server, and its result without one, or why there is none. */
  readonly offline:
    | { readonly args: readonly string[]; readonly exit: number; readonly error: RegExp }
    | { readonly none: string };
}

const DAEMON = { none: "a daemon: it logs, and answers requests of its client" };

/** All programs of Keelson. `{dir}` is the directory of the test, with a snapshot `backup.db` of etcd. */
export const PROGRAMS: Readonly<Record<string, Program>> = {
  crid: {
    main: join(APPS, "crid/src/main.ts"),
    usageExit: 2,
    typo: ["verson", "version"],
    json: DAEMON,
    offline: DAEMON,
  },
  etcd: {
    main: join(APPS, "etcd/src/main.ts"),
    usageExit: 2,
    typo: ["gatway", "gateway"],
    json: DAEMON,
    offline: DAEMON,
  },
  etcdctl: {
    main: join(APPS, "etcdctl/src/main.ts"),
    usageExit: 1,
    typo: ["gte", "get"],
    json: { args: ["member", "list"], flag: "-w" },
    offline: { args: ["get", "k"], exit: 1, error: /^Error: none of the etcd endpoints can be reached/ },
  },
  etcdutl: {
    main: join(APPS, "etcdutl/src/main.ts"),
    usageExit: 1,
    typo: ["snapshto", "snapshot"],
    json: { args: ["snapshot", "status", "{dir}/backup.db"], flag: "-w" },
    offline: { none: "it works on files" },
  },
  fleetd: {
    main: join(APPS, "fleetd/src/main.ts"),
    usageExit: 2,
    typo: ["unit-manger", "unit-manager"],
    json: DAEMON,
    offline: DAEMON,
  },
  fleetctl: {
    main: join(APPS, "fleetctl/src/main.ts"),
    usageExit: 1,
    typo: ["list-unitz", "list-units"],
    json: { args: ["list-machines"], flag: "-o" },
    offline: { args: ["list-machines"], exit: 1, error: /^Error/m },
  },
  locksmithd: {
    main: join(APPS, "locksmithctl/src/locksmithd.ts"),
    usageExit: 2,
    typo: ["verson", "version"],
    json: DAEMON,
    offline: DAEMON,
  },
  locksmithctl: {
    main: join(APPS, "locksmithctl/src/main.ts"),
    usageExit: 2,
    typo: ["statsu", "status"],
    json: { args: ["status"], flag: "-o" },
    offline: { args: ["status"], exit: 1, error: /^Error initializing etcd client: / },
  },
  rkt: {
    main: join(APPS, "rkt/src/main.ts"),
    usageExit: 254,
    typo: ["lsit", "list"],
    json: { args: ["--dir={dir}/rkt", "list"], flag: "-o" },
    offline: { none: "it works on this machine" },
  },
  updated: {
    main: join(APPS, "updated/src/main.ts"),
    usageExit: 2,
    typo: ["verson", "version"],
    json: DAEMON,
    offline: DAEMON,
  },
  "update-server": {
    main: join(APPS, "update-server/src/main.ts"),
    usageExit: 2,
    typo: ["completoin", "completion"],
    json: DAEMON,
    offline: DAEMON,
  },
  osctl: {
    main: join(APPS, "osctl/src/main.ts"),
    usageExit: 2,
    typo: ["updaet", "update"],
    json: { args: ["update", "history"], flag: "-o" },
    offline: { args: ["update", "status"], exit: 1, error: /^osctl: updated does not answer on / },
  },
  ignition: {
    main: join(APPS, "ignition/src/main.ts"),
    usageExit: 2,
    typo: ["explian", "explain"],
    json: { none: "its own output is JSON" },
    offline: { none: "it works on files" },
  },
  keelson: {
    main: join(APPS, "keelson/src/main.ts"),
    usageExit: 2,
    typo: ["statsu", "status"],
    json: { none: "status -o json needs a cluster: cluster.slow.test.ts" },
    offline: { args: ["status"], exit: 1, error: /^keelson: no cluster default is running/ },
  },
};

/** Short flags of 0.1.0, and those that are not in any help text. */
export const ACCEPTED = [
  "etcdctl -w json -d example.com get k",
  "etcdctl txn -i",
  "etcdctl snapshot status x.db",
  "etcdutl -w json snapshot status x.db",
  "fleetctl --driver=API --tunnel= --debug --known-hosts-file=x --strict-host-key-checking=false --ssh-timeout=1 --ssh-username=x --experimental-api list-units -l -o json",
  "fleetctl list-machines -no-legend -full -fields=machine",
  "fleetctl status --ssh-port=22 -o json x",
  "fleetctl journal -f --ssh-port=22 --sudo x",
  "fleetd --engine-reconcile-interval=2 --disable-watches=true --enable-grpc=true --verify-units=true --authorized-keys-file=x",
  "osctl build --overlay=x --initramfs-init=x --version=2",
  "osctl grow-root",
  "osctl update status -o json",
  "keelson status -o json -w",
  "etcd -name=x -data-dir x --force --vv --experimental-corrupt-check-time=1m --debug --proxy=off",
  "etcd gateway start --endpoints=x --retry-delay=1m",
  "etcd grpc-proxy start --endpoints=x --permit-without-stream",
] as const;
