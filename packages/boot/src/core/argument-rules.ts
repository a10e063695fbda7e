/** What the configuration of a machine says of its kernel arguments. An item can be several words that belong together. */
export interface ArgumentRules {
  readonly shouldExist: readonly string[];
  readonly shouldNotExist: readonly string[];
}

/** Arguments that only this package or a loader may set. */
const OWNED = ["ostree=", "keelson.entry=", "keelson.loader=", "BOOT_IMAGE=", "initrd="];
/** Arguments with which the initramfs finds the system. */
const SYSTEM = ["root=", "init=", "keelson.mirror=", "keelson.luks="];

/** Reports whether only this package or a loader may set an argument. */
export const isOwned = (word: string): boolean => OWNED.some((prefix) => word.startsWith(prefix));

/** Returns why an argument cannot be in an {@link ArgumentRules}, or undefined if it can. */
export function argumentProblem(argument: string): string | undefined {
  const words = wordsOf(argument);
  if (words.length === 0) return "a kernel argument is empty: remove it";
  const fixed = words.find((word) => isOwned(word) || SYSTEM.some((prefix) => word.startsWith(prefix)));
  if (fixed !== undefined) return `${fixed} belongs to the boot of this system and cannot be changed: remove it`;
  const bad = words.find((word) => !isPortable(word));
  return bad && `kernel argument ${JSON.stringify(bad)}: ${PORTABLE}`;
}

/** What {@link isPortable} needs, for messages. */
export const PORTABLE = "printable ASCII without spaces, quotes, $ and \\ is needed";

/** Reports whether all loaders pass a word on unchanged. */
export const isPortable = (word: string): boolean => /^[\x21-\x7e]+$/.test(word) && !/["'\\$`]/.test(word);

/** Applies rules to a kernel command line as coreos-installer does: first removes arguments, then appends those that are missing. */
export function applyRules(commandLine: string, rules?: ArgumentRules): readonly string[] {
  let line = ` ${wordsOf(commandLine).join(" ")} `;
  for (const item of rules?.shouldNotExist ?? []) {
    const unwanted = phraseOf(item);
    while (unwanted !== "  " && line.includes(unwanted)) line = line.replace(unwanted, () => " ");
  }
  for (const item of rules?.shouldExist ?? []) {
    const wanted = phraseOf(item);
    if (!line.includes(wanted)) line += wanted.slice(1);
  }
  return wordsOf(line);
}

/** Returns which rules a kernel command line does not follow. */
export function brokenRules(commandLine: string, { shouldExist, shouldNotExist }: ArgumentRules): ArgumentRules {
  const line = ` ${wordsOf(commandLine).join(" ")} `;
  return {
    shouldExist: shouldExist.filter((item) => !line.includes(phraseOf(item))),
    shouldNotExist: shouldNotExist.filter((item) => line.includes(phraseOf(item))),
  };
}

/** Reports whether there are no rules. */
export const isWithoutRules = ({ shouldExist, shouldNotExist }: ArgumentRules): boolean =>
  shouldExist.length + shouldNotExist.length === 0;

const wordsOf = (text: string): readonly string[] => text.split(/\s+/).filter((word) => word !== "");
const phraseOf = (item: string): string => ` ${wordsOf(item).join(" ")} `;
