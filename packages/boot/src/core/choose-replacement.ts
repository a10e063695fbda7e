// Decides what `osctl disks replace` does to a running mirror.
import { BootStateError } from "./errors.ts";
import { explainWhyNeeded, findPartner, isInSync, type MirrorHalf, nameDisk } from "./mirror-status.ts";

export interface Replacement {
  /** The half that the named disk becomes, or already is. */
  readonly half: MirrorHalf;
  /** The half that is copied. It is the named disk itself if that is the only one. */
  readonly source: MirrorHalf;
  /** A healthy member of the array gets at most its boot files again. */
  readonly work: "everything" | "boot files" | "nothing";
  /** Whether the running system must first restore the boot files of the source, because no disk has intact ones. */
  readonly restoresSource: boolean;
  /** Whether all data of the source must first be read, because a half with the same data is given up. */
  readonly readsSource: boolean;
}

/**
 * Chooses the half that a disk replaces. It refuses to replace a half that has the only known good copy of a sector or
 * a boot file.
 *
 * @param named the half that the disk is at the moment, or undefined if it is not in the array
 * @throws {BootStateError} with the reason for a refusal
 */
export function chooseReplacement(halves: readonly MirrorHalf[], named: MirrorHalf | undefined): Replacement {
  const half = named ?? findReplaceable(halves);
  const source = findPartner(halves, half);
  if (source === undefined) {
    if (named?.espProblem === undefined)
      throw new BootStateError(`${nameDisk(half)} has the only complete copy of the system: name the new disk`);
    return { half, source: half, work: "nothing", restoresSource: true, readsSource: false };
  }
  const work = chooseWork(half, named);
  const restoresSource = work !== "nothing" && source.espProblem !== undefined;
  if (restoresSource && isInSync(half) && half.espProblem === undefined)
    throw new BootStateError(
      `the boot files on ${nameDisk(source)} cannot be copied (${source.espProblem}). Name that disk in osctl disks replace first, which writes them again`,
    );
  const readsSource = work === "everything" && isInSync(half);
  const need = readsSource ? explainWhyNeeded(halves, half) : undefined;
  if (need !== undefined) throw new BootStateError(`${nameDisk(half)} must stay in place, because ${need}`);
  return { half, source, work, restoresSource, readsSource };
}

function findReplaceable(halves: readonly MirrorHalf[]): MirrorHalf {
  const missing = halves.find(({ state }) => state === "missing");
  if (missing !== undefined) return missing;
  const faulty = halves.filter(({ fault }) => fault !== undefined);
  const [only, ...more] = faulty.length > 0 ? faulty : halves.filter(({ espProblem }) => espProblem !== undefined);
  if (only === undefined)
    throw new BootStateError(
      "both disks of the mirror are in use. Run osctl disks check, have the old disk taken out, and then run this command again",
    );
  if (more.length === 0) return only;
  if (faulty.length === 0)
    throw new BootStateError(
      "both disks of the mirror have damaged boot files. Name one of them first, which writes the files again",
    );
  throw new BootStateError(
    "both disks of the mirror have faults. Keep them in place, move the volumes away, and install the machine again",
  );
}

function chooseWork(half: MirrorHalf, named: MirrorHalf | undefined): Replacement["work"] {
  if (named === undefined || half.fault !== undefined) return "everything";
  return half.espProblem === undefined ? "nothing" : "boot files";
}
