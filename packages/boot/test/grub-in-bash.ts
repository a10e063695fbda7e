// Runs the script of a mirror in bash, whose syntax GRUB shares. GRUB's commands are functions that work on directories.
import { mkdtempDisposable, symlink } from "node:fs/promises";
import { join } from "node:path";
import { runProcess } from "@keelson/testkit";
import { mirrorGrubConfig } from "../src/core/mirror-grub-config.ts";

export interface GrubEsp {
  readonly directory: string;
  /** Paths on the ESP. */
  readonly unreadable: readonly string[];
  readonly isWritable: boolean;
}

/** As in GRUB, `source` always succeeds, and `boot` starts a kernel whose initramfs has failed to load. */
const COMMANDS = `
set() { declare -g "$1"; }
serial() { false; }
sleep() { :; }
reboot() { exit; }
grub_platform=pc
insmod() { :; }
hashsum() {
  local wanted path
  is_readable "$4" && read -r wanted path <"$4" && is_readable "($root)$path" || return
  # gzip ends its output with the CRC-32 and the length of its input.
  [[ $(gzip -c <"($root)$path" | tail -c8 | od -An -N4 -tx4) = " $wanted" ]]
}
is_readable() { [[ -f $1 && " $UNREADABLE " != *" $1 "* ]]; }
source() { ! is_readable "$1" || builtin source "$1"; :; }
linux() { is_readable "($root)$1" && kernel="$*"; }
initrd() { is_readable "($root)$1" && has_initramfs=1; }
boot() {
  [[ -n $kernel ]] || return
  [[ -z $has_initramfs ]] || echo "started $kernel from $root"
  exit
}
load_env() {
  is_readable "$2" || return
  local name value
  while IFS== read -r name value; do
    if [[ " \${*:3} " = *" $name "* ]]; then declare -g "$name=$value"; fi
  done <"$2"
}
save_env() {
  is_readable "$2" && [[ " $WRITABLE " = *" $2 "* ]] || return
  local text padding
  printf -v padding %1024s
  text="$(grep -v -e "^$3=" -e '^##' "$2")
$3=\${!3}
\${padding// /#}"
  printf %s "\${text:0:1024}" >"$2"
}
`;

/**
 * Returns the entry that has started and the index of the ESP that had its files, or nothing if the machine reboots.
 *
 * @param first the index of the ESP whose GRUB the firmware starts
 */
export async function runGrub(
  esps: readonly GrubEsp[],
  first: number,
  workDirectory: string,
): Promise<{ readonly entry?: string; readonly from?: number }> {
  await using work = await mkdtempDisposable(join(workDirectory, "grub-"));
  const unreadable: string[] = [];
  const writable: string[] = [];
  for (const [index, esp] of esps.entries()) {
    const name = `(hd${index},gpt2)`;
    await symlink(esp.directory, join(work.path, name));
    unreadable.push(...esp.unreadable.map((path) => name + path));
    if (esp.isWritable) writable.push(`${name}/grub/grubenv`);
  }
  const variables = { root: `hd${first},gpt2`, UNREADABLE: unreadable.join(" "), WRITABLE: writable.join(" ") };
  const options = { cwd: work.path, env: { PATH: process.env["PATH"], ...variables } };
  const { stdout, stderr } = await runProcess("bash", ["-c", COMMANDS + mirrorGrubConfig()], options);
  if (stderr !== "") throw new Error(stderr);
  const [, entry, from] = /^started .* keelson\.entry=(\S+).* from hd(\d+)/m.exec(stdout) ?? [];
  return entry === undefined ? {} : { entry, from: Number(from) };
}
