// A seed uses only a few themes. In a small project with few kinds of commands, those commands meet each other often.

/** What a project has, and how its user deploys it. */
export type Trait =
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
  | "trouble";

export interface Theme {
  readonly traits: readonly Trait[];
  /** A step that is listed twice is twice as likely. */
  readonly steps: readonly Step[];
}

export const THEMES: readonly Theme[] = [
  { traits: ["hosts", "failures"], steps: ["deploy", "deploy", "deploy", "deploy one"] },
  { traits: ["hosts", "membership", "failures"], steps: ["deploy", "deploy", "deploy", "rollback"] },
  { traits: ["hosts", "membership"], steps: ["deploy", "deploy", "deploy", "rollback", "rollback"] },
  { traits: ["hosts", "membership", "volumes"], steps: ["deploy", "deploy", "backup", "restore", "restore", "undo"] },
  { traits: ["ports"], steps: ["deploy", "deploy", "rollback", "rollback one"] },
  { traits: ["failures", "overlaps"], steps: ["deploy", "deploy", "scale", "scale", "stop"] },
  { traits: ["failures"], steps: ["deploy", "deploy several", "rollback"] },
  { traits: ["secrets", "failures"], steps: ["deploy", "deploy", "secret", "secret", "restart"] },
  { traits: ["migrations", "secrets"], steps: ["deploy", "deploy", "rollback", "secret"] },
  {
    traits: ["migrations", "volumes"],
    steps: ["deploy", "deploy", "restore", "restore", "rollback", "rollback", "undo"],
  },
  { traits: ["volumes", "failures"], steps: ["deploy", "deploy", "deploy again", "restart", "days"] },
  { traits: ["volumes", "machines"], steps: ["deploy", "backup", "restore one", "move", "drain", "trouble"] },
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
