// The rule that chooses between the disks of a mirror. `choose_disks` in image/flavors/metal/initramfs/system-disk.sh
// is the same rule for the initramfs, and packages/install/test/choose-halves.slow.test.ts tests both with one table.

/** What a disk of the mirror says about itself. */
export interface MirrorMember {
  readonly name: string;
  /** The epoch on its ESP. It is undefined if the ESP is damaged and the disk has no copy of it. */
  readonly epoch: number | undefined;
  /** Whether the copy to this disk has finished. */
  readonly isComplete: boolean;
  /** The count of events in its md superblock. */
  readonly events: number;
  /** What its superblock says about both disks: `AA`, or with a dot for its partner if it has run alone. */
  readonly state: string;
  /** `0`, `1` or `spare`. */
  readonly slot: string;
  readonly isWritable: boolean;
}

export interface HalfChoice<Member> {
  /** The epoch of this boot. It is 0 if the best disk is known to be outdated. */
  readonly epoch: number;
  /** The disk whose data counts. */
  readonly best: Member;
  /** The other half of the array. */
  readonly partner: Member | undefined;
  /** A `twin` has the same data, and a partner that is `behind` catches up. A `protected` one cannot join the array. */
  readonly role: "twin" | "behind" | "protected" | undefined;
  /** A disk of the same epoch that has run alone, too. It is among those that are left out. */
  readonly rival: Member | undefined;
  readonly leftOut: readonly Member[];
}

const BOTH_ACTIVE = "AA";

/**
 * Chooses the disk whose data counts, and says what becomes of the others. Returns undefined if no disk is complete.
 *
 * 1. Only a complete disk can win.
 * 2. The highest epoch wins. A disk without one stays in the running only as the partner of a disk with that epoch.
 * 3. The most events win.
 * 4. A write-protected winner gives way to a writable disk with the same data.
 */
export function chooseHalves<Member extends MirrorMember>(members: readonly Member[]): HalfChoice<Member> | undefined {
  const sorted = members.toSorted(compareMembers);
  const complete = sorted.filter(({ isComplete }) => isComplete);
  const top = findHighestEpoch(complete);
  const newest = complete.find((member) => mayWin(member, members, top));
  if (newest === undefined) return undefined;
  const highest = findHighestEpoch(members) ?? 1;
  const epoch = newest.epoch ?? highest;
  const peers = sorted.filter((member) => fits(member, epoch));
  const writableTwin = peers.find((member) => member.isWritable && areTwins(newest, member));
  const best = newest.isWritable ? newest : (writableTwin ?? newest);

  // A disk with a damaged ESP may be one that was replaced long ago, so it comes last.
  const others = sorted
    .filter((member) => member !== best)
    .sort((a, b) => Number(a.epoch === undefined) - Number(b.epoch === undefined));
  const partner = others.find((member) => canJoin(member, best, epoch));
  // Only an incomplete disk can have a higher epoch. It was copied from a disk with newer data.
  const isOutdated = epoch < highest;
  return {
    epoch: isOutdated ? 0 : epoch,
    best,
    partner,
    role: partner && roleOf(partner, best),
    rival: isOutdated ? undefined : others.find((member) => member.epoch === epoch && hasRunAlone(member)),
    leftOut: others.filter((member) => member !== partner),
  };
}

/** Returns undefined if no disk has a known epoch. */
export function findHighestEpoch(members: readonly MirrorMember[]): number | undefined {
  const epochs = members.map(({ epoch }) => epoch).filter((epoch) => epoch !== undefined);
  return epochs.length === 0 ? undefined : Math.max(...epochs);
}

/** With equal events, a disk that has run alone comes first, because a dot sorts before a letter. */
function compareMembers(a: MirrorMember, b: MirrorMember): number {
  const rest = ({ state, slot, name }: MirrorMember) => `${state} ${slot} ${name}`;
  return Number(b.isComplete) - Number(a.isComplete) || b.events - a.events || (rest(a) < rest(b) ? -1 : 1);
}

const fits = (member: MirrorMember, epoch: number | undefined): boolean =>
  member.epoch === undefined || member.epoch === epoch;

/** A disk without an epoch may have been given up. It was, if another one has its slot or has gone on without it. */
function mayWin(member: MirrorMember, all: readonly MirrorMember[], top: number | undefined): boolean {
  if (member.epoch !== undefined || top === undefined || top === 0) return fits(member, top);
  const current = all.filter(({ epoch }) => epoch === top);
  return current.every(({ state, slot }) => state === BOTH_ACTIVE && slot !== member.slot);
}

const hasRunAlone = ({ isComplete, state }: MirrorMember): boolean => isComplete && state !== BOTH_ACTIVE;

/** A power cut between the writes of the two superblocks leaves a difference of one event. */
function areTwins(a: MirrorMember, b: MirrorMember): boolean {
  const wereBothActive = [a, b].every(({ isComplete, state }) => isComplete && state === BOTH_ACTIVE);
  return wereBothActive && a.slot !== b.slot && Math.abs(a.events - b.events) <= 1;
}

function canJoin(member: MirrorMember, best: MirrorMember, epoch: number): boolean {
  // Disks of any history can have the epoch 0, so a copy is not continued between them.
  if (!member.isComplete && epoch === 0) return false;
  return fits(member, epoch) && !hasRunAlone(member) && member.slot !== best.slot;
}

function roleOf(partner: MirrorMember, best: MirrorMember): HalfChoice<MirrorMember>["role"] {
  if (!partner.isWritable) return "protected";
  return areTwins(best, partner) ? "twin" : "behind";
}
