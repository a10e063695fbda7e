// An administrator may have made Docker wait for something at boot, such as a firewall or a program that mounts a disk.
// The services must wait for the same, or they could start unguarded, or on an empty mount point.
import { makeDirectories, replaceFile } from "@keelson/host/files";
import { THIS_MACHINE } from "./computer.ts";
import type { Findings } from "./findings.ts";
import type { Comparison } from "./situation.ts";

const DROP_INS = "/etc/systemd/system/fleetd.service.d";

/** A service of this machine that Docker waits for at boot, and fleetd does not. */
export interface Awaited {
  readonly unit: string;
  /** Whether Docker also starts it, so that it would no longer run without Docker. */
  readonly isWanted: boolean;
}

/**
 * Prints the services that Docker waits for and fleetd does not, if Docker needs them or the administrator has written
 * them. Our containers wait for mount units by themselves. A unit that comes after fleetd would form a cycle.
 */
const LIST_AWAITED = `show() { systemctl show --value --property="$1" -- "$2" 2>/dev/null | tr '\\n' ' '; }
ordered=" $(show After,Before fleetd.service)" needed=" $(show Requires,BindsTo,Wants docker.service)"
for unit in $(show After docker.service); do
  case $unit in containerd.service) continue ;; *.service) ;; *) continue ;; esac
  case $ordered in *" $unit "*) continue ;; esac
  case $needed in *" $unit "*) echo "wanted $unit"; continue ;; esac
  case $(show FragmentPath "$unit") in /etc/* | /usr/local/*) echo "ordered $unit" ;; esac
done`;

export async function planBootOrder({ site }: Comparison, findings: Findings): Promise<Awaited[]> {
  if (site.address !== undefined) return [];
  const lines = (await site.docker.run(LIST_AWAITED)).matchAll(/^(wanted|ordered) (\S+)$/gm);
  const awaited = Array.from(lines, ([, kind, unit = ""]) => ({ unit, isWanted: kind === "wanted" }));
  for (const { unit } of awaited) findings.plan(`make fleetd wait for ${unit} at boot, as Docker does`);
  return awaited;
}

/** @throws CommandError */
export async function keepBootOrder(awaited: readonly Awaited[]): Promise<void> {
  if (awaited.length === 0) return;
  await makeDirectories(DROP_INS, 0o755);
  for (const { unit, isWanted } of awaited) {
    const lines = ["# Written by fleetctl deploy --from-docker.", "[Unit]", `After=${unit}`];
    if (isWanted) lines.push(`Wants=${unit}`);
    await replaceFile(`${DROP_INS}/after-${unit}.conf`, `${lines.join("\n")}\n`, { mode: 0o644 });
  }
  await THIS_MACHINE.run("systemctl daemon-reload");
}
