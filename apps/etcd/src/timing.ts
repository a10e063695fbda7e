import type { EtcdOptions } from "@keelson/etcd";
import { FLAGS } from "./flags.ts";
import { isTrue } from "./go-values.ts";
import type { FlagValues } from "./usage.ts";

/** The defaults of `--adaptive-timing`. */
const ADAPTIVE = { heartbeatMs: 250, electionMs: 1_250, maxElectionMs: 10_000 };
/** Minimum number of heartbeat intervals in an election timeout. */
const HEARTBEATS_MIN = 5;

/**
 * Returns the heartbeat interval and the election timeout. Members of Keelson's own clusters use adaptive timing. That default is not in the settings
 * that fleetd writes, so an upgrade enables it at once, and a rollback leaves nothing behind.
 */
export function timingOptions(values: FlagValues): Pick<EtcdOptions, "heartbeatMs" | "electionMs" | "maxElectionMs"> {
  const isAdaptive = isTrue(values.get("adaptive-timing") ?? String(Boolean(values.get("trust-directory"))));
  const number = (flag: string) => Number(values.get(flag) ?? FLAGS[flag]?.fallback);
  const given = { heartbeatMs: number("heartbeat-interval"), electionMs: number("election-timeout") };
  const [hasHeartbeat, hasElection] = [values.has("heartbeat-interval"), values.has("election-timeout")];
  if (!isAdaptive || (hasHeartbeat && hasElection)) return given;
  // The operator's value applies as it is, and the other value is chosen to fit it.
  if (hasElection) {
    const fittingMs = Math.max(1, Math.floor(given.electionMs / HEARTBEATS_MIN));
    return { ...given, heartbeatMs: Math.min(ADAPTIVE.heartbeatMs, fittingMs) };
  }
  const { heartbeatMs } = hasHeartbeat ? given : ADAPTIVE;
  const electionMs = Math.max(ADAPTIVE.electionMs, HEARTBEATS_MIN * heartbeatMs);
  return { heartbeatMs, electionMs, maxElectionMs: Math.max(ADAPTIVE.maxElectionMs, electionMs) };
}
