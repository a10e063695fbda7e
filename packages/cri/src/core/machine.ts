/** What the plans of sandboxes and containers need to know about their machine. */
export interface MachineFacts {
  readonly hostname: string;
  /** As images name it, such as `amd64`. */
  readonly architecture: string;
  /** The capabilities that crid can pass on. A machine that is a container lacks some. */
  readonly capabilities: readonly string[];
}

/** Returns the score with which the kernel picks a process when memory is short. Lowering it needs a capability. */
export function oomScore(wanted: number, machine: MachineFacts): number {
  return Math.min(1000, Math.max(wanted, machine.capabilities.includes("CAP_SYS_RESOURCE") ? -1000 : 0));
}
