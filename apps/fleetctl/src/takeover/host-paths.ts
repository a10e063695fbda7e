// Checks that the paths of the server which Docker's containers mount will still exist after a reboot.
import { readMountTable } from "@keelson/host/proc";
import { quoteShellWord } from "@keelson/types";
import { isWithin } from "@keelson/volumes/copy";
import { THIS_MACHINE } from "./computer.ts";
import { isInsideRamDisk } from "./disks.ts";
import type { Findings } from "./findings.ts";
import { listSuccessions } from "./matching.ts";
import { probe } from "./paths.ts";
import type { Situation } from "./situation.ts";

/** Prints the directories that the machine creates at each boot. */
const LIST_CREATED = `systemd-tmpfiles --cat-config 2>/dev/null | awk '$1 ~ /^[dDvqQ]/ { print $2 }' | sed 's,^/var/run/,/run/,'
systemctl show --property=RuntimeDirectory --value '*.service' 2>/dev/null | tr ' ' '\\n' | sed '/^$/d; s,^,/run/,'`;

const IN_MEMORY = /^\/(?:run|dev)\/./;
const OF_KERNEL = /^\/dev\/(?!shm\/)/;

export async function checkHostPaths(situation: Situation, findings: Findings): Promise<void> {
  const { docker, replicas, forgetData } = situation;
  for (const { container } of listSuccessions(replicas, docker.containers))
    for (const { source, isVolume, isWritable } of container.mounts)
      if (source !== undefined && !isVolume && !forgetData.includes(source))
        await checkCreatedAtBoot(situation, source, isWritable, findings);
}

/**
 * Docker creates a missing directory whenever it starts a container, but Keelson leaves /run and /dev to the
 * machine, and takes any other missing directory for lost data.
 */
async function checkCreatedAtBoot({ site }: Situation, source: string, isWritable: boolean, findings: Findings) {
  const { path, kind, isMountPoint } = await probe(site.docker, source);
  const isOfKernel = OF_KERNEL.test(path);
  const here = site.address === undefined ? path : (await probe(THIS_MACHINE, source)).path;
  const isInMemory = IN_MEMORY.test(path) || isInsideRamDisk(readMountTable(), here);
  if (!isInMemory || kind === "file" || kind === "other" || (isOfKernel && isMountPoint)) return;
  // Files that no container can have written show that the machine provides the directory.
  if (kind === "directory" && (isOfKernel || !isWritable)) return;
  const created = (await THIS_MACHINE.run(LIST_CREATED)).split("\n");
  if (created.some((one) => isWithin(one, path))) return;
  findings.refuse(
    `${source} is gone after a reboot, and its service would then not start. Have it created: echo ${quoteShellWord(`d ${path}`)} >>/etc/tmpfiles.d/${site.project}.conf && systemd-tmpfiles --create. If another program creates it, add --forget-data ${quoteShellWord(source)}`,
  );
}
