// Under Keelson, a container can open only the standard devices and those that its service lists in `devices`.
import { STANDARD_DEVICES } from "@keelson/pods/internal";
import { quoteShellWord } from "@keelson/types";
import { isWithin } from "@keelson/volumes/copy";
import type { Findings } from "./findings.ts";
import { listSuccessions } from "./matching.ts";
import { isOfSystem } from "./same-files.ts";
import type { Comparison } from "./situation.ts";

/** A volume may have devices for a chroot, which are near its top. */
const FIND_DEVICE = `find -H "$1" -xdev -maxdepth 4 '(' -type b -o -type c ')' -print -quit 2>/dev/null || :`;

/** Refuses a container that gets devices in another way. */
export async function checkDevices({ site, project, docker, replicas, forgetData }: Comparison, findings: Findings) {
  for (const { container } of listSuccessions(replicas, docker.containers)) {
    const { name, service, mounts } = container;
    const consent = `${service}:devices`;
    if (forgetData.includes(consent)) continue;
    const otherwise = `If it opens none, add --forget-data ${quoteShellWord(consent)}`;
    const definition = project.services.get(service);
    if (definition?.peek("privileged")?.isTrue === true && definition.peek("devices") === undefined)
      findings.refuse(
        `${name} is privileged, but would no longer get all devices. List those that it needs in devices. ${otherwise}`,
      );
    for (const { source, isVolume } of mounts) {
      if (source === undefined || STANDARD_DEVICES.includes(source)) continue;
      // A monitoring program mounts paths such as / and /sys, but opens no device there.
      if (isOfSystem(source) && !isWithin(source, "/dev") && !isVolume) continue;
      const device = (await site.docker.run(FIND_DEVICE, [source])).trim();
      if (device !== "")
        findings.refuse(
          `${name} has ${device} in a volume, where it could no longer open a device. List the device in devices instead, and run docker compose up -d. ${otherwise}`,
        );
    }
  }
}
