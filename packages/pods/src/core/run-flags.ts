import { ACCESS_FLAGS } from "./access.ts";
import type { FlagTable } from "./flags.ts";
import { HEALTH_FLAGS } from "./health-flags.ts";
import { INIT_FLAGS } from "./init-process.ts";
import { NAMESPACE_FLAGS } from "./namespaces.ts";
import { INSECURE } from "./request.ts";
import { USER_NAMESPACE_FLAGS } from "./user-namespace.ts";

export const POD_FLAGS: FlagTable = {
  net: {
    kind: "value",
    hint: "NET",
    repeats: true,
    help: "host, none, or networks of net.d: NAME[:ARG=VALUE;…][,NAME…] (default: default)",
  },
  port: { kind: "value", hint: "PORT:[IP:]HOSTPORT", repeats: true, help: "publish a port, as in 80-tcp:8080" },
  dns: { kind: "value", hint: "IP|host|none", repeats: true, help: "name servers (default: host)" },
  "dns-search": { kind: "value", hint: "DOMAIN", repeats: true, help: "search domains of resolv.conf" },
  "dns-opt": { kind: "value", hint: "OPTION", repeats: true, help: "options of resolv.conf" },
  "dns-domain": { kind: "value", hint: "DOMAIN", help: "the local domain" },
  "hosts-entry": {
    kind: "value",
    hint: "IP=NAME|host",
    repeats: true,
    help: "entry of /etc/hosts; host: those of the machine",
  },
  hostname: { kind: "value", hint: "NAME", help: "host name (default: from the pod's uuid)" },
  volume: {
    kind: "value",
    hint: "NAME,kind=…",
    repeats: true,
    help: "data,kind=host,source=/srv/data or tmp,kind=empty or run,kind=tmpfs,size=16m",
  },
  "volume-propagation": {
    kind: "value",
    hint: "NAME=MODE",
    repeats: true,
    help: "rslave: later mounts of the machine appear in this volume; rshared: and those of the app on the machine",
  },
  timezone: { kind: "value", hint: "ZONE|local", help: "time zone, from the files of the machine" },
  "network-of": {
    kind: "value",
    hint: "NAME",
    help: "the pod whose network namespace the unit joins; used by units made of .container files",
  },
  "set-env": { kind: "value", hint: "NAME=VALUE", repeats: true, help: "environment variable of every app" },
  "set-env-file": {
    kind: "value",
    hint: "FILE",
    repeats: true,
    help: "file with environment variables of every app, one NAME=VALUE a line",
  },
  "inherit-env": { kind: "switch", help: "pass rkt's own environment to every app" },
  sysctl: { kind: "value", hint: "KEY=VALUE", repeats: true, help: "sysctl of the pod's namespaces" },
  "pod-name": { kind: "value", hint: "NAME", help: "name of the pod, for other commands" },
  "pull-policy": {
    kind: "value",
    hint: "POLICY",
    help: "never, new (when missing), update or always (ask the registry); default new",
  },
  ...USER_NAMESPACE_FLAGS,
  ...NAMESPACE_FLAGS,
  "insecure-options": { kind: "value", hint: "LIST", repeats: true, help: INSECURE.join(",") },
};

export const APP_FLAGS: FlagTable = {
  name: { kind: "value", hint: "NAME", help: "the app's name (default: from the image's)" },
  exec: { kind: "value", hint: "PATH", help: "program to run instead of the image's entry point" },
  "working-dir": { kind: "value", hint: "PATH", help: "working directory" },
  "readonly-rootfs": { kind: "switch", help: "mount the root file system read-only" },
  mount: {
    kind: "value",
    hint: "volume=NAME,target=PATH",
    repeats: true,
    help: "mount a volume; before the first image: in every app",
  },
  user: { kind: "value", hint: "USER", help: "user name or number" },
  group: { kind: "value", hint: "GROUP", help: "group name or number" },
  "supplementary-gids": {
    kind: "value",
    hint: "GROUP,…",
    repeats: true,
    help: "supplementary groups, by name or number",
  },
  environment: { kind: "value", hint: "NAME=VALUE", repeats: true, help: "environment variable of this app" },
  annotation: { kind: "value", hint: "NAME=VALUE", repeats: true, help: "annotation of the app" },
  memory: { kind: "value", hint: "BYTES", help: "memory limit, such as 64Mi or 1G" },
  cpu: { kind: "value", hint: "CPUS", help: "CPU limit, such as 500m, 0.5 or 2" },
  "cpu-shares": { kind: "value", hint: "2-262144", help: "relative CPU time when CPUs are busy (usual: 1024)" },
  "tasks-max": { kind: "value", hint: "N", help: "maximum number of processes and threads" },
  "oom-score-adj": { kind: "value", hint: "N", help: "OOM score adjustment, -1000 to 1000" },
  "caps-retain": { kind: "value", hint: "CAP,…", help: "only these capabilities" },
  "caps-remove": {
    kind: "value",
    hint: "CAP,…",
    repeats: true,
    help: "the default capabilities without these; all: none",
  },
  "caps-add": {
    kind: "value",
    hint: "CAP,…",
    repeats: true,
    help: "the default capabilities and these; all: every one",
  },
  ...ACCESS_FLAGS,
  ...INIT_FLAGS,
  seccomp: { kind: "value", hint: "default|none|FILE", help: "seccomp filter, or the path of a profile as for podman" },
  apparmor: {
    kind: "value",
    hint: "PROFILE|unconfined",
    help: "AppArmor profile, which must be loaded (default: keelson-container)",
  },
  "no-new-privileges": { kind: "switch", help: "setuid programs have no effect (default: true)" },
  restart: { kind: "value", hint: "no|on-failure|always", help: "when to restart the app (default: no)" },
  "restart-delay": { kind: "value", hint: "TIME", help: "delay before a restart (default: 1s)" },
  "stop-signal": {
    kind: "value",
    hint: "SIGNAL",
    help: "signal that stops the app (default: the image's, or SIGTERM)",
  },
  "stop-timeout": { kind: "value", hint: "TIME", help: "time between the stop signal and SIGKILL (default: 10s)" },
  ...HEALTH_FLAGS,
  secret: {
    kind: "value",
    hint: "NAME[,OPTION…]",
    repeats: true,
    help: "a secret as a file or with type=env a variable",
  },
  rlimit: { kind: "value", hint: "NAME=SOFT[:HARD]", repeats: true, help: "limit of setrlimit(2); -1: unlimited" },
};

/** Flags of a pod and of an app, for help and completion. */
export const RUN_FLAGS = { pod: POD_FLAGS, app: APP_FLAGS } as const;
