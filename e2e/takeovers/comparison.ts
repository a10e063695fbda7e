// Compares what a project shows after a step with what it showed under Docker.

/** The value of a port or a service that does not answer. */
export const NO_ANSWER = "no answer";

/** One thing that a user can observe, such as the mode of a file as a service sees it. */
export interface Fact {
  readonly project: string;
  readonly key: string;
  readonly value: string;
}

export interface Difference {
  readonly key: string;
  readonly expected: string | undefined;
  readonly found: string | undefined;
}

/** The only two things that the steps are meant to change. */
export interface Intent {
  readonly engine: "Docker" | "Keelson";
  readonly release: number;
}

/** Returns what a step should show, given the facts under Docker. */
export function applyIntent(facts: readonly Fact[], { engine, release }: Intent): Fact[] {
  return facts.map((fact) => {
    if (fact.key.endsWith(": runs under") && fact.value !== NO_ANSWER) return { ...fact, value: engine };
    if (fact.key.endsWith(": release")) return { ...fact, value: String(release) };
    return fact;
  });
}

/** Compares the facts of one project. */
export function compare(expected: readonly Fact[], found: readonly Fact[]): Difference[] {
  const expectedValues = new Map(expected.map(({ key, value }) => [key, value]));
  const foundValues = new Map(found.map(({ key, value }) => [key, value]));
  const keys = new Set([...expectedValues.keys(), ...foundValues.keys()]);
  const pairs = [...keys].map((key) => ({ key, expected: expectedValues.get(key), found: foundValues.get(key) }));
  return pairs.filter((pair) => pair.expected !== pair.found);
}

/** Reports whether a difference may go away once a service has started. Wrong files and open ports get no such time. */
export const maySettle = ({ found }: Difference): boolean => found === NO_ANSWER;

export function formatDifference({ key, expected, found }: Difference): string {
  return `${key}: expected ${expected ?? "nothing"}, found ${found ?? "nothing"}`;
}
