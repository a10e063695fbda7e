import type { Part } from "./parts.ts";

interface Steps<T> {
  /** Reports whether a part is still worth starting. It is asked again after each wait. */
  readonly mayStart: (part: T) => boolean;
  readonly run: (part: T) => Promise<void>;
}

/** Starts parts in order, two at a time unless one must run alone. Returns those that were not started. */
export async function runInPairs<T extends Pick<Part, "isAlone">>(
  parts: readonly T[],
  { mayStart, run }: Steps<T>,
): Promise<T[]> {
  const running = new Map<T, Promise<unknown>>();
  const hasRoomFor = (part: T) =>
    running.size === 0 || (running.size === 1 && ![part, ...running.keys()].some(({ isAlone }) => isAlone));
  const skipped: T[] = [];
  for (const part of parts) {
    while (mayStart(part) && !hasRoomFor(part)) await Promise.race(running.values());
    if (!mayStart(part)) skipped.push(part);
    else
      running.set(
        part,
        run(part).then(() => running.delete(part)),
      );
  }
  await Promise.all(running.values());
  return skipped;
}
