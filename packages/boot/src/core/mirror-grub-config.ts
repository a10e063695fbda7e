// GRUB's script for a mirrored system disk. docs/internals/system-disk.md explains its rules.
import { ANNOUNCEMENT, CONSOLE_SETUP, COUNT_DOWN } from "./grub-config.ts";
import { ESP_PATHS } from "./layout.ts";

/** The files that contain the script. GRUB for BIOS reads the first one, and GRUB for UEFI the second one. */
export const MIRROR_SCRIPTS = [ESP_PATHS.grubConfig, ESP_PATHS.uefiGrubConfig] as const;

/** GRUB cannot list disks without further modules, so the script tries this many. */
const DISKS_MAX = 32;

/** The first argument of each function is an ESP, such as `hd0,gpt2`. `start` returns only if it fails. */
const FUNCTIONS = `function read_state {
  set mirror=""; set epoch=0; set generation=0; set default=""; set trial=""; set tries=0; set turn=""
  load_env --file "($1)/grub/grubenv" mirror epoch generation default trial tries turn
}
function start {
  set root="$1"
  if [ -f "($1)/grub/$2.cfg" ]; then
    source "($1)/grub/$2.cfg"
    boot
  fi
  echo "keelson: $2 cannot be loaded from $1"
}`;

/**
 * A kernel with wrong contents can hang a BIOS machine before any watchdog runs, so the entries check it. Debian's
 * signed GRUB for UEFI has no command for that, and neither has the GRUB that version 0.6.0 has installed.
 */
const FIND_CHECK = `set checks=""
if [ "$grub_platform" = pc ]; then
  if insmod hashsum; then set checks=1; fi
fi`;

/**
 * Sets `best` to the ESP that `compareEsps` prefers. A damaged grubenv names no mirror, and then any other one is
 * better.
 */
const FIND_BEST = `set best="$root"; set esps=""
read_state "$best"
set own="$mirror"; set best_epoch="$epoch"; set best_generation="$generation"; set best_tries="$tries"
for n in ${Array.from({ length: DISKS_MAX }, (_, n) => n).join(" ")}; do
  if [ -f "(hd$n,gpt2)/grub/grubenv" ]; then
    read_state "hd$n,gpt2"
    set better=""
    if [ -z "$own" ]; then set own="$mirror"; set better=1; fi
    if [ -n "$mirror" -a "$mirror" = "$own" ]; then
      set esps="$esps hd$n,gpt2"
      if [ "$epoch" -gt "$best_epoch" ]; then set better=1
      elif [ "$epoch" = "$best_epoch" ]; then
        if [ "$generation" -gt "$best_generation" ]; then set better=1; fi
        if [ "$generation" = "$best_generation" -a "$tries" -lt "$best_tries" ]; then set better=1; fi
      fi
      if [ -n "$better" ]; then
        set best="hd$n,gpt2"; set best_epoch="$epoch"; set best_generation="$generation"; set best_tries="$tries"
      fi
    fi
  fi
done`;

/** Sets `other` to the second ESP of the best epoch, if there is one. */
const FIND_OTHER = `set other=""; set other_generation=""; set other_default=""; set other_turn=""
for esp in $esps; do
  read_state "$esp"
  if [ "$esp" != "$best" -a "$epoch" = "$best_epoch" ]; then
    set other="$esp"; set other_generation="$generation"; set other_default="$default"; set other_turn="$turn"
  fi
done`;

/**
 * Sets `entry` as `decideBoot` does. GRUB skips the trial entry if neither ESP can store the number of remaining tries,
 * because a broken entry would then be tried at every boot.
 */
const CHOOSE_ENTRY = `read_state "$best"
set entry="$default"; set left=""
if [ -n "$trial" ]; then
${COUNT_DOWN.join("\n")}
fi
if [ -n "$left" ]; then
  set tries="$left"
  if save_env --file "($best)/grub/grubenv" tries; then set entry="$trial"
  elif [ "$other_generation" = "$best_generation" ]; then
    if save_env --file "($other)/grub/grubenv" tries; then set entry="$trial"; fi
  fi
fi`;

/**
 * Sets `sources` to the ESPs whose files are tried. GRUB starts a kernel even if the initramfs is unreadable or has
 * wrong contents. So the ESPs take turns, until a boot gets far enough to raise the generation.
 */
const TAKE_TURNS = `set sources="$best $other"
if [ "$other_turn" = "$best_generation" ]; then
  set turn=none
  if save_env --file "($other)/grub/grubenv" turn; then set sources="$other $best"; fi
elif [ -n "$other" ]; then
  set turn="$best_generation"
  save_env --file "($other)/grub/grubenv" turn
fi`;

/** The last attempt does without the check, since the checksum may be what is damaged. */
const START = `for esp in $sources; do start "$esp" "$entry"; done
if [ "$entry" != "$default" ]; then
  for esp in $sources; do start "$esp" "$default"; done
fi
if [ -n "$other" -a "$other_default" != "$default" ]; then start "$other" "$other_default"; fi
if [ -n "$checks" ]; then
  set checks=""
  for esp in $sources; do start "$esp" "$default"; done
fi
sleep 5
reboot`;

/**
 * Returns GRUB's script for a mirror. It takes the entry from the most current ESP, because the firmware may start a
 * disk that has missed updates. It takes the entry's files from whichever ESP can deliver them.
 */
export function mirrorGrubConfig(): string {
  return [
    "# Written by Keelson OS; the same on every mirror. State is in grubenv, entries in keelson-N.cfg.",
    ...CONSOLE_SETUP,
    FUNCTIONS,
    FIND_CHECK,
    FIND_BEST,
    FIND_OTHER,
    CHOOSE_ENTRY,
    ...ANNOUNCEMENT,
    TAKE_TURNS,
    START,
    "",
  ].join("\n");
}
