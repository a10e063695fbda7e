import type { Label } from "./page.ts";
import type { ClusterState } from "./state.ts";

/** An entry in fleet's list of conditions. */
export interface ConditionState {
  readonly kind: string;
  readonly name: string;
  readonly type: string;
  /** `problem` or `notice`. */
  readonly severity: string;
  readonly message: string;
}

/** Returns the messages of one subject's problems, or undefined if it has none. */
function findProblem(conditions: readonly ConditionState[], kind: string, name: string): string | undefined {
  const own = conditions.filter((one) => one.severity === "problem" && one.kind === kind && one.name === name);
  return own.map(({ message }) => message).join("; ") || undefined;
}

/** Gives each running machine its problems, unless the source has asked the machine itself. */
export function addMachineProblems(state: ClusterState, conditions: readonly ConditionState[]): ClusterState {
  const machines = state.machines.map((one) =>
    one.state === "running" ? { ...one, problem: one.problem ?? findProblem(conditions, "machine", one.name) } : one,
  );
  return { ...state, machines };
}

/** Returns the lines at the top of the page. Advice about backups is shown with the volumes instead. */
export function presentConditions(conditions: readonly ConditionState[]): Label[] {
  return conditions
    .filter(({ type }) => type !== "BackupAdvice")
    .map(({ kind, name, severity, message }) => {
      const text = kind === "cluster" ? message : `${kind} ${name}: ${message}`;
      return severity === "problem"
        ? { text: `Error: ${text}`, tone: "bad" }
        : { text: `Warning: ${text}`, tone: "busy" };
    });
}
