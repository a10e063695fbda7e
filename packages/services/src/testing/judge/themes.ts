// A seed uses only a few themes. In a small project with few kinds of commands, those commands meet each other often.

/** What a project has, and how its user deploys it. */
export type Trait =
  | "two services"
  | "hosts"
  | "ports"
  | "secrets"
  | "migrations"
  | "volumes"
  | "failures"
  | "overlaps"
  | "membership"
  | "machines";

/** One or a few related commands. */
export type Step =
  | "deploy"
  | "deploy again"
  | "deploy one"
  | "deploy several"
  | "deploy and regret"
  | "deploy without replicas"
  | "prune and regret"
  | "rollback"
  | "rollback one"
  | "scale"
  | "stop"
  | "restart"
  | "secret"
  | "run"
  | "destroy"
  | "backup"
  | "restore"
  | "restore one"
  | "undo"
  | "days"
  | "move"
  | "drain"
  | "crash"
  | "lose"
  | "disaster"
  | "trouble";

export interface Theme {
  readonly traits: readonly Trait[];
  /** A step that is listed twice is twice as likely. */
  readonly steps: readonly Step[];
}

export const THEMES: readonly Theme[] = [
  { traits: ["two services", "hosts", "failures"], steps: ["deploy", "deploy", "deploy", "deploy one"] },
  { traits: ["hosts", "membership", "failures"], steps: ["deploy", "deploy", "deploy", "rollback"] },
  { traits: ["two services", "hosts"], steps: ["deploy", "deploy", "prune and regret"] },
  { traits: ["two services", "hosts", "membership"], steps: ["deploy", "deploy and regret"] },
  { traits: ["two services", "hosts", "failures"], steps: ["deploy", "deploy without replicas"] },
  { traits: ["hosts", "membership", "volumes"], steps: ["deploy", "deploy", "backup", "restore", "restore", "undo"] },
  { traits: ["ports"], steps: ["deploy", "deploy", "rollback", "rollback one"] },
  { traits: ["failures", "overlaps"], steps: ["deploy", "deploy", "scale", "scale", "stop"] },
  { traits: ["two services", "failures"], steps: ["deploy several", "deploy several", "deploy and regret"] },
  { traits: ["secrets", "failures"], steps: ["deploy", "deploy", "secret", "secret", "restart"] },
  { traits: ["migrations", "secrets"], steps: ["deploy", "deploy and regret", "deploy and regret", "secret"] },
  { traits: ["migrations", "membership", "failures"], steps: ["deploy", "deploy", "run", "run", "stop", "scale"] },
  { traits: ["migrations", "membership"], steps: ["deploy", "deploy", "deploy", "rollback"] },
  {
    traits: ["migrations", "volumes"],
    steps: ["deploy", "deploy", "restore", "restore", "rollback", "rollback", "undo", "disaster"],
  },
  {
    traits: ["migrations", "volumes", "secrets", "failures"],
    steps: ["deploy", "deploy", "deploy again", "restore one", "restore one", "secret", "rollback"],
  },
  { traits: ["migrations", "volumes"], steps: ["deploy", "deploy without replicas", "backup", "restore", "scale"] },
  { traits: ["volumes", "failures"], steps: ["deploy", "deploy", "deploy again", "restart", "days"] },
  {
    traits: ["volumes", "machines"],
    steps: ["deploy", "backup", "restore one", "move", "drain", "trouble", "disaster"],
  },
  { traits: ["machines", "overlaps"], steps: ["deploy", "crash", "crash", "run", "lose"] },
];

/** Each seed also gets one or two of these, so that any command can meet any theme. */
export const EXTRA_STEPS: readonly Step[] = [
  "deploy again",
  "deploy one",
  "rollback",
  "rollback one",
  "scale",
  "stop",
  "restart",
  "secret",
  "run",
  "destroy",
  "crash",
  "days",
];
