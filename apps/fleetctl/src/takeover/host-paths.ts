// Checks that a path of the server means the same directory to the services as it does to Docker's containers.
import { readMountTable } from "@keelson/host/proc";
import { quoteShellWord } from "@keelson/types";
import { isWithin } from "@keelson/volumes/copy";
import { THIS_MACHINE } from "./computer.ts";
import { isInsideRamDisk } from "./disks.ts";
import type { Findings } from "./findings.ts";
import { listSuccessions } from "./matching.ts";
import { probe } from "./paths.ts";
import type { Situation } from "./situation.ts";

/**
 * Prints something if the process $1 has another directory or file at $2 than the server has at $3. A mount point that the
 * process's table lacks has a link in its path, which would be resolved wrongly from here.
 */
const PRINT_IF_REPLACED = `cut -d ' ' -f 5 "/proc/$1/mountinfo" 2>/dev/null | grep -qxF -- "$2" || exit 0
[ ! -e "$3" ] || [ ! -e "/proc/$1/root$2" ] || [ "/proc/$1/root$2" -ef "$3" ] || echo replaced`;

/** Prints the directories that the machine creates at each boot. */
const LIST_CREATED = `systemd-tmpfiles --cat-config 2>/dev/null | awk '$1 ~ /^[dDvqQ]/ { print $2 }' | sed 's,^/var/run/,/run/,'
systemctl show --property=RuntimeDirectory --value '*.service' 2>/dev/null | tr ' ' '\\n' | sed '/^$/d; s,^,/run/,'`;

const IN_MEMORY = /^\/(?:run|dev)\/./;
const OF_KERNEL = /^\/dev\/(?!shm\/)/;

export async function checkHostPaths(situation: Situation, findings: Findings): Promise<void> {
  const { site, docker, replicas, forgetData } = situation;
  for (const { container } of listSuccessions(replicas, docker.containers)) {
    const { name, pid } = container;
    for (const { source, target, isVolume, isWritable } of container.mounts) {
      if (source === undefined || isVolume || forgetData.includes(source)) continue;
      await checkCreatedAtBoot(situation, source, isWritable, findings);
      if (!isWritable) continue;
      if (pid !== undefined && (await site.docker.run(PRINT_IF_REPLACED, [String(pid), target, source])) !== "")
        findings.refuse(
          `${source} was replaced after Docker had mounted it, so ${name} still uses the earlier one, and its changes would be lost. Put that one back, or save it with docker compose exec. If you want the new one, restart the container first`,
        );
    }
  }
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
