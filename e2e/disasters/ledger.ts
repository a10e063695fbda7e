// The commits that the database has acknowledged. Restores make them a tree, in which each history is a path.

export interface Commit {
  readonly id: number;
  /** The database has committed between these two times. */
  readonly sentMs: number;
  readonly acknowledgedMs: number;
  /** The last acknowledged commit that the database contained before this one. */
  readonly parent: State;
}

/** The contents of a database, named by its last acknowledged commit. Undefined if it has none. */
export type State = Commit | undefined;

/** A commit that has not found its predecessor in the database. */
export interface Jump {
  readonly before: Commit;
  readonly after: Commit;
}

/** Returns the commits of a state, the oldest first. */
export function listHistory(state: State): Commit[] {
  const history: Commit[] = [];
  for (let commit = state; commit !== undefined; commit = commit.parent) history.push(commit);
  return history.reverse();
}

/** It ignores a commit that was never acknowledged, because the database may or may not have it. */
export class Ledger {
  /** The commits of all histories, the oldest first. */
  readonly commits: Commit[] = [];
  readonly jumps: Jump[] = [];
  readonly #byId = new Map<number, Commit>();

  get last(): State {
    return this.commits.at(-1);
  }

  /** Returns the state of a table with these ascending ids. @throws Error if the database never had that state */
  identify(ids: readonly number[]): State {
    const known = ids.filter((id) => this.#byId.has(id));
    const lastId = known.at(-1);
    const state = lastId === undefined ? undefined : this.#byId.get(lastId);
    const expected = new Set(listHistory(state).map(({ id }) => id));
    const wrong = expected.symmetricDifference(new Set(known));
    if (wrong.size > 0) throw new Error(`the history of commit ${lastId} differs in the commits ${[...wrong].join()}`);
    return state;
  }

  /** Returns a jump if the commit has not continued the previous one. */
  add(commit: Commit): Jump | undefined {
    const before = this.last;
    this.commits.push(commit);
    this.#byId.set(commit.id, commit);
    if (before === undefined || before === commit.parent) return undefined;
    const jump = { before, after: commit };
    this.jumps.push(jump);
    return jump;
  }

  /** Returns the states that the database may have had at a time. There are two during a commit or a restore. */
  listStatesAt(ms: number): State[] {
    const states = new Set([this.commits.findLast(({ acknowledgedMs }) => acknowledgedMs < ms)]);
    const next = this.commits.find(({ acknowledgedMs }) => acknowledgedMs >= ms);
    if (next !== undefined) states.add(next.parent);
    // A restore includes the whole millisecond of its time.
    if (next !== undefined && next.sentMs <= ms) states.add(next);
    return [...states];
  }

  /** Returns the states that the database may have had at a time or later. */
  listStatesSince(ms: number): State[] {
    const later = this.commits.filter(({ acknowledgedMs }) => acknowledgedMs >= ms);
    return [...this.listStatesAt(ms), ...later, ...later.map(({ parent }) => parent)];
  }
}
