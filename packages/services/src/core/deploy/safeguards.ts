import { REPLICA_SECTION, runtimeArguments, startCommands, type UnitOption, unnamedVolumeTarget } from "@keelson/unit";
import { explainNotKept } from "../data/notes.ts";
import { listStoredVolumes, listUnnamedTargets, listVolumes } from "../data/volumes.ts";
import { replicaUnit } from "../names.ts";
import { PORTS_MAX } from "../schemas.ts";
import type { ServiceView } from "../view.ts";
import type { Proposal } from "./change.ts";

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
 * an unchanged file does not restart a service when a new release adds one.
 */
export function chooseSafeguards(view: ServiceView, proposal: Proposal): UnitOption[] {
  const { options, runtime } = proposal;
  const added: UnitOption[] = [];
  // systemd must not kill a migration or a crash recovery. The controller has its own timeout, which pauses the deploy.
  if (!runtime.isJob && writesData(view, proposal))
    added.push({ section: "Service", name: "TimeoutStartSec", value: "infinity" });
  if (runtime.isContainer && !options.some(({ name }) => name.startsWith("LogRateLimit")))
    added.push({ section: "Service", name: "LogRateLimitBurst", value: String(LOG_BURST) });
  for (const port of findAwaitedPorts(proposal))
    added.push({ section: REPLICA_SECTION, name: "AwaitedPort", value: String(port) });
  return added;
}

/** Returns the TCP ports to which a container receives outside traffic, if nothing else would show that it works. It must listen on one of them. */
function findAwaitedPorts({ options, runtime, settings }: Proposal): number[] {
  const args = startCommands(options)
    .filter(({ program }) => program === "rt-prepare")
    .flatMap(runtimeArguments);
  const isChecked = runtime.ports.length > 0 || args.some((arg) => /^--health-cmd=(?!none$)/i.test(arg));
  // A service such as a VPN may use only its UDP port.
  const hasUdp = args.some((arg) => /^--port=\d+-udp:/.test(arg));
  if (runtime.network !== "bridge" || runtime.isJob || isChecked || hasUdp) return [];
  const published = args.flatMap((arg) => /^--port=(\d+)-tcp:/.exec(arg)?.[1] ?? []).map(Number);
  const ports = [...new Set([...published, ...settings.listeners.map(({ target }) => target)])];
  return ports.length > PORTS_MAX ? [] : ports;
}
