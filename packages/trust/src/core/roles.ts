/** Roles of people, with increasing rights, and of machines. A server has a voting etcd member. `deploy` is limited to one project. */
export const ROLES = ["read", "operate", "admin", "worker", "server", "deploy"] as const;
export type Role = (typeof ROLES)[number];

/** `own`: only for what belongs to the calling machine. */
type Grant = "yes" | "own" | "no";
type Row = readonly [
  what: string,
  read: Grant,
  operate: Grant,
  admin: Grant,
  worker: Grant,
  server: Grant,
  deploy?: Grant,
];

/**
 * Who may do what, for every listener. Units run as root, so a role that may submit unit files is root on all machines. `operate` may
 * therefore start only units that an admin has submitted. `deploy` has no right that a row does not give it: fleet's API has its own list of the
 * calls that a project may make.
 */
const TABLE = {
  //                                                                    read   operate  admin  worker  server
  /** The addresses and keys of the machines, and the CAs. */
  connect: ["find the cluster's servers", "yes", "yes", "yes", "yes", "yes", "yes"],
  /** Machines, units without their files, states, health, metrics, versions, the reboot lock. */
  status: ["see the state of the cluster", "yes", "yes", "yes", "yes", "yes"],
  logs: ["read logs", "yes", "yes", "yes", "own", "yes"],
  "unit-texts": ["read unit files", "no", "no", "yes", "yes", "yes"],
  /** Keys of etcd and snapshots, which contain passwords. */
  "etcd-read": ["read the keys of etcd", "no", "no", "yes", "no", "yes"],
  "etcd-write": ["write the keys of etcd", "no", "no", "yes", "no", "yes"],
  /** Start, stop and move units whose file is in the registry, also further instances of a template. */
  "unit-run": ["start, stop and move units", "no", "yes", "yes", "no", "yes"],
  /** Any unit file that is not in the registry yet: a unit, a drop-in, the replacement of a template. */
  "unit-write": ["submit unit files", "no", "no", "yes", "no", "yes"],
  "unit-state": ["report the states of units", "no", "no", "no", "own", "yes"],
  /** The reboot lock, the denied versions, and leases, with which machines hold it. */
  lock: ["take the reboot lock", "no", "no", "yes", "yes", "yes"],
  /** Cordon, reboot, update, restart of a service, disarming of an alarm. */
  "machine-run": ["restart and update machines", "no", "yes", "yes", "no", "yes"],
  /** Settings, metadata, reading files, running commands. */
  "machine-write": ["change machines, read their files and run commands", "no", "no", "yes", "no", "yes"],
  /** Tokens, users, removal of machines, the CA. */
  trust: ["admit and remove machines and users", "no", "no", "yes", "no", "yes"],
  /** What a machine writes about its own certificate. */
  "trust-report": ["report a certificate", "no", "no", "no", "own", "yes"],
  /** The private key of the CA. An admin has it in the recovery file. */
  "ca-key": ["receive the key of the CA", "no", "no", "no", "no", "yes"],
} as const satisfies Readonly<Record<string, Row>>;

/** What a call does. */
export type Action = keyof typeof TABLE;

/** The other side of a connection, as its certificate names it. */
export interface Caller {
  readonly name: string;
  readonly role: Role;
}

/** Returns why a call is refused, or undefined if it is allowed. `machine` is the name of the machine that it concerns. */
export function whyForbidden(caller: Caller, action: Action, machine?: string): string | undefined {
  // A call that the table lacks, such as one of a later version, is allowed to nobody.
  const row: Row | undefined = Object.hasOwn(TABLE, action) ? TABLE[action] : undefined;
  if (row === undefined) return `nobody may do ${JSON.stringify(action)}`;
  const [what, ...grants] = row;
  const grant = grants[ROLES.indexOf(caller.role)];
  if (grant === "yes" || (grant === "own" && machine === caller.name)) return undefined;
  if (grant === "own") return `${caller.name} may ${what} only for itself`;
  const lowest = ROLES.find((role, i) => role !== "worker" && role !== "server" && grants[i] === "yes");
  const needed = lowest === undefined ? "only machines may" : `this needs the role ${lowest}`;
  return `${caller.name} has the role ${caller.role} and may not ${what}: ${needed}`;
}

/** Reports whether a role is that of a machine. */
export function isMachineRole(role: Role): boolean {
  return role === "worker" || role === "server";
}

export function isRole(value: unknown): value is Role {
  return (ROLES as readonly unknown[]).includes(value);
}
