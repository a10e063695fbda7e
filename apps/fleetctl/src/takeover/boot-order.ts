// An administrator may have made Docker wait for something at boot, such as a program that mounts a disk.
import type { Findings } from "./findings.ts";
import type { Comparison } from "./situation.ts";

/**
 * Prints the services that Docker waits for and fleetd does not, if Docker needs them or the administrator has written
 * them. Our containers wait for mount units by themselves.
 */
const LIST_AWAITED = `show() { systemctl show --value --property="$1" -- "$2" 2>/dev/null | tr '\n' ' '; }
ours=" $(show After fleetd.service)" needed=" $(show Requires,BindsTo,Wants docker.service)"
for unit in $(show After docker.service); do
  case $unit in containerd.service) continue ;; *.service) ;; *) continue ;; esac
  case $ours in *" $unit "*) continue ;; esac
  case "$needed $(show FragmentPath "$unit")" in *" $unit "* | *" /etc/"* | *" /usr/local/"*) echo "$unit"; esac
done`;

/** Refuses if the services could start earlier than Docker's containers did, for example on an empty mount point. */
export async function checkBootOrder({ site, forgetData }: Comparison, findings: Findings): Promise<void> {
  if (site.address !== undefined) return;
  const units = (await site.docker.run(LIST_AWAITED)).split("\n").filter((unit) => unit !== "");
  for (const unit of units.filter((one) => !forgetData.includes(one)))
    findings.refuse(
      `Docker waits for ${unit} at boot, but the services would not. Run systemctl edit fleetd, and add Wants=${unit} and After=${unit} under [Unit]. If they do not need it, add --forget-data ${unit}`,
    );
}
