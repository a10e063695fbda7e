// Copies data between Docker and Keelson, in either direction. A copy grows beside its place, and is renamed only when it is complete.
import { posix } from "node:path";
import { parseMountTable } from "@keelson/host/proc";
import { formatErrorChain } from "@keelson/types";
import {
  copyChanges,
  DisturbedError,
  escapePattern,
  isBelow,
  isWithin,
  type Listing,
  listFiles,
  preCopy,
  type View,
  whileRoom,
} from "@keelson/volumes/copy";
import { CommandError } from "../io.ts";
import type { Computer } from "./computer.ts";
import { findStore } from "./disks.ts";

export interface Copy {
  /** What the user calls the data. */
  readonly name: string;
  /** These paths have no links. */
  readonly from: string;
  readonly to: string;
  readonly isFile: boolean;
  /** The link under which the cluster knows its side of the copy, if that is on another disk. */
  readonly link?: string;
  /** Set if `to` holds the project, in which a shell may stand. These paths inside it are left alone. */
  readonly projectFiles?: readonly string[];
}

/** Moves $1 to $2 unless it is an empty directory, and prints $2 if it did. */
const SET_ASIDE = `if [ -e "$1" ] && ! rmdir "$1" 2>/dev/null; then mv -T "$1" "$2"; sync "\${1%/*}/" "\${2%/*}/"; echo "$2"; fi`;

/** Makes $1 equal to $3 without replacing the directory itself. What it replaces goes to $2. */
const MERGE = `[ -e "$3" ] || exit 0
to=$1 aside=$2 incoming=$3; shift 3
rsync -aAXH --numeric-ids --modify-window=-1 --checksum --delete --backup --backup-dir="$aside" "$@" "$incoming/" "$to/"
sync --file-system "$to"; rm -rf --one-file-system "$incoming"
if [ -e "$aside" ]; then echo "$aside"; fi`;

/**
 * Makes $2 a link to the copy $1, unless $2 exists. Also marks a volume as filled, because a container would otherwise
 * give an empty one the owner and the files of its image.
 */
const PRESENT = `[ -e "$2" ] || [ -h "$2" ] || { mkdir -p "\${2%/*}"; ln -sT "$1" "$2"; }
case $2 in /var/lib/rkt/volumes/*) [ ! -d "$2" ] || RKT_IS_FILLED=1 /usr/lib/rkt/rt-create volume "$2" ;; esac
sync --file-system "\${2%/*}/"`;

/** Docker keeps other accounts away from its volumes, so their files often have no protection of their own. */
const CLOSE = `mkdir -p -- "$1"; chmod go= -- "$1"`;

/** Prints the mode, the owner and the path of each directory above $1, the innermost first. */
const LIST_PARENTS = `path=\${1%/*}; while [ -n "$path" ]; do stat --printf '%a %u:%g %n\\0' -- "$path"; path=\${path%/*}; done`;

const CREATE_PARENT = `[ -e "$3" ] || { mkdir -m "$1" -- "$3"; chown "$2" -- "$3"; }`;

const formatNow = (): string => new Date().toISOString().replaceAll(/\D/g, "").slice(0, 14);

/** Gives a directory or file a hidden name, and returns that. Returns undefined if there is nothing to keep. @throws CommandError */
export async function setAside(computer: Computer, path: string): Promise<string | undefined> {
  const aside = posix.join(posix.dirname(path), `.${posix.basename(path)}.outdated-${formatNow()}`);
  return (await computer.run(SET_ASIDE, [path, aside])).trim() || undefined;
}

export class Transfer {
  readonly copies: readonly Copy[];
  readonly #source: Computer;
  readonly #target: Computer;
  readonly #listings = new Map<Copy, Listing>();
  readonly #isShared: boolean;
  readonly #reusesFiles: boolean;

  /**
   * @param isShared whether the server's own jobs may keep writing to the data, so that the copy may miss their changes
   * @param reusesFiles whether a copy takes the unchanged files from the directory that it replaces, and so needs little room
   */
  constructor(
    source: Computer,
    target: Computer,
    copies: readonly Copy[],
    { isShared = false, reusesFiles = false } = {},
  ) {
    this.#reusesFiles = reusesFiles;
    this.#isShared = isShared;
    this.#source = source;
    this.#target = target;
    this.copies = copies.toSorted((a, b) => (a.to < b.to ? -1 : 1));
  }

