import { type Finding, type HealthCondition, identifyCondition, isProblem } from "../conditions.ts";

/** A longer pause between two updates means that fleetd has stalled, which is no evidence that a finding has lasted. */
const STEP_MAX_MS = 10_000;
/** Minimum time that a consequence gets to end after its cause has ended. */
const RECOVERY_MS = 10_000;

interface Track {
  finding: Finding;
  foundMs: number;
  lastFoundMs: number;
  /** Since when the finding has had its severity, and its type. */
  severityMs: number;
  typeMs: number;
  /** The finding does not become a problem before this time. */
  excusedMs: number;
  shown?: HealthCondition;
}

const identifyTrack = (finding: Finding) => identifyCondition({ ...finding, type: finding.group ?? finding.type });

/** Turns findings into conditions that do not flap. A problem stays a problem until it is gone, even if it gets an excuse later. */
export class Debouncer {
  readonly #tracks = new Map<string, Track>();
  #lastMs: number | undefined;
  /** A clock that leaves out stalls. */
  #nowMs = 0;

  /** Takes all present findings, and returns the conditions. Of two findings with the same identity, the first one applies. */
  update(findings: readonly Finding[], monotonicMs: number): HealthCondition[] {
    this.#nowMs += Math.min(monotonicMs - (this.#lastMs ?? monotonicMs), STEP_MAX_MS);
    this.#lastMs = monotonicMs;
    const present = Map.groupBy(findings, identifyTrack);
    for (const [id, [first]] of present) if (first !== undefined) this.#note(id, first);
    for (const [id, { finding, lastFoundMs, shown }] of this.#tracks) {
      const isLingering = shown !== undefined && this.#nowMs - lastFoundMs < (finding.lingerMs ?? 0);
      if (!present.has(id) && !isLingering) this.#tracks.delete(id);
    }
    return [...this.#tracks.values()].flatMap(({ shown }) => shown ?? []);
  }

  #note(id: string, finding: Finding): void {
    const nowMs = this.#nowMs;
    const times = { foundMs: nowMs, lastFoundMs: nowMs, severityMs: nowMs, typeMs: nowMs, excusedMs: nowMs };
    const track = this.#tracks.getOrInsert(id, { finding, ...times });
    const { afterMs = 0, graceMs = 0, lingerMs: _linger, group: _group, ...condition } = finding;
    if (finding.severity !== track.finding.severity) track.severityMs = nowMs;
    if (finding.type !== track.finding.type) track.typeMs = nowMs;
    // When a drain ends, for example, the replica gets its full time to start.
    if (finding.severity !== track.finding.severity || graceMs < (track.finding.graceMs ?? 0))
      track.excusedMs = nowMs + Math.max(graceMs, RECOVERY_MS);
    track.finding = finding;
    track.lastFoundMs = nowMs;
    if (track.shown !== undefined && isProblem(track.shown)) {
      const type = isProblem(finding) && nowMs - track.typeMs >= afterMs ? finding.type : track.shown.type;
      track.shown = { ...condition, type, severity: "problem" };
    } else if (nowMs - track.foundMs >= afterMs) {
      const isDue = nowMs - track.severityMs >= Math.max(afterMs, graceMs) && nowMs >= track.excusedMs;
      track.shown = { ...condition, severity: isDue ? finding.severity : "notice" };
    }
  }
}
