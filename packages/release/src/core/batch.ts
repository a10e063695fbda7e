import type { State } from "./state.ts";

/** The updates of one flavor since its newest version. */
interface Updates {
  readonly news: readonly string[];
  readonly isUrgent: boolean;
  readonly base: { readonly timestamp: number };
}

/** Returns the updates that wait until the newest version is `batchS` old, or undefined if there are none or a version is due. */
export function planBatch(flavors: readonly Updates[], batchS: number, nowS: number): State["batch"] {
  const changed = flavors.filter(({ news }) => news.length > 0);
  if (changed.length === 0 || changed.some(({ isUrgent }) => isUrgent)) return undefined;
  const dueAt = Math.min(nowS, ...changed.map(({ base }) => base.timestamp)) + batchS;
  return nowS < dueAt ? { updates: [...new Set(changed.flatMap(({ news }) => news))], dueAt } : undefined;
}
