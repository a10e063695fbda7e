// Checks that a path of the server means the same directory to the services as it does to Docker's containers.
import { parseMountTable, readMountTable } from "@keelson/host/proc";
import { quoteShellWord } from "@keelson/types";
import { isBelow, isWithin } from "@keelson/volumes/copy";
import { type Computer, THIS_MACHINE } from "./computer.ts";
import { isInsideRamDisk } from "./disks.ts";
import type { Findings } from "./findings.ts";
import { type DockerContainer, isInDataRoot } from "./inventory.ts";
import { listSuccessions } from "./matching.ts";
import { probe } from "./paths.ts";
import { isOfSystem } from "./same-files.ts";
import type { Situation } from "./situation.ts";

/**
 * The process $1 has mounted $3 at $2. Prints those of the other arguments, which are paths inside, at which it has
 * another directory or file than the server. A mount point that the process's table lacks has a link in its path, which
 * would be resolved wrongly from here.
 */
const PRINT_REPLACED = `cut -d ' ' -f 5 "/proc/$1/mountinfo" 2>/dev/null | grep -qxF -- "$2" || exit 0
inside=/proc/$1/root$2 outside=$3; shift 3
for part; do
  [ ! -e "$outside$part" ] || [ ! -e "$inside$part" ] || [ "$inside$part" -ef "$outside$part" ] || printf '%s\\0' "$outside$part"
done`;

/** Prints the directories that the machine creates at each boot. */
const LIST_CREATED = `systemd-tmpfiles --cat-config 2>/dev/null | awk '$1 ~ /^[dDvqQ]/ { print $2 }' | sed 's,^/var/run/,/run/,'
systemctl show --property=RuntimeDirectory --value '*.service' 2>/dev/null | tr ' ' '\\n' | sed '/^$/d; s,^,/run/,'`;

const IN_MEMORY = /^\/(?:run|dev)\/./;
const OF_KERNEL = /^\/dev\/(?!shm\/)/;

export async function checkHostPaths(situation: Situation, findings: Findings): Promise<void> {
  const { site, docker, replicas, forgetData } = situation;
  for (const { container } of listSuccessions(replicas, docker.containers)) {
    for (const { source, target, isVolume, isWritable } of container.mounts) {
      if (source === undefined || isInDataRoot(source) || forgetData.includes(source)) continue;
      if (!isVolume) await checkCreatedAtBoot(situation, source, isWritable, findings);
      if (!isWritable) continue;
      for (const path of await listReplaced(site.docker, container, source, target))
        findings.refuse(
          `${path} was replaced after Docker had mounted it, so ${container.name} still uses the earlier one, and its changes would be lost. Put that one back, or save it with docker compose exec. If you want the new one, restart the container first, or add --forget-data ${quoteShellWord(source)}`,
        );
    }
  }
}

/** Returns the paths at which a container has other files than the server: a mount's source, or a disk inside it. */
async function listReplaced(docker: Computer, { pid, mounts }: DockerContainer, source: string, target: string) {
  if (pid === undefined) return [];
  const { path } = await probe(docker, source);
  const table = isOfSystem(path) ? [] : parseMountTable(await docker.run("cat /proc/self/mountinfo"));
  const disks = table.filter(({ mount }) => isBelow(mount, path)).map(({ mount }) => mount.slice(path.length));
  const inner = mounts.filter((mount) => isBelow(mount.target, target));
  const visible = disks.filter((part) => !inner.some((mount) => isWithin(target + part, mount.target)));
  const output = await docker.run(PRINT_REPLACED, [String(pid), target, source, "", ...new Set(visible)]);
  return output.split("\0").slice(0, -1);
}

/**
 * Docker creates a missing directory whenever it starts a container, but Keelson leaves /run and /dev to the
 * machine, and takes any other missing directory for lost data.
 */
async function checkCreatedAtBoot({ site }: Situation, source: string, isWritable: boolean, findings: Findings) {
  const { path, kind, isMountPoint } = await probe(site.docker, source);
  const isOfKernel = OF_KERNEL.test(path);
  const isInMemory = IN_MEMORY.test(path) || (site.address === undefined && isInsideRamDisk(readMountTable(), path));
  if (!isInMemory || kind === "file" || kind === "other" || (isOfKernel && isMountPoint)) return;
  // Files that no container can have written show that the machine provides the directory.
  if (kind === "directory" && (isOfKernel || !isWritable)) return;
  const created = (await THIS_MACHINE.run(LIST_CREATED)).split("\n");
  if (created.some((one) => isWithin(one, path))) return;
  findings.refuse(
    `${source} is gone after a reboot, and its service would then not start. Have it created: echo ${quoteShellWord(`d ${path}`)} >>/etc/tmpfiles.d/${site.project}.conf && systemd-tmpfiles --create. If another program creates it, add --forget-data ${quoteShellWord(source)}`,
  );
}
