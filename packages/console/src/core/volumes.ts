import type { Label } from "./page.ts";

/** `succeededMs` is the time of the last success, and `error` is set if the last attempt has failed. */
interface Outcome {
  readonly succeededMs?: number;
  readonly error?: string;
}

interface Problem {
  /** `error` or `warning`. A later release may add others, which are shown as warnings. */
  readonly severity: string;
  readonly message: string;
}

/** A volume, as fleet's API describes it. */
export interface VolumeState {
  readonly name: string;
  readonly machine: string;
  /** Such as `in-use` or `offline`. */
  readonly state: string;
  readonly sizeBytes?: number;
  /** Undefined if the volume has no scheduled backups. */
  readonly schedule?: string;
  readonly backup: Outcome;
  /** Undefined if the cluster has no off-site location. */
  readonly offSite?: Outcome;
  readonly test: Outcome & { readonly filesOnly?: string };
  /** The time up to which a recovery would bring it back. */
  readonly recoverableMs?: number;
  readonly operation?: {
    readonly kind: string;
    readonly activity: string;
    readonly doneBytes?: number;
    readonly totalBytes?: number;
  };
  readonly problems: readonly Problem[];
}

/** The volumes of a cluster, and the problems of its backups. */
export interface StorageState {
  readonly volumes: readonly VolumeState[];
  /** Includes the problems of all volumes. */
  readonly problems: readonly Problem[];
}

export interface PageStorage {
  /** The cells of each row, in the order of the columns in index.html. Volumes with errors come first. */
  readonly rows: readonly (readonly (string | Label)[])[];
  /** Errors come first. */
  readonly problems: readonly Label[];
  /** Labels for the top of the page. */
  readonly labels: readonly Label[];
}

const byName = new Intl.Collator("en", { numeric: true });
const isError = ({ severity }: Problem) => severity === "error";

/** Turns the volumes of a cluster into the content of the page. */
export function presentStorage({ volumes, problems }: StorageState, nowMs: number): PageStorage {
  const rank = (volume: VolumeState) => (volume.problems.some(isError) ? 0 : 1);
  const errors = problems.filter(isError).length;
  return {
    rows: volumes
      .toSorted((a, b) => rank(a) - rank(b) || byName.compare(a.name, b.name) || byName.compare(a.machine, b.machine))
      .map((volume) => listCells(volume, nowMs)),
    problems: problems
      .toSorted((a, b) => Number(isError(b)) - Number(isError(a)))
      .map(
        (problem): Label =>
          isError(problem)
            ? { text: `Error: ${problem.message}`, tone: "bad" }
            : { text: `Warning: ${problem.message}`, tone: "busy" },
      ),
    labels: errors === 0 ? [] : [{ text: `backups: ${errors} ${errors === 1 ? "error" : "errors"}`, tone: "bad" }],
  };
}

function listCells(volume: VolumeState, nowMs: number): (string | Label)[] {
  const describe = ({ succeededMs, error }: Outcome, suffix = ""): string | Label => {
    const age = succeededMs === undefined ? undefined : formatTimeAgo(nowMs - succeededMs) + suffix;
    if (error !== undefined) return { text: age === undefined ? "failed" : `failed, last success ${age}`, tone: "bad" };
    return age ?? (volume.schedule === undefined ? "not scheduled" : "never");
  };
  return [
    volume.name,
    labelState(volume),
    volume.machine,
    volume.sizeBytes === undefined ? "unknown" : formatDiskUsage(volume.sizeBytes),
    describe(volume.backup),
    volume.offSite === undefined ? "not set up" : describe(volume.offSite),
    describe(volume.test, volume.test.filesOnly === undefined ? "" : " (files only)"),
    volume.recoverableMs === undefined ? "nothing" : formatTimeAgo(nowMs - volume.recoverableMs),
    describeOperation(volume),
  ];
}

function labelState({ state, problems }: VolumeState): Label {
  if (state === "offline" || state === "lost") return { text: state, tone: "bad" };
  if (problems.some(isError)) return { text: "needs attention", tone: "bad" };
  return state === "in-use" ? { text: "in use", tone: "good" } : { text: state, tone: "off" };
}

function describeOperation({ operation }: VolumeState): string {
  if (operation === undefined) return "none";
  const { kind, activity, doneBytes, totalBytes } = operation;
  if (doneBytes === undefined) return `${kind}: ${activity}`;
  return `${kind}: ${activity}, ${formatDiskUsage(doneBytes)}${totalBytes ? ` of ${formatDiskUsage(totalBytes)}` : ""}`;
}

/** Leaves out seconds, because every change of a text sends the whole page again. */
function formatTimeAgo(ms: number): string {
  const minutes = Math.floor(ms / 60_000);
  if (minutes < 1) return "just now";
  if (minutes < 120) return `${minutes} min ago`;
  return minutes < 48 * 60 ? `${Math.floor(minutes / 60)} hours ago` : `${Math.floor(minutes / (24 * 60))} days ago`;
}

function formatDiskUsage(bytes: number): string {
  if (bytes < 1_024) return `${bytes} B`;
  const exponent = Math.min(4, Math.floor(Math.log2(bytes) / 10));
  const value = bytes / 1_024 ** exponent;
  return `${value.toFixed(value < 10 ? 1 : 0)} ${"KMGT".charAt(exponent - 1)}iB`;
}
