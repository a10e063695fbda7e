import { changedLines } from "./lines.ts";
import { type Applied, type FoundNode, isPrivateMode, type NodeState, type WantedNode } from "./state.ts";

/** Something that becomes different in the file system. */
export interface NodeChange {
  readonly path: string;
  /** `keep`: the configuration no longer has it, but it is not as it was written, and stays. */
  readonly does: "add" | "change" | "remove" | "keep";
  /** What it will be; undefined if it is removed or stays. */
  readonly wanted?: WantedNode;
  /** Whether somebody changed it after it was written. */
  readonly isDrift: boolean;
  /** Whether its content is lost unless it is copied. */
  readonly isLost: boolean;
  /** What changes, a line for each thing. */
  readonly details: readonly string[];
}

export interface NodeStates {
  readonly applied: Applied | undefined;
  /** What the machine has at each path that the new or the old configuration names. */
  readonly found: ReadonlyMap<string, FoundNode>;
  /** In the order in which they are written. */
  readonly wanted: ReadonlyMap<string, WantedNode>;
  /** What the image has at a path, where a removed file gives it free again. */
  readonly defaults: ReadonlyMap<string, WantedNode>;
}

/** Returns what has to change in the file system: first what is written, then what is removed, inner things before outer ones. */
export function nodeChanges(states: NodeStates): readonly NodeChange[] {
  const { wanted, applied } = states;
  const written = [...wanted].flatMap(([path, node]) => {
    const change = changeTo(path, node, states);
    return change === undefined ? [] : [change];
  });
  const old = new Set([...Object.keys(applied?.nodes ?? {}), ...Object.keys(applied?.unfinished?.nodes ?? {})]);
  const removed = new Set<string>();
  // A directory sorts before what is in it.
  for (const path of [...old].toSorted().toReversed()) {
    if (wanted.has(path)) continue;
    const change = removalOf(path, states, removed);
    if (change === undefined) continue;
    if (change.does === "remove") removed.add(path);
    written.push(change);
  }
  return written;
}

function changeTo(path: string, wanted: WantedNode, { applied, found }: NodeStates): NodeChange | undefined {
  const now = found.get(path);
  const known = knownAt(path, applied);
  if (now === undefined) {
    const isDrift = applied?.nodes[path] !== undefined;
    return { path, does: "add", wanted, isDrift, isLost: false, details: isDrift ? ["it was removed by hand"] : [] };
  }
  if (isSame(now, wanted)) return undefined;
  const isAsWritten = known.some((one) => isSame(now, one));
  return {
    path,
    does: "change",
    wanted,
    isDrift: known.length > 0 && !isAsWritten,
    isLost:
      (now.is === "file" || now.is === "directory") &&
      !isSameContent(now, wanted) &&
      !known.some((one) => isSameContent(now, one)),
    details: describe(now, wanted),
  };
}

function removalOf(path: string, states: NodeStates, removed: ReadonlySet<string>): NodeChange | undefined {
  const { applied, found, defaults } = states;
  const now = found.get(path);
  if (now === undefined) return undefined;
  const common = { path, isLost: false, isDrift: false };
  if (!knownAt(path, applied).some((one) => isSame(now, one)))
    return { ...common, does: "keep", isDrift: true, details: ["it was changed by hand, so it stays"] };
  if (now.is === "directory") {
    // One at the top belongs to the system, such as /srv.
    const isFree = path.lastIndexOf("/") > 0 && (now.entries ?? []).every((name) => removed.has(`${path}/${name}`));
    return isFree ? { ...common, does: "remove", details: [] } : undefined;
  }
  const original = defaults.get(path);
  if (original === undefined) return { ...common, does: "remove", details: [] };
  return isSame(now, original)
    ? undefined
    : { ...common, does: "change", wanted: original, details: describe(now, original) };
}

/** Returns how a path may be because of a configuration: the one that was applied last, or one that was interrupted. */
const knownAt = (path: string, applied: Applied | undefined): readonly NodeState[] =>
  [applied?.nodes[path], applied?.unfinished?.nodes[path]].filter((one) => one !== undefined);

const isSameContent = (now: NodeState, other: NodeState): boolean =>
  now.is === other.is && now.target === other.target && (other.sha256 ?? now.sha256) === now.sha256;

/** Links have no permissions. */
const isSame = (now: NodeState, other: NodeState): boolean =>
  isSameContent(now, other) &&
  now.uid === other.uid &&
  now.gid === other.gid &&
  (now.is === "link" || now.mode === other.mode);

function describe(now: FoundNode, wanted: WantedNode): readonly string[] {
  const access = [
    now.is === wanted.is ? "" : `a ${wanted.is} instead of a ${now.is === "other" ? "special file" : now.is}`,
    now.is === "link" || wanted.is === "link" || now.mode === wanted.mode
      ? ""
      : `mode ${octal(now.mode)} -> ${octal(wanted.mode)}`,
    now.uid === wanted.uid && now.gid === wanted.gid
      ? ""
      : `owner ${now.uid}:${now.gid} -> ${wanted.uid}:${wanted.gid}`,
  ].filter((one) => one !== "");
  return isSameContent(now, wanted) ? access : [...access, ...describeContent(now, wanted)];
}

const octal = (mode: number): string => `0${mode.toString(8)}`;

function describeContent(now: FoundNode, wanted: WantedNode): readonly string[] {
  if (wanted.is === "link") return [...(now.is === "link" ? [`- -> ${now.target}`] : []), `+ -> ${wanted.target}`];
  if (now.is !== "file" || wanted.is !== "file") return [];
  if (now.isPrivate || isPrivateMode(wanted.mode))
    return ["its content changes; it is not shown, since others may not read it"];
  const lines = now.text === undefined || wanted.text === undefined ? undefined : changedLines(now.text, wanted.text);
  return lines ?? ["its content changes"];
}