  /** Lists the data. Whatever changes after this is copied again by {@link complete}. Returns the disk space that each copy needs. */
  async measure(signal: AbortSignal): Promise<Map<Copy, number>> {
    for (const copy of this.copies) this.#listings.set(copy, await listFiles(this.#viewOf(copy), signal));
    return new Map([...this.#listings].map(([copy, { diskBytes }]) => [copy, diskBytes]));
  }

  /** Copies the data while it is in use. @throws CommandError */
  async begin(signal: AbortSignal, onBytes: (copy: Copy, doneBytes: number) => void): Promise<void> {
    // Nothing says whether a file of an earlier attempt is still current.
    await this.discard();
    for (const copy of this.copies) await this.#protect(copy);
    await this.#target.run(
      'mkdir -p -- "$@" /',
      this.copies.map((copy) => posix.dirname(this.#incomingOf(copy))),
    );
    await this.#forEach(signal, (copy, listing, guarded) => {
      const to = { ...this.#destinationOf(copy), onBytes: (doneBytes: number) => onBytes(copy, doneBytes) };
      return preCopy(this.#viewOf(copy), to, listing, guarded);
    });
  }

  /** Copies what has changed, while nothing writes to the data. The copies are durable afterwards. @throws CommandError */
  async complete(signal: AbortSignal): Promise<void> {
    await this.#forEach(signal, async (copy, { baseline }, guarded) => {
      try {
        await copyChanges(this.#viewOf(copy), this.#destinationOf(copy), baseline, guarded);
      } catch (error) {
        if (!(error instanceof DisturbedError && this.#isShared)) throw error;
      }
    });
  }

  /** Puts the complete copies into their places. It can be repeated. Returns where it has kept what was there. @throws CommandError */
  async install(): Promise<string[]> {
    const script = `[ -e "$3" ] || exit 0\n${SET_ASIDE}\nmkdir -p "\${1%/*}/"; mv -T "$3" "$1"; sync "\${1%/*}/" "\${3%/*}/"`;
    const kept: string[] = [];
    const mounts = parseMountTable(await this.#target.run("cat /proc/self/mountinfo"));
    for (const copy of this.copies) {
      const aside = this.#beside(copy, `replaced-${formatNow()}`);
      // A rename would take the mounts inside a directory along.
      const hasMounts = !copy.isFile && mounts.some(({ mount }) => isWithin(mount, copy.to));
      const excluded = (copy.projectFiles ?? []).map((path) => `--exclude=/${escapePattern(path)}`);
      const args = [copy.to, aside, this.#incomingOf(copy), ...excluded];
      kept.push((await this.#target.run(hasMounts || copy.projectFiles ? MERGE : script, args)).trim());
    }
    return kept.filter((path) => path !== "");
  }

  /** Makes the installed copies known to this machine's containers. It can be repeated. */
  async present(): Promise<void> {
    for (const { to, link = to } of this.copies) await this.#target.run(PRESENT, [to, link]);
  }

  /** Deletes the copies that have not been installed. */
  async discard(): Promise<void> {
    await this.#target.run(
      'rm -rf --one-file-system -- "$@"',
      this.copies.map((copy) => this.#incomingOf(copy)),
    );
  }

  /** Makes the directories above a copy keep out the accounts that could not reach the original. */
  async #protect({ from, to }: Copy): Promise<void> {
    const store = findStore(to);
    if (store !== undefined) await this.#target.run(CLOSE, [store]);
    if (from !== to) return;
    const output = await this.#source.run(LIST_PARENTS, [from]);
    const parents = [...output.matchAll(/(\d+) (\S+) ([^\0]+)\0/g)];
    for (const [, ...fields] of parents.toReversed()) await this.#target.run(CREATE_PARENT, fields);
  }

  async #forEach(
    signal: AbortSignal,
    step: (copy: Copy, listing: Listing, signal: AbortSignal) => Promise<unknown>,
  ): Promise<void> {
    for (const [copy, listing] of this.#listings) {
      const run = (guarded: AbortSignal) => step(copy, listing, guarded);
      try {
        await (this.#target.remote ? run(signal) : whileRoom(posix.dirname(this.#incomingOf(copy)), signal, run));
      } catch (error) {
        signal.throwIfAborted();
        throw new CommandError(`cannot copy ${copy.name}: ${formatErrorChain(error)}`);
      }
    }
    // After the first pass, this keeps most of the writing out of the pause.
    const paths = this.copies.map((copy) => this.#incomingOf(copy));
    if (paths.length > 0) await this.#target.run('sync --file-system -- "$@"', paths, { signal });
  }

  #viewOf({ from, isFile }: Copy): View {
    return { path: from, isFile, mounts: [from], excluded: [], remote: this.#source.remote };
  }

  #destinationOf(copy: Copy) {
    const sharesWith = this.#reusesFiles && !copy.isFile ? copy.to : undefined;
    // A copy that outlived a killed fleetctl would still be writing when the command is repeated.
    return { path: this.#incomingOf(copy), remote: this.#target.remote, sharesWith, endsWithCaller: true };
  }

  #incomingOf(copy: Copy): string {
    return this.#beside(copy, "incoming");
  }

  /** Returns a hidden path on the same file system as a copy's place, but outside of all copies. */
  #beside({ to }: Copy, suffix: string): string {
    const directory = posix.dirname(this.copies.find((other) => isBelow(to, other.to))?.to ?? to);
    return posix.join(directory, `.${posix.relative(directory, to).replaceAll("/", "%2F")}.${suffix}`);
  }
}
