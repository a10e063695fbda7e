// A container keeps what it has mounted, even if the server's path has since been renamed or covered by a disk. Both
// directions go by the path, and would leave the container's files behind.
import { parseMountTable } from "@keelson/host/proc";
import { quoteShellWord } from "@keelson/types";
import { containerMounts, parseUnitName, type UnitOption } from "@keelson/unit";
import { isBelow, isWithin } from "@keelson/volumes/copy";
import { type Computer, THIS_MACHINE } from "./computer.ts";
import type { Findings } from "./findings.ts";
import { type DockerContainer, isInDataRoot } from "./inventory.ts";
import { listSuccessions } from "./matching.ts";
import { probe } from "./paths.ts";
import { isOfSystem } from "./same-files.ts";
import type { Comparison } from "./situation.ts";

/** For each pair of arguments, prints 1 if they are different directories or files, and otherwise 0. */
const COMPARE = `while [ $# -gt 0 ]; do
  if [ -e "$1" ] && [ -e "$2" ] && [ ! "$1" -ef "$2" ]; then printf 1; else printf 0; fi
  shift 2
done`;

/** Prints a process of the unit $1 that runs in a container. */
const FIND_PROCESS = `group=$(systemctl show --property=ControlGroup --value -- "$1")
[ -n "$group" ] || exit 0
for pid in $(find "/sys/fs/cgroup$group" -name cgroup.procs -exec cat {} + 2>/dev/null); do
  if [ -e "/proc/$pid/root/" ] && [ ! "/proc/$pid/root" -ef / ]; then echo "$pid"; break; fi
done`;

/** Returns a process in the container of a unit on this machine. */
export async function findProcess(unit: string): Promise<number | undefined> {
  const output = (await THIS_MACHINE.run(FIND_PROCESS, [unit])).trim();
  return output === "" ? undefined : Number(output);
}

/** A running container of either side. */
interface Running {
  readonly name: string;
  readonly pid: number;
  /** The mounts to which it can write. */
  readonly mounts: readonly { readonly source: string; readonly target: string }[];
}

async function listMountPoints(computer: Computer, pid: number | "self"): Promise<string[]> {
  const table = await computer.run('cat "/proc/$1/mountinfo" 2>/dev/null || :', [String(pid)]);
  return parseMountTable(table).map(({ mount }) => mount);
}

/** Returns the paths at which a process has other files than the server: a mount's source, or a disk inside it. */
async function listReplaced(computer: Computer, pid: number, source: string, target: string): Promise<string[]> {
  const root = `/proc/${pid}/root`;
  const points = await listMountPoints(computer, pid);
  // If the image has a link in the path of the target, the mount is listed under another name.
  const candidates = points.includes(target) ? [target] : points;
  const atTop = await computer.run(
    COMPARE,
    candidates.flatMap((point) => [root + point, source]),
  );
  const point = candidates[atTop.indexOf("0")];
  if (point === undefined) return candidates.length === 0 ? [] : [source];

  const { path } = await probe(computer, source);
  if (isOfSystem(path)) return [];
  const disks = (await listMountPoints(computer, "self")).filter((one) => isBelow(one, path));
  const inner = points.filter((one) => isBelow(one, point));
  const parts = [...new Set(disks)].map((disk) => disk.slice(path.length));
  const uncovered = parts.filter((part) => !inner.some((one) => isWithin(point + part, one)));
  const inside = await computer.run(
    COMPARE,
    uncovered.flatMap((part) => [root + point + part, source + part]),
  );
  return uncovered.filter((_, i) => inside[i] === "1").map((part) => source + part);
}

async function check(computer: Computer, running: Running, forgetData: readonly string[], findings: Findings) {
  const { name, pid, mounts } = running;
  for (const { source, target } of mounts.filter((mount) => !forgetData.includes(mount.source)))
    for (const path of await listReplaced(computer, pid, source, target))
      findings.refuse(
        `${path} was replaced after ${name} had mounted it, so that container still uses the earlier one, and its changes would be lost. Put that one back, or copy its files out of the container. If you want the new one, restart the container first, or add --forget-data ${quoteShellWord(source)}`,
      );
}

export async function checkDockerMounts({ site, docker, replicas, forgetData }: Comparison, findings: Findings) {
  for (const { container } of listSuccessions(replicas, docker.containers)) {
    const { name, pid } = container;
    const mounts = container.mounts.flatMap(({ source, target, isWritable }) =>
      source !== undefined && isWritable && !isInDataRoot(source) ? { source, target } : [],
    );
    if (pid === undefined) continue;
    await check(site.docker, { name, pid, mounts }, forgetData, findings);
    checkLateDisks(container, await listMountPoints(site.docker, pid), findings);
  }
}

/** A disk that arrives later lands on top of a volume with `o: bind`. Docker unmounts it when the container stops. */
export function checkLateDisks({ name, mounts }: DockerContainer, points: readonly string[], findings: Findings): void {
  for (const { source, target, isVolume } of mounts) {
    const isBound = isVolume && source !== undefined && !isInDataRoot(source);
    if (isBound && points.filter((point) => point === target).length > 1)
      findings.refuse(
        `a disk was mounted at ${source} after ${name} had started, and Docker will unmount it when that container stops. Run docker compose stop, mount the disk again, and repeat the command`,
      );
  }
}

/** @param units those of the project on this machine */
export async function checkOwnMounts(
  units: readonly { readonly name: string; readonly options: readonly UnitOption[] }[],
  forgetData: readonly string[],
  findings: Findings,
): Promise<void> {
  for (const { name, options } of units) {
    const all = containerMounts(options, parseUnitName(name));
    const mounts = all.filter(({ source, isReadOnly }) => source.startsWith("/") && !isReadOnly && !isOfSystem(source));
    const pid = mounts.length === 0 ? undefined : await findProcess(name);
    if (pid !== undefined) await check(THIS_MACHINE, { name, pid, mounts }, forgetData, findings);
  }
}
