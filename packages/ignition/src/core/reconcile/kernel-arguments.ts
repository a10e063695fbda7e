import { type ArgumentChange, type ArgumentRules, brokenRules, isWithoutRules } from "@keelson/boot/core";

/** What is known of the kernel arguments of a machine, compared with a configuration. */
export interface ArgumentState {
  /** Arguments of the running kernel. */
  readonly commandLine: string;
  /** What changes in the boot entry; undefined if nothing, or if the machine has none. */
  readonly change?: ArgumentChange | undefined;
  /** Whether updates keep what the configuration says. */
  readonly isKept: boolean;
  /** Whether the next start has the arguments of the running kernel, unless something changes. */
  readonly isRunning: boolean;
}

/** Describes a change of the boot entry. */
export const describeChange = ({ added, removed }: ArgumentChange): readonly string[] =>
  added.length + removed.length === 0
    ? ["in another order"]
    : [...added.map((word) => `with ${word}`), ...removed.map((word) => `without ${word}`)];

/** Describes which rules the running kernel does not follow; undefined if it follows all. */
export function describeBroken(commandLine: string, rules: ArgumentRules): string | undefined {
  const broken = brokenRules(commandLine, rules);
  if (isWithoutRules(broken)) return undefined;
  const wrong = [
    ...broken.shouldExist.map((one) => `${one} is missing`),
    ...broken.shouldNotExist.map((one) => `${one} is there`),
  ];
  return `kernel arguments: ${wrong.join(", ")}; the kernel was not started with those of the boot entry: change them where it is started, such as in the settings of the virtual machine`;
}

/** Returns the details of a change of kernel arguments; undefined if there is none. */
export function argumentDetails({ change, isKept }: ArgumentState): readonly string[] | undefined {
  if (change !== undefined) return describeChange(change);
  return isKept ? undefined : ["as they are now, also after updates"];
}
