import { readdir } from "node:fs/promises";
import { join } from "node:path";
import { run } from "@keelson/host/command";
import { type Figure, notMeasured } from "@keelson/testkit";
import { ROOT } from "../harness/tools.ts";

/** Maximum exposure of a daemon, on systemd-analyze's scale of 0 to 10. */
const EXPOSURE_MAX = 2.5;

/** Units above the maximum, with the reason. */
const EXCUSES: Readonly<Record<string, string>> = {
  "crid.service": "off until it is enabled; starts privileged containers and enters their namespaces",
  "keelson-apply-undo.service":
    "runs only while a change is on trial; restores whatever a configuration has replaced, as root",
  "keelson-boot-deadline.service": "no daemon; one call of systemctl, without capabilities",
  "keelson-configure.service": "runs once, before all others; writes whatever a configuration says, as root",
  "keelson-debug.service": "tests only: a root shell, on VMs whose operator asks for it by fw_cfg",
  "keelson-first-boot-done.service": "no daemon; removes two files at the first boot",
  "keelson-first-boot.service": "no daemon; creates a file at the first boot",
  "keelson-guard-mounts.service": "no daemon; marks mount points as immutable, on machines with data disks",
  "keelson-power-button@.service": "reads only the power button, without capabilities; a sandbox would slow each boot",
  "keelson-journal.service": "tests only, under the same condition; namespaces would slow every VM of a test",
  "keelson-watchdog.service": "no daemon; loads one module, and a sandbox would slow each boot",
  "kubelet.service": "off until it is enabled; mounts the volumes of pods for the whole machine",
  "rkt-gc.service": "no daemon; frees networks by CNI plugins in the namespaces of PID 1, as root",
  "ssh.service": "its users may become root; without an SSH key or settings it does not run",
  "updated.service": "gives up CAP_SYS_ADMIN and CAP_SETPCAP after one mount, before the program starts",
};

/** Measures each of Keelson's services with the `systemd-analyze security` of the image. */
export async function unitExposures(rootfs: string): Promise<Figure[]> {
  const figures: Figure[] = [];
  for (const unit of await ownServices()) {
    const what = `exposure of ${unit}`;
    const argv = ["systemd-analyze", "security", "--offline=true", "--no-pager", unit.replace("@.", "@0.")] as const;
    const { stdout, stderr } = await run(["chroot", rootfs, ...argv], { check: false, maxOutputBytes: 1 << 20 });
    const value = parseExposure(stdout);
    if (value === undefined) {
      figures.push(notMeasured("image", what, "of 10", stderr.trim().slice(-200) || "systemd-analyze printed nothing"));
      continue;
    }
    const excuse = EXCUSES[unit];
    const figure = { part: "image", what, value, unit: "of 10" };
    figures.push(excuse === undefined ? { ...figure, atMost: EXPOSURE_MAX } : { ...figure, note: excuse });
  }
  return figures;
}

/** Returns the services that the image has from this repository, not from Debian. */
async function ownServices(): Promise<string[]> {
  const names = await readdir(join(ROOT, "image/rootfs/usr/lib/systemd/system"));
  return names.filter((name) => name.endsWith(".service")).toSorted();
}

/** Returns the exposure in the last line of the output of `systemd-analyze security UNIT`. */
export function parseExposure(text: string): number | undefined {
  const match = /Overall exposure level for \S+: (\d+(?:\.\d+)?) /.exec(text);
  return match === null ? undefined : Number(match[1]);
}
