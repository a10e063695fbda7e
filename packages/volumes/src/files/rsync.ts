import { spawn } from "node:child_process";
import { addAbortListener, once } from "node:events";
import type { Duplex } from "node:stream";
import { escapePattern } from "../core/paths.ts";
import { DisturbedError } from "./freezer.ts";
import { type Baseline, isUnchanged, type Listing, listFiles } from "./listing.ts";
import { runTool } from "./tools.ts";
import type { Remote, View } from "./view.ts";

const FLAGS = [
  "-aAX",
  "--numeric-ids",
  "--modify-window=-1",
  "--whole-file",
  "--info=progress2",
  "--no-human-readable",
];
/** rsync reaches another machine through a remote shell. This one connects it to descriptor 3, so no local port is opened. */
const TUNNEL_FLAGS = [
  "--rsh=sh -c 'exec 4<&0; cat <&4 >&3 & exec cat <&3'",
  // Otherwise cat fails when rsync reads its answers too slowly, as with many files.
  "--blocking-io",
  "--compress-choice=zstd",
  "--compress-level=1",
];
/** The kernel sends this rsync a signal when its parent has ended. */
const GUARDED_RSYNC = ["setpriv", "--pdeathsig", "TERM", "rsync"] as const;
/** Exit codes for files that have changed or vanished while they were read. */
const PARTIAL = [23, 24];

export interface Destination {
  /** In rsync's syntax. */
  readonly path: string;
  /** Connects rsync to the daemon on another machine, and resolves when the daemon has exited. */
  readonly tunnel?: (stream: Duplex, signal: AbortSignal) => Promise<void>;
  /** Set if the path is on another computer that is reached over SSH. */
  readonly remote?: Remote | undefined;
  /** Ends rsync if this process is killed. A program needs this unless it runs in a systemd unit, where systemd ends all of its processes. */
  readonly endsWithCaller?: boolean;
  /**
   * A directory on the same file system. {@link preCopy} makes hard links to its files where they are equal, and so needs
   * no room for them.
   */
  readonly sharesWith?: string | undefined;
  readonly onBytes?: (doneBytes: number) => void;
}

/** rsync sends the holes of a sparse file as zeros, which are worth compressing on the way to another computer. */
function listSparseFlags(view: View, to: Destination): string[] {
  const isRemote = (view.remote ?? to.remote) !== undefined;
  return isRemote ? ["--sparse", "--compress", "--compress-level=1"] : ["--sparse"];
}

/** Copies a volume that is in use. {@link copyChanges} corrects whatever this pass gets wrong. */
export async function preCopy(view: View, to: Destination, listing: Listing, signal: AbortSignal): Promise<void> {
  // A mapped page sets the ctime only when it goes from clean to dirty, so no page may stay dirty from before the
  // listing.
  const sync = ["sync", "--file-system", "--", ...view.mounts] as const;
  await runTool(view.remote?.wrap(sync) ?? sync, signal);
  // With --sparse, rsync writes in small pieces, which is much slower.
  const sparse = listing.hasSparseFiles ? listSparseFlags(view, to) : [];
  const sharing = to.sharesWith === undefined ? [] : ["--checksum", `--link-dest=${to.sharesWith}`];
  await runRsync(view, to, [...sparse, ...sharing], signal, { tolerated: PARTIAL });
}

/**
 * Makes a pre-copy equal to a volume that is at rest, and returns the volume's listing.
 * @param isRepeated whether an earlier call may have created hard links in the copy
 * @throws DisturbedError if the volume has changed meanwhile
 */
export async function copyChanges(
  view: View,
  to: Destination,
  baseline: Baseline,
  signal: AbortSignal,
  isRepeated = false,
): Promise<Listing> {
  const listing = await listFiles(view, signal, baseline);
  const mayHaveLinks = isRepeated || to.sharesWith !== undefined;
  await requireRest(view, listing, signal, async () => {
    for (const [isSparse, files] of Map.groupBy(listing.changed, (file) => file.isSparse)) {
      const how = isSparse ? listSparseFlags(view, to) : mayHaveLinks ? [] : ["--inplace"];
      const which = view.isFile ? [] : ["--from0", "--files-from=-"];
      const input = Buffer.from(files.map(({ name }) => `${name}\0`).join(""), "latin1");
      await runRsync(view, to, [...how, ...which, "--force", "--ignore-times"], signal, { input });
    }
    // Hard links come last: --inplace would write through a link that the volume no longer has.
    await copyAttributes(view, to, signal);
  });
  return listing;
}

/** Copies directories, links and attributes, and deletes what the volume no longer has. */
export async function copyAttributes(view: View, to: Destination, signal: AbortSignal): Promise<void> {
  await runRsync(view, to, ["--hard-links", "--sparse", "--delete"], signal);
}

/** Runs a copy. @throws DisturbedError if the volume differs from its listing afterwards, which also explains a failure of the copy */
export async function requireRest(
  view: View,
  listing: Listing,
  signal: AbortSignal,
  copy: () => Promise<void>,
): Promise<void> {
  const [outcome] = await Promise.allSettled([copy()]);
  if (!(await isUnchanged(view, listing, signal)))
    throw new DisturbedError("a process outside of the volume's units writes to it");
  if (outcome.status === "rejected") throw outcome.reason;
}

async function runRsync(
  view: View,
  to: Destination,
  flags: readonly string[],
  signal: AbortSignal,
  { input, tolerated = [] }: { readonly input?: Buffer; readonly tolerated?: readonly number[] } = {},
): Promise<void> {
  signal.throwIfAborted();
  const excluded = view.excluded.map((path) => `--exclude=/${escapePattern(path)}/*`);
  const paths = [view, to].map(({ remote, path }) => `${remote ? "remote:" : ""}${path}${view.isFile ? "" : "/"}`);
  const route = to.tunnel ? TUNNEL_FLAGS : ((view.remote ?? to.remote)?.rsyncFlags ?? []);
  const [program, ...start] = to.endsWithCaller ? GUARDED_RSYNC : (["rsync"] as const);
  const child = spawn(program, [...start, ...FLAGS, ...route, ...flags, ...excluded, ...paths], {
    stdio: ["pipe", "pipe", "pipe", to.tunnel ? "pipe" : "ignore"],
    detached: true,
  });
  const kill = () => {
    if (child.pid !== undefined && child.exitCode === null && child.signalCode === null)
      process.kill(-child.pid, "SIGKILL");
  };
  using _ = addAbortListener(signal, kill);
  let errors = "";
  child.stderr?.on("data", (chunk: Buffer) => {
    errors = (errors + chunk.toString()).slice(0, 1_000);
  });
  child.stdout?.on("data", (chunk: Buffer) => {
    const done = /.*\r *(\d+) +\d+%/s.exec(chunk.toString())?.[1];
    if (done !== undefined) to.onBytes?.(Number(done));
  });
  // rsync may exit without reading the list.
  child.stdin?.on("error", () => {}).end(input);
  const tunnel = to.tunnel?.(child.stdio[3] as Duplex, signal);
  tunnel?.catch(kill);
  const [code] = await once(child, "close");
  signal.throwIfAborted();
  await tunnel;
  if (code !== 0 && !tolerated.includes(code)) throw new Error(`rsync failed: ${errors.trim() || `exit code ${code}`}`);
}
