import { isLive, listProcesses, readProcessVariable } from "../proc.ts";

/** Environment variable that identifies the processes of an invocation, also those that left its session. systemd sets the same one. */
export const INVOCATION_VARIABLE = "INVOCATION_ID";

/** Process groups of a unit. Each command has its own session and group. */
export class ProcessTree {
  readonly #groups = new Set<number>();
  #invocationId = "";
  /** An empty tree stays empty until the next command, which spares further searches of all processes. */
  #isKnownEmpty = true;

  /** Starts a new invocation. Groups that still have processes are kept. */
  begin(invocationId: string): void {
    this.#prune();
    this.#invocationId = invocationId;
  }

  add(leader: number): void {
    this.#groups.add(leader);
    this.#isKnownEmpty = false;
  }

  /** Forgets the group of a leader that has ended, unless it still has processes. The kernel may give its number to others. */
  ended(leader: number): void {
    if (!isGroupAlive(leader)) this.#groups.delete(leader);
  }

  get groups(): readonly number[] {
    return [...this.#groups];
  }

  /** Sends a signal to all processes of the unit. */
  kill(signal: number): void {
    for (const group of this.#groups) signalProcess(-group, signal);
    // After the groups: a process that left its group between the search and their signal would get none.
    for (const pid of this.#escaped()) signalProcess(pid, signal);
  }

  /** Reports whether no process is left. */
  isEmpty(): boolean {
    this.#prune();
    this.#isKnownEmpty ||= this.#groups.size === 0 && this.#escaped().length === 0;
    return this.#isKnownEmpty;
  }

  #prune(): void {
    if (this.#groups.size === 0) return;
    if (process.platform === "linux") {
      // kill(-group, 0) also succeeds for zombies, which /proc distinguishes.
      const live = new Set<number>();
      for (const stat of listProcesses()) if (isLive(stat)) live.add(stat.group);
      for (const group of this.#groups) if (!live.has(group)) this.#groups.delete(group);
      return;
    }
    for (const group of this.#groups) if (!isGroupAlive(group)) this.#groups.delete(group);
  }

  /** Returns processes of the invocation outside its groups. Linux only; on other systems a process that calls setsid escapes. */
  #escaped(): number[] {
    if (process.platform !== "linux" || this.#invocationId === "") return [];
    return markedProcesses(new Set([this.#invocationId]), (group) => !this.#groups.has(group));
  }
}

/** Returns running processes whose environment has one of the invocation ids. */
export function markedProcesses(invocationIds: ReadonlySet<string>, inGroup: (group: number) => boolean): number[] {
  return listProcesses()
    .filter((stat) => isLive(stat) && stat.pid !== process.pid && inGroup(stat.group))
    .filter((stat) => invocationIds.has(readProcessVariable(stat.pid, INVOCATION_VARIABLE) ?? ""))
    .map((stat) => stat.pid);
}

/** Sends a signal. A missing process or one of another user is not an error. */
export function signalProcess(pid: number, signal: number): void {
  try {
    process.kill(pid, signal);
  } catch {
    // ESRCH: it has ended. EPERM: it has changed its user; the stop timeout handles it.
  }
}

function isGroupAlive(group: number): boolean {
  try {
    process.kill(-group, 0);
    return true;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === "EPERM";
  }
}
