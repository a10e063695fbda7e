// The loss of a simulated cluster, and its recovery from the off-site location.
import { openLog } from "../backups/core/log-ends.ts";
import type { WantedTime } from "../backups/core/points.ts";
import { markLost } from "../backups/core/recovery.ts";
import { suspend } from "../backups/core/settings.ts";
import { planProjectRecovery } from "../restores/core/recovery.ts";
import { PROJECT } from "./sim-operator.ts";
import type { SimVolumes } from "./sim-volumes.ts";

/** Loses the machines with volumes and the backups inside the cluster, and starts a recovery like `--from-backup`. */
export async function loseCluster(
  sim: SimVolumes,
  wanted: WantedTime,
  onLoss: (machineId: string) => void = () => {},
): Promise<void> {
  const lost = [...sim.view.all("volume").values()].map(({ machineId }) => machineId);
  await sim.decide(({ view }, change) => {
    const settings = view.single("backup");
    if (settings) change.putSingle("backup", suspend(settings));
  });
  for (const machine of sim.fleet.machines.filter(({ id }) => lost.includes(id))) {
    machine.kill();
    onLoss(machine.id);
  }
  for (const key of sim.disks.repositories.keys()) if (!key.startsWith("off-site")) sim.disks.repositories.delete(key);
  await sim.fleet.run(10_000);
  const wait = (waitUntilMs: number) => ({ clusterId: "", waitUntilMs, ...wanted });
  await sim.decide(({ view }, change) => {
    const settings = view.single("backup");
    change.updateVolumes([...view.all("volume").keys()], (volume) => markLost(volume));
    change.updateVolumes([...view.all("volume").keys()], (log) => ({ backups: openLog(view, log, [], "") }));
    if (settings) change.putSingle("backup", { ...settings, recovery: wait(Number.MAX_SAFE_INTEGER) });
  });
  await sim.decide((situation, change) => {
    const settings = situation.view.single("backup");
    change.put("restore", PROJECT, planProjectRecovery(situation, PROJECT, wanted));
    if (settings) change.putSingle("backup", { ...settings, recovery: wait(0) });
  });
}
