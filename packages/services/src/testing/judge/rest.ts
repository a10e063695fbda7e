// Waits for the end of all commands, as an operator who watches their status would.
import type { ServiceEntity } from "../../api/entities.ts";
import type { Cluster } from "./cluster.ts";
import type { Status } from "./observation.ts";
import { demand } from "./promises.ts";

const POLL_MS = 1_000;
const TIMEOUT_MS = 1_500_000;
/** Time after which a command that has a reason to wait counts as blocked. */
const PATIENCE_MS = 90_000;

const isBusy = ({ isUnderway, phase, stopping }: ServiceEntity): boolean =>
  isUnderway === true || phase === "destroying" || stopping.length > 0;

/** Returns something that is still under way. */
function findWork(cluster: Cluster, { services, oneOffs, releases, operations }: Status): string | undefined {
  if (cluster.isRecovering) return "a machine is down";
  const all = [...services.values(), ...oneOffs];
  const service = all.find(isBusy);
  if (service !== undefined) return `${service.name} is ${service.phase}, and waits for ${service.waitsFor}`;
  const release = releases.find(({ isUnderway }) => isUnderway);
  if (release !== undefined) return `release ${release.release} is ${release.phase}`;
  const operation = operations.find(({ end }) => end === undefined);
  if (operation !== undefined) return `the ${operation.kind} of ${operation.subject} is ${operation.activity}`;
  const known = all.flatMap(({ replicas }) => replicas.map(({ unit }) => unit));
  const stray = cluster.listUnits().find(({ kind, name }) => kind === "server" && !known.includes(name));
  return stray && `${stray.name} still runs`;
}

/**
 * Returns true when all commands have ended, and false if one waits for the user: for a paused deploy, a missing
 * machine or a restore that has failed.
 *
 * @throws BrokenPromise if a command does not end for another reason
 */
export async function awaitRest(cluster: Cluster): Promise<boolean> {
  let wasCalm = false;
  for (let waitedMs = 0; ; waitedMs += POLL_MS) {
    const status = await cluster.readStatus();
    const work = findWork(cluster, status);
    // One step of a controller may follow from another, so a single calm moment proves nothing.
    if (work === undefined && wasCalm) return true;
    wasCalm = work === undefined;
    const isPaused = status.services.values().some(({ phase }) => phase === "paused");
    const isHeld = status.operations.some(
      ({ kind, end }) => ["restore", "undo"].includes(kind) && end?.isSuccess === false,
    );
    const mayWait = isPaused || isHeld || cluster.lacksMachines;
    if (!wasCalm && mayWait && waitedMs >= PATIENCE_MS && !cluster.isRecovering) return false;
    demand(waitedMs < TIMEOUT_MS, "ends", `after ${TIMEOUT_MS / 1_000} s, ${work}`);
    await cluster.sim.fleet.run(POLL_MS);
  }
}
