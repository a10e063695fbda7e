// What TypeScript and the scripts of this package have in common: the names of the scripts, the files through which they exchange data, and the
// variables in these. `start-files.test.ts` compares the scripts with these tables.

/** Directory of the scripts on a machine. */
export const SCRIPTS = "/usr/lib/rkt";

/** Scripts that other code runs. */
export const SCRIPT_NAMES = [
  "rt-attach",
  "rt-create",
  "rt-enter",
  "rt-exec",
  "rt-foreground",
  "rt-hooks",
  "rt-idmap",
  "rt-kill",
  "rt-net",
  "rt-prepare",
  "rt-quadlet-files",
  "rt-reload",
  "rt-stop",
  "rt-volumes",
  "rt-wait",
] as const;

/** Returns the path of a script on a machine. */
export function script(name: (typeof SCRIPT_NAMES)[number]): string {
  return `${SCRIPTS}/${name}`;
}

/** Files in a pod's directory. */
export const POD_FILES = {
  /** {@link POD_VARIABLES}. */
  start: "start",
  hostname: "etc/hostname",
  hosts: "etc/hosts",
  resolvConf: "etc/resolv.conf",
  /** The search domains and options that rt-resolv adds to the name servers of the machine. */
  ownResolvConf: "etc/resolv.conf.own",
  /** Lines `PATH VALUE` for the network of the service. */
  sysctls: "sysctls",
  /** `rt-net` empties it while the networks hold something for the pod, such as an address, also across a power cut. */
  freeNetworks: "net/free",
  // The pod of a unit also has what `rt-prepare` compares with the machine.
  arguments: "arguments",
  layout: "layout",
  inputs: "inputs",
  networks: "networks",
  devices: "devices",
} as const;

/** Files in the directory of an app: `apps/NAME` in that of its pod. */
export const APP_FILES = {
  /** {@link APP_VARIABLES}. */
  start: "start",
  config: "config.json",
  /** {@link HEALTH_VARIABLES}, and the commands as functions. */
  health: "health",
  /** The processes of these commands, for crun. */
  healthProcess: "health.json",
  startupProcess: "startup.json",
  /** Three lines for each volume to fill: its directory, its mount point and its owner. */
  volumes: "volumes",
  /** Result of the app, which `rt-stop` writes: {@link END_VARIABLES}. */
  status: "status",
} as const;

/** Files of a network: `net/N-NAME` in the directory of the pod. The others there are the configurations of its plugins. */
export const NETWORK_FILES = { interface: "interface", args: "args", names: "names" } as const;

export const POD_VARIABLES = [
  "POD",
  "POD_UUID",
  "POD_DNS",
  "POD_NET",
  "POD_SERVICES",
  "POD_SLICE",
  "POD_NET_SERVICE",
  // Absent unless the pod shares the network of another one: its uuid, and the names that this pod has there.
  "POD_NETWORK_OF",
  "POD_NAMES",
] as const;

export const APP_VARIABLES = [
  "APP",
  "APP_ID",
  "APP_LAYERS",
  "APP_WRITABLE",
  "APP_FRESH",
  "APP_RESTART",
  "APP_STOP_SIGNAL",
  "APP_STOP_MS",
  // Absent when the app has none, or uses the IDs of the machine.
  "APP_APPARMOR",
  "APP_HEALTH",
  "APP_SECRETS",
  "APP_IDMAP",
  "APP_ROOT",
  "APP_LOCALTIME",
] as const;

export const HEALTH_VARIABLES = [
  "HEALTH_INTERVAL",
  "HEALTH_TIMEOUT",
  "HEALTH_RETRIES",
  "HEALTH_START_PERIOD",
  "HEALTH_START_INTERVAL",
  "HEALTH_ON_FAILURE",
  "HEALTH_NOTIFY",
  "STARTUP",
  "STARTUP_INTERVAL",
  "STARTUP_TIMEOUT",
  "STARTUP_RETRIES",
  "STARTUP_SUCCESSES",
] as const;

/** The recorded end of an app. `boot` is for operators. */
export const END_VARIABLES = ["result", "code", "status", "ended", "boot"] as const;

/** Returns the path of an app's file in the directory of its pod. */
export function appFile(app: string, file: keyof typeof APP_FILES): string {
  return `apps/${app}/${APP_FILES[file]}`;
}

/** Returns assignments for sh. */
export function assignments<Name extends string>(values: Readonly<Partial<Record<Name, string>>>): string {
  return Object.entries<string | undefined>(values)
    .map(([name, value = ""]) => `${name}=${quote(value)}\n`)
    .join("");
}

/** Quotes a word for sh. */
export function quote(word: string): string {
  return `'${word.replaceAll("'", "'\\''")}'`;
}
