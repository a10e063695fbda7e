import { ESP_PATHS, TRIES_MAX } from "./layout.ts";

/**
 * Returns `/grub/grub.cfg`, which implements {@link decideBoot} as a GRUB script. It is the same on every machine and never changes; the
 * state is in grubenv. Debian's GRUB 2 has neither blscfg nor arithmetic, so the script decrements with a chain of comparisons.
 */
export function grubConfig(): string {
  const chain = Array.from({ length: TRIES_MAX }, (_, i) => {
    const tries = TRIES_MAX - i;
    return `${i === 0 ? "if" : "elif"} [ "$tries" = "${tries}" ]; then set left=${tries - 1}`;
  });
  return [
    "# Written by osctl build; the same on every machine. State is in grubenv, entries in keelson-N.cfg.",
    "set timeout=0",
    "set pager=0",
    "if serial --unit=0 --speed=115200; then terminal_output serial; fi",
    "load_env --file $prefix/grubenv default trial tries",
    'set entry="$default"',
    'set left=""',
    'if [ -n "$trial" -a -f "$prefix/$trial.cfg" ]; then',
    ...chain.map((line) => `  ${line}`),
    "  fi",
    "fi",
    'if [ -n "$left" ]; then',
    '  set tries="$left"',
    "  # A try that cannot be counted is not made: it might be made for ever.",
    '  if save_env --file $prefix/grubenv tries; then set entry="$trial"; fi',
    "fi",
    'if [ -n "$trial" ]; then echo "keelson: grub boots $entry (trial: $trial, tries left: $tries)"',
    'else echo "keelson: grub boots $entry"; fi',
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

/** GRUB cannot list disks without further modules, so the script tries this many. */
const DISKS_MAX = 32;

/**
 * Returns `/grub/grub.cfg` for a mirrored system disk. The firmware may start a disk that has missed updates, so the
 * script first moves to the ESP that {@link compareEsps} prefers.
 */
export function mirrorGrubConfig(): string {
  return `# Written by osctl install. Continues on the most current ESP of this mirror.
set epoch=0; set generation=0; set tries=0
load_env --file $prefix/grubenv mirror epoch generation tries
set own="$mirror"; set best_epoch="$epoch"; set best_generation="$generation"; set best_tries="$tries"
for n in ${Array.from({ length: DISKS_MAX }, (_, n) => n).join(" ")}; do
  if [ -f "(hd$n,gpt2)/grub/grubenv" ]; then
    set mirror=""; set epoch=0; set generation=0; set tries=0; set better=""
    load_env --file "(hd$n,gpt2)/grub/grubenv" mirror epoch generation tries
    if [ "$epoch" -gt "$best_epoch" ]; then set better=1
    elif [ "$epoch" = "$best_epoch" ]; then
      if [ "$generation" -gt "$best_generation" ]; then set better=1; fi
      if [ "$generation" = "$best_generation" -a "$tries" -lt "$best_tries" ]; then set better=1; fi
    fi
    if [ -n "$better" -a -n "$mirror" ]; then
      # A damaged grubenv names no mirror, and then any other one is better.
      if [ "$mirror" = "$own" -o -z "$own" ]; then
        set best_epoch="$epoch"; set best_generation="$generation"; set best_tries="$tries"
        set root="hd$n,gpt2"; set prefix="($root)/grub"
      fi
    fi
  fi
done
set default=""; set trial=""; set tries=""
${grubConfig()}`;
}

/** Returns the script of Debian's signed GRUB for UEFI, whose path is compiled in. It continues with {@link grubConfig} on the same partition. */
export function uefiGrubConfig(): string {
  return `set prefix="($root)${ESP_PATHS.grub}"\nsource "($root)${ESP_PATHS.grubConfig}"\n`;
}

/** Returns `/loader/loader.conf`: boot without a menu, and do not allow editing the command line. */
export function loaderConf(): string {
  return "timeout 0\neditor no\nauto-entries no\nauto-firmware no\n";
}
