import type { ServiceView } from "@keelson/service-records/core";
import { replicaUnit } from "@keelson/service-records/schemas";
import { REPLICA_SECTION, type UnitOption, unnamedVolumeTarget } from "@keelson/unit";
import type { Proposal } from "../../core/proposal.ts";
import { explainNotKept } from "../../data/core/notes.ts";
import { listStoredVolumes, listUnnamedTargets, listVolumes } from "../../data/core/volumes.ts";
import { findAwaitedPorts } from "../../replicas/core/awaited-ports.ts";

/** Lines that journald accepts from a replica in 30 s. Its default of 10,000 drops most of a burst. */
const LOG_BURST = 100_000;

/** Reports whether the replicas of a service write to a volume that is kept. */
function writesData(view: ServiceView, proposal: Proposal): boolean {
  const { name, options } = proposal;
  if (listVolumes(options, replicaUnit(name, 1)).some(({ isWritable }) => isWritable)) return true;
  if (explainNotKept(proposal) !== undefined) return false;
  return (
    listUnnamedTargets(proposal).length > 0 ||
    listStoredVolumes(view, name).some(({ path }) => unnamedVolumeTarget(path) !== undefined)
  );
}

/**
 * Returns the settings that fleet adds to the unit file of a new revision. They are stored with the revision but are not part of its hash, so
 * an unchanged file does not restart a service when a new version adds one.
 */
export function chooseSafeguards(view: ServiceView, proposal: Proposal, layer?: string): UnitOption[] {
  const { options, runtime } = proposal;
  const added: UnitOption[] = [];
  // systemd must not kill a migration or a crash recovery. The controller has its own timeout, which pauses the deploy.
  if (!runtime.isJob && writesData(view, proposal))
    added.push({ section: "Service", name: "TimeoutStartSec", value: "infinity" });
  if (runtime.isContainer && !options.some(({ name }) => name.startsWith("LogRateLimit")))
    added.push({ section: "Service", name: "LogRateLimitBurst", value: String(LOG_BURST) });
  const { awaitedPorts, loopbackPorts } = findAwaitedPorts(proposal);
  for (const port of awaitedPorts) added.push({ section: REPLICA_SECTION, name: "AwaitedPort", value: String(port) });
  for (const port of loopbackPorts) added.push({ section: REPLICA_SECTION, name: "LoopbackPort", value: String(port) });
  if (layer !== undefined) added.push({ section: REPLICA_SECTION, name: "Layer", value: layer });
  return [...added, ...listComposeSettings(view, proposal)];
}

/** Returns the settings with which systemd and rkt treat the container of a Compose service as Docker would. */
function listComposeSettings(view: ServiceView, { runtime: { compose, isJob } }: Proposal): UnitOption[] {
  if (compose === undefined) return [];
  const { restart, restartsMax, unset } = compose;
  const set = (name: string, value: string, section = "Service") => ({ section, name, value });
  const marker = set("Environment", `RKT_COMPOSE=1${unset === undefined ? "" : ` RKT_UNSET=${unset.join(",")}`}`);
  if (isJob) return restartsMax ? [marker, set("StartLimitBurst", String(restartsMax + 1), "Unit")] : [marker];
  if (restart === "always") return [marker];
  // rkt counts only the failures of the container, so that systemd still repeats a pull that has failed.
  const isNever = restartsMax === 0 && !view.fleet.supports("restartLimits");
  return [
    marker,
    set("Restart", isNever ? "no" : "on-failure"),
    set("RemainAfterExit", "yes"),
    set("SuccessExitStatus", ""),
  ];
}
