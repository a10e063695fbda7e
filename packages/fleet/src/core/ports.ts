import type { Job } from "./model.ts";
import type { Relations } from "./relations.ts";
import type { Slot } from "./slot.ts";

/** Returns why a unit cannot have its ports on a machine. Units that are only loaded, and those that it replaces, occupy none. */
export function portRefusal(job: Job, slot: Slot, { globals, replaces }: Relations): string | undefined {
  if (slot.portUsers.size + slot.globals.size === 0) return undefined;
  const { ports, global } = job.requirements;
  if (ports === undefined || global || job.desired !== "launched") return undefined;
  for (const other of [...slot.portUsers, ...globals.filter(({ name }) => slot.globals.has(name))]) {
    if (other.name === job.name || other.desired !== "launched" || replaces.concerns(job.name, other.name)) continue;
    const port = ports.find((own) => other.requirements.ports?.some((used) => overlap(own, used)));
    if (port !== undefined) return `port ${port} is used by locally-scheduled Unit(${other.name})`;
  }
  return undefined;
}

/** A port without an address is on all addresses. */
const overlap = (a: string, b: string): boolean => a === b || a.endsWith(`:${b}`) || b.endsWith(`:${a}`);
