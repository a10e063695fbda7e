import { ESP_PATHS, TRIES_MAX } from "./layout.ts";

/** Sends GRUB's messages to the serial console, and shows no menu. */
export const CONSOLE_SETUP = [
  "set timeout=0",
  "set pager=0",
  "if serial --unit=0 --speed=115200; then terminal_output serial; fi",
];

/**
 * Sets `left` to one less than `tries`, unless that is 0. GRUB has no arithmetic, so this is a chain of comparisons.
 */
export const COUNT_DOWN = [
  ...Array.from({ length: TRIES_MAX }, (_, i) => {
    const tries = TRIES_MAX - i;
    return `  ${i === 0 ? "if" : "elif"} [ "$tries" = "${tries}" ]; then set left=${tries - 1}`;
  }),
  "  fi",
];

/** Prints the entry that GRUB has chosen. */
export const ANNOUNCEMENT = [
  'if [ -n "$trial" ]; then echo "keelson: grub boots $entry (trial: $trial, tries left: $tries)"',
  'else echo "keelson: grub boots $entry"; fi',
];

/**
 * Returns `/grub/grub.cfg`, which implements {@link decideBoot} as a GRUB script. It is the same on every machine and never changes; the
 * state is in grubenv.
 */
export function grubConfig(): string {
  return [
    "# Written by osctl build; the same on every machine. State is in grubenv, entries in keelson-N.cfg.",
    ...CONSOLE_SETUP,
    "load_env --file $prefix/grubenv default trial tries",
    'set entry="$default"',
    'set left=""',
    'if [ -n "$trial" -a -f "$prefix/$trial.cfg" ]; then',
    ...COUNT_DOWN,
    "fi",
    'if [ -n "$left" ]; then',
    '  set tries="$left"',
    "  # A try that cannot be counted is not made: it might be made for ever.",
    '  if save_env --file $prefix/grubenv tries; then set entry="$trial"; fi',
    "fi",
    ...ANNOUNCEMENT,
    'if source "$prefix/$entry.cfg"; then boot; fi',
    'echo "keelson: $entry cannot be loaded"',
    'if [ "$entry" != "$default" ]; then',
    '  if source "$prefix/$default.cfg"; then boot; fi',
    "fi",
    "sleep 5",
    "reboot",
    "",
  ].join("\n");
}

/** Returns the script of Debian's signed GRUB for UEFI, whose path is compiled in. It continues with {@link grubConfig} on the same partition. */
export function uefiGrubConfig(): string {
  return `set prefix="($root)${ESP_PATHS.grub}"\nsource "($root)${ESP_PATHS.grubConfig}"\n`;
}

/** Returns `/loader/loader.conf`: boot without a menu, and do not allow editing the command line. */
export function loaderConf(): string {
  return "timeout 0\neditor no\nauto-entries no\nauto-firmware no\n";
}
