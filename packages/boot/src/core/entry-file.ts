import { isPortable, PORTABLE } from "./argument-rules.ts";
import { entryId } from "./entry-name.ts";
import { BootEntryError, BootStateError } from "./errors.ts";
import { deploymentOf, kernelCrcPath, kernelPaths } from "./layout.ts";
import type { BootEntry } from "./state.ts";

const LOADER_ARGUMENT = "keelson.loader=";
/** Maximum length of a kernel command line (COMMAND_LINE_SIZE on x86). */
const OPTIONS_CHARS_MAX = 2047;

/** Checks that a kernel command line has only characters that all loaders pass on unchanged. @throws BootEntryError */
export function checkOptions(options: string): void {
  if (options.length > OPTIONS_CHARS_MAX) {
    throw new BootEntryError(
      `kernel arguments of ${options.length} characters; at most ${OPTIONS_CHARS_MAX} are allowed`,
    );
  }
  const bad = options.split(" ").find((word) => !isPortable(word));
  if (bad !== undefined) throw new BootEntryError(`kernel argument ${JSON.stringify(bad)}: ${PORTABLE}`);
}

/** Formats an entry for systemd-boot. The field `version` is the entry's number, because systemd-boot sorts by it, highest first. */
export function formatEntryFile(entry: BootEntry): string {
  checkOptions(entry.options);
  const { kernel, initramfs } = kernelPaths(entry.bootcsum);
  const name = entry.version === undefined ? entry.id : `${entry.version} (${entry.id})`;
  return [
    `title Keelson OS ${name}`,
    "sort-key keelson",
    `version ${entry.number}`,
    ...(entry.version === undefined ? [] : [`x-keelson-version ${entry.version}`]),
    `linux ${kernel}`,
    `initrd ${initramfs}`,
    `options ${entry.options} ${LOADER_ARGUMENT}systemd-boot`,
    "",
  ].join("\n");
}

/** Parses an entry for systemd-boot. @throws BootStateError it has no kernel or deployment */
export function parseEntryFile(number: number, text: string): BootEntry {
  const fields = new Map<string, string>();
  for (const line of text.split("\n")) {
    const match = /^([a-z-]+)\s+(.*?)\s*$/.exec(line);
    if (match?.[1] !== undefined && match[2] !== undefined) fields.set(match[1], match[2]);
  }
  const id = entryId(number);
  const options = (fields.get("options") ?? "")
    .split(/\s+/)
    .filter((word) => word !== "" && !word.startsWith(LOADER_ARGUMENT))
    .join(" ");
  const bootcsum = /^\/keelson\/([0-9a-f]{64})\/vmlinuz$/.exec(fields.get("linux") ?? "")?.[1];
  const deployment = deploymentOf(argumentOf(options, "ostree") ?? "");
  if (bootcsum === undefined) throw new BootStateError(`boot entry ${id} has no kernel in /keelson`);
  if (deployment === undefined) throw new BootStateError(`boot entry ${id} has no deployment (ostree=)`);
  const version = fields.get("x-keelson-version");
  return { id, number, deployment, bootcsum, options, version };
}

/**
 * Formats an entry for GRUB. Quotes all words, because `;` and `&` end a command in GRUB's script language.
 *
 * If the script sets `checks`, the entry loads no kernel that fails its checksum. The check has to come first, because
 * GRUB loses the arguments of a kernel that replaces a loaded one.
 */
export function formatGrubEntry(entry: BootEntry): string {
  checkOptions(entry.options);
  const { kernel, initramfs } = kernelPaths(entry.bootcsum);
  const words = [...entry.options.split(" "), `${LOADER_ARGUMENT}grub`].map((word) => `'${word}'`);
  const comment = entry.version === undefined ? "" : `# version ${entry.version}\n`;
  return `${comment}set crc="($root)${kernelCrcPath(entry.bootcsum)}"
set damaged=""
if [ -n "$checks" -a -f "$crc" ]; then
  if ! hashsum --hash crc32 --check "$crc"; then set damaged=1; fi
fi
if [ -z "$damaged" ]; then
if linux ${kernel} ${words.join(" ")}; then initrd ${initramfs}; fi
fi
`;
}

/** Parses an entry for GRUB. @throws BootStateError it has no kernel or deployment */
export function parseGrubEntry(number: number, text: string): BootEntry {
  const [, kernel, words] = /^if linux (\S+) (.*); then initrd \S+; fi$/m.exec(text) ?? [];
  const version = /^# version (\S+)$/m.exec(text)?.[1];
  const fields = [
    `linux ${kernel ?? ""}`,
    `options ${(words ?? "").replaceAll("'", "")}`,
    ...(version === undefined ? [] : [`x-keelson-version ${version}`]),
  ];
  return parseEntryFile(number, fields.join("\n"));
}

/** Returns the value of `name=value` on a kernel command line. If it is repeated, the last one applies, as in the kernel. */
export function argumentOf(commandLine: string, name: string): string | undefined {
  const prefix = `${name}=`;
  return commandLine
    .split(/\s+/)
    .findLast((word) => word.startsWith(prefix))
    ?.slice(prefix.length);
}
