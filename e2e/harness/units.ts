/** Returns a unit that only sleeps. */
export function quietUnit(fleet: readonly string[] = []): string {
  return `[Service]
ExecStart=/bin/sleep infinity
${fleet.length > 0 ? `\n[X-Fleet]\n${fleet.join("\n")}\n` : ""}`;
}

/**
 * Returns a unit that writes marks to its journal: `started` at each start, `tick-<seconds>` every `periodS` seconds, and `stopping` at
 * SIGTERM. {@link readMarks} finds restarts and stops in them. `%%` is systemd's escape of `%`.
 */
export function markedUnit(periodS: number): string {
  return `[Unit]
Description=Leaves marks

[Service]
ExecStart=/bin/sh -c 'echo started; trap "echo stopping; exit 0" TERM; while :; do date +tick-%%s; sleep ${periodS}; done'
`;
}

/** Counts the starts and stops in the journal of a {@link markedUnit}. */
export function readMarks(lines: readonly string[]): { starts: number; stops: number } {
  return {
    starts: lines.filter((line) => /\bstarted$/.test(line)).length,
    stops: lines.filter((line) => /\bstopping$/.test(line)).length,
  };
}
