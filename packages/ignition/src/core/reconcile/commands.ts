import type { Command, UnitState } from "./state.ts";

export const SYSCTL = "/usr/lib/systemd/systemd-sysctl";

/** Commands in the order in which they run. The first two run before files are changed, since they need the old ones. */
const ORDER = [
  "systemctl stop",
  "systemctl disable",
  "systemctl daemon-reload",
  "systemctl preset",
  "systemctl enable",
  "hostname",
  SYSCTL,
  "systemd-tmpfiles",
  "udevadm",
  "networkctl",
  "systemctl restart",
  "systemctl start",
];

const keyOf = ([program, verb = ""]: Command): string => (program === "systemctl" ? `${program} ${verb}` : program);

/** Reports whether a command runs before files are changed. */
export const isEarly = (command: Command): boolean =>
  ORDER.indexOf(keyOf(command)) < ORDER.indexOf("systemctl daemon-reload");

/** Returns each command once, in order, with all units of one verb in one command, so that systemd can order them. */
export function orderCommands(commands: readonly Command[]): readonly Command[] {
  const units = new Map<string, Set<string>>();
  const others = new Map<string, Command>();
  for (const command of commands) {
    const [program, verb = "", ...names] = command;
    // A machine has one name: the last one.
    if (program !== "systemctl") others.set(program === "hostname" ? program : command.join("\0"), command);
    else units.set(verb, new Set([...(units.get(verb) ?? []), ...names]));
  }
  const without = (verb: string, others: Iterable<string> = []) => {
    for (const name of others) units.get(verb)?.delete(name);
  };
  without("restart", units.get("stop"));
  without("start", units.get("stop"));
  without("start", units.get("restart"));
  const merged = [...units]
    .filter(([verb, names]) => names.size > 0 || verb === "daemon-reload")
    .map(([verb, names]): Command => ["systemctl", verb, ...[...names].toSorted()]);
  return [...others.values(), ...merged].toSorted((a, b) => ORDER.indexOf(keyOf(a)) - ORDER.indexOf(keyOf(b)));
}

/**
 * Returns the commands that an earlier run left over and that still make sense: not for units that do not exist, or that end now.
 *
 * @param commands those that follow from the changes of this run
 */
export function leftCommands(
  left: readonly Command[],
  commands: readonly Command[],
  units: readonly UnitState[],
): readonly Command[] {
  const ended = new Set(commands.filter(isEarly).flatMap((command) => command.slice(2)));
  const exists = (name: string) => units.some(({ names, files }) => names.includes(name) && files.length > 0);
  return left.flatMap((command) => {
    const [program, verb = "", ...names] = command;
    if (program !== "systemctl" || names.length === 0) return [command];
    const useful = names.filter((name) => !ended.has(name) && exists(name));
    return useful.length === 0 ? [] : [[program, verb, ...useful] as const];
  });
}
